//! I/O shared by the gateways: the [`acceptor`] with its limit on [`strangers`], non-blocking [`connection`]s with
//! optional [`tls`], and the order [`books`] that threads share.

pub mod acceptor;
pub mod books;
pub mod connection;
pub mod park;
pub mod strangers;
pub mod tls;
pub mod traffic;
