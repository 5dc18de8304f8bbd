//! Load generators for the benchmarks: one Aeron [`session`], many sessions on a [`link`], a [`fix_client`], and
//! [`websocket`] subscribers.

pub mod fix_client;
pub mod link;
pub mod session;
pub mod websocket;
