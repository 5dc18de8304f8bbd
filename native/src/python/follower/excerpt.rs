//! The part of a record that is sent to a remote subscriber.

use dataset::attribution::copy_sessions;
use engine::rows::EventRow;
use sequencer::event_log::selection::Selection;
use sequencer::event_log::session_commands::bus_commands;

/// Bus commands, without the commands of gateways. The buffers are reused.
#[derive(Default)]
pub struct Excerpt {
    pub commands: Vec<u8>,
    /// The acks of the selected messages; empty without a selection.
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
}
