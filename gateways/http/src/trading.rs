//! Order entry over HTTP. [`body`] is the only parser of request bodies, [`commands`] encodes the result for the venue,
//! [`orders`] tracks the session's events, and [`account`] writes the responses. [`batches`] follows an
//! [`http_request`] or a WebSocket message to its response, and [`history`] searches past events.

pub mod account;
mod amount;
pub mod batches;
pub mod body;
pub mod client_order_id;
pub mod commands;
mod fields;
pub mod history;
pub mod http_request;
mod names;
pub mod order_filter;
pub mod orders;
pub mod problem;
mod socket_request;
pub mod timeline;
mod timestamp;
mod valid_json;
