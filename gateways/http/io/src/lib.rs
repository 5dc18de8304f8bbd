//! The HTTP gateway's connections, around the pure [`web`] core.
//!
//! On the main port, the [`dispatcher`] runs the duty cycle, and a [`client`](mod@client) is one connection. For the
//! market data port, [`agent`] runs the event loop, a `subscriber` is one client, and [`market_source`] holds the books
//! that the loop and HTTP requests read. Both kinds of connection have the same [`life_cycle`].

pub mod agent;
pub mod client;
pub mod dispatcher;
pub mod drops;
pub mod life_cycle;
pub mod market_port;
pub mod market_source;
pub mod public_clients;
pub mod request_counts;
mod response;
mod subscriber;
mod websocket;

pub use response::date;
pub use subscriber::ClientPolicy;
