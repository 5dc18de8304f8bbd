//! Market data over WebSocket, around the pure [`web`] core.
//!
//! [`agent`] runs the event loop, a `subscriber` is one client, and [`market_source`] holds the books that the loop
//! and HTTP requests read.

pub mod agent;
pub mod market_source;
pub mod public_clients;
mod subscriber;
mod websocket;

pub use subscriber::ClientPolicy;
