//! The recent history of a test-driven venue, shown when the test fails.

use crate::faults::Fault;
use engine::rows::EventRow;
use std::collections::VecDeque;

/// Maximum number of entries; the oldest are dropped.
const ENTRIES_MAX: usize = 1_000;

/// One entry of the timeline. A leading `usize` is the index of a client, unless stated otherwise.
#[derive(Clone, Debug)]
pub enum Entry {
    /// A scheduled fault was injected: its number, its kind, and the index of the target member, if any.
    Fault(u64, Fault, Option<usize>),
    /// The member with this index has begun to serve clients, in this term.
    Leader(usize, u64),
    /// A client has sent or resent the command with this number and body.
    Command(usize, u64, Vec<u8>),
    /// A client has received an event.
    Event(usize, EventRow),
    /// A client has logged on to this session.
    LoggedOn(usize, u32),
    /// A client is no longer logged on.
    LoggedOff(usize),
    /// Description of an action of the test, such as killing a member.
    Action(String),
}

/// The newest entries, each with its virtual time.
#[derive(Default)]
pub struct Timeline(VecDeque<(i64, Entry)>);

impl Timeline {
    /// Appends an entry.
    pub fn push(&mut self, now_ns: i64, entry: Entry) {
        if self.0.len() == ENTRIES_MAX {
            self.0.pop_front();
        }
        self.0.push_back((now_ns, entry));
    }

    /// Iterates over the entries, oldest first.
    pub fn entries(&self) -> impl Iterator<Item = &(i64, Entry)> {
        self.0.iter()
    }
}
