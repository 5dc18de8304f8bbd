//! The I/O around the pure [`sequencer`] core: the [`node`]'s agent, over Aeron.

pub mod clock;
pub mod error;
pub mod histogram;
pub mod huge_pages;
pub mod lock;
pub mod mailbox;
pub mod node;
pub mod outbox;
pub mod panics;
pub mod replica;
pub mod secret;
