//! TLS 1.3 inside Aeron messages, without I/O. An Aeron image is ordered and reliable, as TLS requires.
//!
//! Peers and clients share the [`stream`] and the [`settings`]. A [`tunnel`] is a client's connection.
#![forbid(unsafe_code)]

pub mod settings;
pub mod stream;
pub mod tunnel;
