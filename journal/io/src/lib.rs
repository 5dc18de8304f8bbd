//! The files of the write-ahead log: `wal` holds the records, and `wal-index` *publishes* their committed blocks, which
//! makes them visible to readers and checkpoints. docs/internals/journal-format.md has the byte formats.
//!
//! The crate also reads segments: through their [`pages`], or with a raw [`scan`] if those are damaged.
//! The logs that are [`derived`] from the journal are read through their pages too.
//! Followers on the same host get the newest blocks from memory, through a [`broadcast`].
#![deny(unsafe_code)]

mod appender;
#[allow(unsafe_code)]
pub mod broadcast;
mod bypass;
pub mod derived;
mod files;
mod index;
pub mod pages;
pub mod read;
mod retained;
pub mod scan;
pub mod scanned;
pub mod segment;

pub use appender::Appender;
pub use files::WalFiles;
pub use retained::RetainedBlocks;
