//! Order entry. [`entry`] converts a client's messages to commands, and [`report`] converts session events to messages.
//! Both consult [`orders`], which is derived from those events alone.

pub mod account;
pub mod cancel_reject;
pub mod client_id;
pub mod commands;
pub mod echo;
pub mod entry;
pub mod execution;
pub mod field_rules;
pub mod mismatch;
pub mod order_fields;
pub mod order_tags;
pub mod orders;
pub mod reasons;
pub mod rejected_request;
pub mod report;
pub mod report_format;
pub mod responses;
pub mod security_status;
pub mod symbols;
mod version;
