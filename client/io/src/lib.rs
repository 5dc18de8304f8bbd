//! The client over Aeron. [`SharedLink`](shared::SharedLink) runs the state machine of the crate `client` for any
//! number of threads, and in the background.

mod aeron_client;
mod checked_lock;
pub mod connection;
pub mod feed;
pub mod resolvers;
pub mod shared;
mod silent_recorders;
mod stream_pair;
pub mod transport;

pub use aeron_client::last_error;
