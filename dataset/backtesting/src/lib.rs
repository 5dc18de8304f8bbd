//! The venue of a backtest: the production node in recorded time, between a recording and a program's clients.
//!
//! It jumps from one instant with work to the next. Within an instant, expiries come first, then the recorded commands,
//! then the program's in the order sent. Matching and journaling take no time.
#![forbid(unsafe_code)]

mod chunk;
mod clients;
mod earlier_day;
mod feed;
mod host;
mod log;
mod network;
mod node;
mod queues;
mod recorded;
mod recorder;

pub use earlier_day::EarlierDay;
pub use feed::FEED;
pub use host::{BacktestHost, Settings};
pub use log::Spool;
