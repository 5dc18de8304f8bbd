//! The HTTP gateway's connections, around the pure [`web`] core.
//!
//! A [`client`] is a connection to the main port. For the market data port, [`agent`] runs the event loop, a
//! `subscriber` is one client, and [`market_source`] holds the books that the loop and HTTP requests read. Both
//! kinds of connection have the same [`life_cycle`].

pub mod agent;
pub mod client;
pub mod drops;
pub mod life_cycle;
pub mod market_source;
pub mod public_clients;
pub mod request_counts;
mod response;
mod subscriber;
mod websocket;

pub use response::date;
pub use subscriber::ClientPolicy;
