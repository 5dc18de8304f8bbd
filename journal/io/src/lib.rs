//! The files of the write-ahead log: `wal` holds the records, and `wal-index` *publishes* their committed blocks, which
//! makes them visible to readers and checkpoints. docs/internals/journal-format.md has the byte formats.
#![forbid(unsafe_code)]

mod appender;
mod files;
mod index;
pub mod read;

pub use appender::Appender;
pub use files::WalFiles;
