//! The write-ahead log (WAL): a preallocated ring of records that holds the newest blocks until a checkpoint has moved
//! them to a segment. One record, and so one write and one flush, carries any number of blocks with Raft's hard state.
//!
//! This crate turns blocks into bytes and back; the caller does the I/O. docs/internals/journal-format.md has the byte
//! format. Read in this order: [`record`], [`ring`], [`recovery`], [`rebuild`].
#![forbid(unsafe_code)]

pub mod membership;
pub mod rebuild;
pub mod record;
pub mod recovery;
pub mod ring;
