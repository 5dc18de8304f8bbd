//! The FIX gateway's event loops, around the pure [`fix`] core.
//!
//! [`order_agent`] connects order entry clients to the venue, and [`market_agent`] serves market data. Neither blocks:
//! they delegate authentication and recorder queries to the [`conductor`], a Python thread.

pub mod conductor;
pub mod dictionaries;
pub mod environment;
pub mod event_loops;
mod logon;
mod lookups;
pub mod market_agent;
mod market_connection;
mod message_log;
pub mod order_agent;
mod order_connection;
pub mod order_entry;
mod renumbering;
pub mod timing;
pub mod venue;
