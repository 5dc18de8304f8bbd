//! The client's state machine. A [`Link`](link::Link) finds the leader, logs its sessions on, resends their commands,
//! recovers their missed events from a recorder, and changes between UDP and the fallback. It also runs the queries,
//! followers and subscribers of [`reader`], with or without sessions.
//!
//! It does no I/O and never blocks: the caller supplies a [`Transport`](transport::Transport) and the time. A blocking
//! or asynchronous call is a [`Wait`](wait::Wait) that its caller checks until it is over. Read [`link`] first.

#![forbid(unsafe_code)]

mod catch_up;
pub mod config;
mod connector;
pub mod directory;
pub mod error;
pub mod event_queue;
mod fallback;
mod handshake;
pub mod link;
pub mod publish;
pub mod reader;
mod requests;
pub mod session;
pub mod transport;
pub mod wait;

pub use requests::proof;
