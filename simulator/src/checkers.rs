//! Invariant checkers. [`checker`] follows the committed log and drives most of the others; [`node`]
//! watches a node that serves clients, and [`consensus`] the members of a cluster.

pub mod application;
pub mod cancel_on_disconnect;
pub mod checker;
pub mod committed_log;
pub mod consensus;
pub mod delivery;
pub mod durability;
pub mod event_stream;
pub mod funds;
pub mod idempotency;
pub mod in_flight;
pub mod issued_ids;
pub mod log_time;
pub mod membership;
pub mod node;
pub mod reads;
pub mod refusals;
pub mod responses;
pub mod snapshots;
mod users;
