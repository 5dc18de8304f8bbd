//! The engine's commands and events as values, bytes and rows, and the outcome hash.

pub mod addressing;
pub mod administration;
pub mod calendars;
pub mod command;
pub mod command_fields;
pub mod command_row;
pub mod customers;
pub mod decode;
pub mod downgrade;
pub mod encode;
pub mod event;
pub mod event_body_row;
pub mod event_row;
pub mod event_sink;
pub mod fees;
pub mod funds;
pub mod funds_body;
pub mod hash;
pub mod limit_order;
pub mod message;
pub mod optional;
pub mod order_body;
pub mod party;
pub mod recipients;
pub mod rows;
pub mod trailer;
