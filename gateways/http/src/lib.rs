//! The pure core of the HTTP gateway: order entry ([`trading`]) and market data ([`market`]).
#![forbid(unsafe_code)]

pub mod auth;
mod json;
pub mod limits;
pub mod market;
pub mod request;
pub mod throttle;
pub mod trading;
