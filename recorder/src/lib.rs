//! The recorder's pure core. The [`ledger`] follows the log's events and holds what would otherwise need a replay from
//! the start. A [`checkpoint`] is one session's part of the ledger, from which a gateway continues.
#![forbid(unsafe_code)]

pub mod attribution;
pub mod checkpoint;
pub mod day_volumes;
pub mod encoding;
pub mod excerpt;
pub mod fees;
pub mod frame_rows;
pub mod gateway_state;
pub mod holdings;
pub mod instrument_rows;
pub mod ledger;
pub mod lineages;
pub mod order_encoding;
mod order_table;
pub mod owners;
pub mod pieces;
mod position_encoding;
pub mod replies;
pub mod service_commands;
mod session;
pub mod session_index;
pub mod span;
pub mod statements;
