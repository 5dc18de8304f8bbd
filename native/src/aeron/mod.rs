//! Native support for the Python bindings to Aeron: safe handles, and many messages per call.

mod batch;
mod bench;
mod claim;
mod counter;
mod driver;
mod fragments;
mod gate;
mod images;
mod inbox;
mod offer;
mod poller;
mod resource;
mod waking;

pub use gate::Gate;
pub use offer::NativePublication;
