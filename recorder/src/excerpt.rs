//! The part of a record that is sent to a remote subscriber.

use crate::attribution::{Entry, copy_sessions, owner_label};
use crate::encoding::Decoder;
use engine::UserName;
use engine::rows::EventRow;
use messages::{administered_codec, publish_codec};
use sequencer::event_log::selection::Selection;
use sequencer::event_log::session_commands::{append_blank_probe, bus_commands};
use sequencer::log::publish::Publish;
use sequencer::log::service_record::ServiceRecord;
use sequencer::replica::Replica;
use sequencer::session::names::{SERVICE_PREFIX, is_service};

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
    /// The record's sessions that are services of a private stream's user.
    services: Vec<u32>,
}

impl Excerpt {
    /// Replaces the content with a record's selected messages, or else with all of its bus commands.
    pub fn fill(&mut self, selection: Option<&Selection>, rows: &[EventRow], commands: &[u8], attribution: &[u8]) {
        self.clear();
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
        self.attribute(attribution);
    }

    /// Replaces the content with what a service of `user` needs of a record, if it follows no events: the selected
    /// messages, the commands of that user's services, and the requests about them. The last event stays as a blank,
    /// because a service takes its position and its time from there.
    ///
    /// Until it knows its session, which is then the `recipient`, it gets the snapshots of all those services, and the
    /// replies to each session for which `is_own_service` is true.
    pub fn fill_private(
        &mut self,
        selection: &Selection,
        user: &UserName,
        (rows, commands, attribution): (&[EventRow], &[u8], &[u8]),
        mut is_own_service: impl FnMut(u32) -> bool,
    ) {
        self.clear();
        self.find_services(user, if commands.is_empty() { &[] } else { attribution });
        for command in bus_commands(commands, rows) {
            let is_own = self.services.binary_search(&command.sender).is_ok()
                && ([0, command.sender].contains(&selection.recipient)
                    || !Publish::read(command.body)
                        .is_some_and(|it| it.is_probe() && ServiceRecord::is_state(it.payload)));
            let is_addressed = |message: Publish| match message.recipient {
                0 => message.is_probe() && ServiceRecord::manages(message.payload, user),
                session => selection.recipient == 0 && is_own_service(session),
            };
            if is_own
                || selection.select(&command).is_some()
                || command.acknowledged_message().is_some_and(is_addressed)
            {
                self.rows.push(without_others(command.row, command.sender));
                self.senders.push(command.sender);
                self.commands.extend_from_slice(command.record);
            }
        }
        let position = |row: &EventRow| (row.seq, row.index);
        if rows.last().map(position) != self.rows.last().map(position) {
            self.rows.extend(rows.last().map(blank));
            // A service settles any event but a probe. Two would otherwise settle each other's records for ever.
            let messages = bus_commands(commands, rows).filter_map(|command| command.acknowledged_message());
            if messages.filter(Publish::is_probe).count() == rows.len() {
                append_blank_probe(rows[rows.len() - 1].seq, &mut self.commands);
            }
        }
        self.attribute(attribution);
    }

    fn find_services(&mut self, user: &UserName, attribution: &[u8]) {
        let (input, label) = (&mut Decoder(attribution), owner_label(user));
        self.services.clear();
        while let Some(entry) = Entry::decode(input) {
            if let Entry::Session(session, owner, Some(name)) = entry
                && owner == label
                && name.starts_with(SERVICE_PREFIX)
            {
                self.services.push(session);
            }
        }
        self.services.sort_unstable();
    }

    fn clear(&mut self) {
        self.commands.clear();
        self.rows.clear();
        self.attribution.clear();
        self.senders.clear();
    }

    fn attribute(&mut self, attribution: &[u8]) {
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

/// Returns true if a session is that of one of a user's services.
pub fn is_service_of(replica: &Replica, user: &UserName, session: u32) -> bool {
    let name = replica.sessions().get(session).filter(|it| it.owner == *user).and_then(|it| it.name.as_deref());
    is_service(name)
}

/// Returns the first event of a command, without what it says about the orders of other sessions than its sender.
fn without_others(row: &EventRow, sender: u32) -> EventRow {
    if ![0, sender].contains(&row.session) {
        EventRow { number: row.number, ..blank(row) }
    } else if ![0, sender].contains(&row.contra_session) {
        EventRow { contra_order_id: 0, contra_cl_ord_id: 0, contra_leaves: 0, contra_session: 0, ..*row }
    } else {
        *row
    }
}

/// Returns the ack of nobody's message, at the position and time of an event.
fn blank(&EventRow { seq, time_ns, index, .. }: &EventRow) -> EventRow {
    let (kind, template) = (administered_codec::SBE_TEMPLATE_ID as u8, publish_codec::SBE_TEMPLATE_ID);
    EventRow { seq, time_ns, index, kind, template, ..EventRow::default() }
}
