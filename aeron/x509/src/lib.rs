//! X.509 certificates: their [`fields`], their [`signing`], and the [`verifier`] that peers and gateways share.
#![forbid(unsafe_code)]
#![allow(deprecated, reason = "ring lacks post-quantum algorithms; see `gateways/io/src/tls.rs`")]

pub mod fields;
pub mod signing;
pub mod verifier;
