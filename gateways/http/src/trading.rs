//! Order entry over HTTP. [`body`] is the only parser of request bodies, [`commands`] encodes the result for the venue,
//! [`orders`] tracks the session's events, and [`account`] writes the responses. An [`http_request`] or a WebSocket
//! message becomes a [`batch`], which [`batches`] follows to its response under the rules of [`idempotency`].
//! [`history`] searches past events.

pub mod account;
mod amount;
pub mod batch;
pub mod batches;
pub mod body;
pub mod client_order_id;
pub mod codec;
pub mod commands;
mod fields;
pub mod history;
pub mod http_request;
pub mod idempotency;
mod names;
pub mod order_filter;
pub mod orders;
pub mod positions;
pub mod problem;
mod socket_request;
pub mod timeline;
mod timestamp;
mod valid_json;
