//! The deterministic matching engine: commands in, events out. No I/O, no clock, no randomness, no thread.
//!
//! [`Engine`] validates a command and turns it into changes of `book::Books` and into events. A book is two ladders of
//! price levels over a shared slab of orders. `docs/concepts/matching.md` specifies the matching rules, and
//! `docs/internals/source-tree.md` maps the files.
#![forbid(unsafe_code)]

mod book;
mod collections;
mod engine;
mod execute;
pub mod executor;
pub mod funds;
pub mod invariant;
pub mod limits;
mod live_orders;
pub mod logic;
pub mod order_state;
pub mod position;
mod protocol;
mod queue;
mod recent_trades;
mod rules;
pub mod settings;
pub mod snapshot;
mod table_usage;
mod venue;

pub use book::auction::Uncross;
pub use book::prefetcher::LOOKAHEAD;
pub use collections::index;
pub use engine::Engine;
pub use live_orders::LiveOrder;
pub use logic::LOGIC_VERSION;
pub use protocol::command::PrefetchHint;
pub use protocol::decode::{Rejection, decode};
pub use protocol::encode::encode;
pub use protocol::order_body::encode_order_command;
pub use protocol::recipients::Recipient;
pub use protocol::trailer::{after_origin, trailer};
pub use protocol::{command, downgrade, event, extensions, fees, hash, message, rows};
pub use queue::{QueuePosition, QueuedOrder};
pub use recent_trades::RecentTrade;
pub use table_usage::TableUsage;
pub use venue::credentials::BindingStatus;
pub use venue::customers::CustomerStatus;
pub use venue::life_cycles::ListingStatus;
pub use venue::statuses::UserStatus;
pub use venue::users::{OPERATOR, UserName};
