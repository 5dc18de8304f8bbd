//! Load generators for the benchmarks: one Aeron [`session`], many sessions on a [`link`], the same [`paced`] at a
//! fixed rate, a [`fix_client`], a [`tcp_echo`], [`websocket`] subscribers, and the [`baseline`] of raw Aeron.
//! [`engine_timing`] runs the engine alone.

pub mod baseline;
pub mod engine_timing;
pub mod fix_client;
pub mod link;
pub mod messages;
pub mod paced;
pub mod session;
pub mod tcp_echo;
pub mod websocket;
