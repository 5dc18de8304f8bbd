//! Market data: order books built from the public feed. Start at [`Receiver`]; `examples/book.rs` is a complete
//! program.

mod cluster;
mod config;
mod error;
mod receiver;

pub(crate) use cluster::Cluster;
pub use config::{PublisherChannels, ReceiverConfig};
pub use error::ReceiverError;
pub use marketdata::message::TradingPhase;
pub use marketdata::update::UpdateKind;
pub use marketdata::{
    Indication, Level, Listing as InstrumentState, Predecessor, RestingOrder, Statistics, Terms, Update,
};
pub use receiver::{FeedPosition, Receiver};
