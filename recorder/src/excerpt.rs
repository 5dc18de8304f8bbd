//! The part of a record that is sent to a remote subscriber.

use crate::attribution::copy_sessions;
use engine::rows::EventRow;
use sequencer::event_log::selection::Selection;
use sequencer::event_log::session_commands::bus_commands;

/// Bus commands, without the commands of gateways. The buffers are reused.
#[derive(Default)]
pub struct Excerpt {
    /// The commands, as the event log stores them.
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
