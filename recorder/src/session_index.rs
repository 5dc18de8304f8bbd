//! The session index of event log format 2. See `docs/internals/event-log-format.md`.
//!
//! A *run* names one session's rows in one record. Each commit appends its runs, sorted by session, in *chunks* of
//! about a page. An *anchor* leads from a session's event or command number to a commit, from which a reader searches a
//! bounded window. Only anchors are inserted in the middle of the tree, and a session needs few of them.
//!
//! Messages are indexed in the same way, with a *stream* in the place of the session, and seqs as its event numbers.

mod chunk;
mod reader;
mod record_index;
mod requests;
mod run;
mod streams;
mod writer;

pub use reader::{Anchor, ROWS_OFFSET, Segment, SessionRows};
pub use record_index::RecordIndex;
pub use streams::{MessagePlan, PlannedRows};
pub use writer::IndexWriter;

/// A key and its value.
pub type Entry = (Vec<u8>, Vec<u8>);
/// An error describes the damage.
pub type Result<T> = std::result::Result<T, String>;

/// The first byte of each kind of key.
const BY_BUCKET: u8 = b'm';
const MESSAGE_CHUNKS: u8 = b'p';
const BY_REQUEST: u8 = b'q';
const RECORDS: u8 = b'r';
const BY_COMMAND: u8 = b's';
const BY_EVENT: u8 = b't';
const COMMANDS: u8 = b'w';
const SESSION_CHUNKS: u8 = b'}';

fn session_key(kind: u8, session: u32, number: u64) -> Vec<u8> {
    [&[kind][..], &session.to_be_bytes(), &number.to_be_bytes()].concat()
}
