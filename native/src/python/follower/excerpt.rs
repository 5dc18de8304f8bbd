//! The part of a record that is sent to a remote subscriber.

use super::live_stream::ExecutedRun;
use dataset::attribution::copy_sessions;
use engine::rows::EventRow;
use sequencer::event_log::selection::Selection;
use sequencer::event_log::session_commands::bus_commands;
use sequencer::log::publish::Publish;
use std::collections::BTreeSet;

/// Bus commands, without the commands of gateways. The buffers are reused.
#[derive(Default)]
pub struct Excerpt {
    pub commands: Vec<u8>,
    /// The acks of the selected messages, or the remaining events; empty without a selection.
    pub rows: Vec<EventRow>,
    /// The senders of the selected messages; empty without a selection.
    pub attribution: Vec<u8>,
    senders: Vec<u32>,
}

impl Excerpt {
    /// Replaces the content with a record's selected messages, or else with all of its bus commands.
    pub fn fill(&mut self, selection: Option<&Selection>, rows: &[EventRow], commands: &[u8], attribution: &[u8]) {
        self.commands.clear();
        self.rows.clear();
        self.attribution.clear();
        self.senders.clear();
        for command in bus_commands(commands, rows) {
            if let Some(selection) = selection {
                if selection.select(&command).is_none() {
                    continue;
                }
                self.rows.push(*command.row);
                self.senders.push(command.sender);
            }
            self.commands.extend_from_slice(command.record);
        }
        if !self.senders.is_empty() {
            self.senders.sort_unstable();
            copy_sessions(attribution, &self.senders, &mut self.attribution);
        }
    }

    /// Replaces rows and commands with a record's events and bus commands, less what the selection omits. The last
    /// event stays, because a service takes its position and its time from there.
    pub fn fill_with_events(&mut self, selection: &Selection, rows: &[EventRow], commands: &[u8]) {
        self.commands.clear();
        self.rows.clear();
        let mut rest = rows;
        for command in bus_commands(commands, rows) {
            if !selection.omits(&command) {
                self.commands.extend_from_slice(command.record);
            } else if let Some(at) =
                rest.iter().position(|row| row.seq == command.row.seq).filter(|at| at + 1 < rest.len())
            {
                self.rows.extend_from_slice(&rest[..at]);
                rest = &rest[at + 1..];
            }
        }
        self.rows.extend_from_slice(rest);
    }
}

/// The sessions for which a run has replies. They are found once for all streams that wait for replies.
#[derive(Default)]
pub struct Recipients {
    /// Identifies the run.
    next_seq: u64,
    sessions: Vec<u32>,
}

impl Recipients {
    /// Returns true if the selection has no topic, and the run no reply for it.
    pub fn exclude(&mut self, selection: &Selection, run: &ExecutedRun) -> bool {
        if !selection.topics.as_ref().is_some_and(BTreeSet::is_empty) {
            return false;
        }
        if std::mem::replace(&mut self.next_seq, run.span.next_seq) != run.span.next_seq {
            let messages = bus_commands(run.commands, run.rows).filter_map(|command| Publish::read(command.body));
            self.sessions.clear();
            self.sessions.extend(messages.map(|message| message.recipient).filter(|session| *session != 0));
            self.sessions.sort_unstable();
        }
        self.sessions.binary_search(&selection.recipient).is_err()
    }
}
