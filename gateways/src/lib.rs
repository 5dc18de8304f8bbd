//! Code shared by the gateways: the instrument table, decimal prices, and cancels and replaces for a node at an older
//! logic version.
#![forbid(unsafe_code)]

pub mod addressing;
pub mod decimal;
pub mod instruments;
