//! Market data: the public view of the log. No I/O, no clock, no randomness, no thread.
//!
//! [`Builder`] turns the engine's events into public messages, [`Packetizer`] numbers them and packs them into packets,
//! and [`Receiver`] rebuilds the books from packets, some of which may be lost. Both sides keep a [`Book`] that is fed
//! only by public messages, so a receiver ends up with exactly the builder's state. A
//! [`reader::FeedReader`] gets the packets from the publishers.
#![forbid(unsafe_code)]

pub mod bars;
pub mod book;
mod buffers;
pub mod builder;
pub mod calendar;
mod days;
mod decode;
mod diff;
mod encode;
mod from_engine;
mod health;
mod hidden;
mod history;
mod incoming;
pub mod lag;
pub mod limits;
mod listing;
mod loading;
pub mod message;
pub mod packet;
mod publisher_state;
pub mod reader;
pub mod receiver;
mod slab;
pub mod snapshot;
mod statistics;
pub mod summary;
pub mod update;

pub use book::{Book, BookError, Level, RestingOrder};
pub use builder::{Builder, InconsistentEvent};
pub use decode::decode;
pub use diff::diff_levels;
pub use encode::encode;
pub use health::FeedHealth;
pub use history::{HistorySnapshot, PriceHistory};
pub use listing::{Listing, Predecessor, Terms};
pub use message::{EventPosition, Indication, Message, Statistics};
pub use packet::Packetizer;
pub use publisher_state::{FORMAT_VERSION as SNAPSHOT_FORMAT_VERSION, load, save};
pub use receiver::{Gap, Receiver};
pub use snapshot::snapshot;
pub use update::Update;
