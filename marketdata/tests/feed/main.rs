//! Tests the builder and receivers over a lossy channel, with the engine as the oracle.

#[path = "../../../engine/tests/common/allocator.rs"]
mod allocator;
mod amendments;
mod anonymity;
mod busts;
mod channel;
mod every_rule;
mod from_engine;
mod hidden;
mod hostile;
mod lag;
mod ledger;
mod long_gaps;
mod lost_pieces;
mod reader;
mod rebuild;
mod redundant;
mod restores;
mod scene;
mod sessions;
mod venue;
