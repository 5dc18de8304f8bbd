//! The commands that the event log stores: those with a gateway's own fields, and *bus commands*, which are messages
//! and the outputs of services. Each record is the seq (u64), the body length (u32), the sender of a bus command or
//! else 0 (u32), the body, and zero padding to a multiple of 8 bytes.

use crate::log::frame::SequencedFrame;
use crate::log::publish::Publish;
use crate::session::names::is_service;
use crate::session::table::Sessions;
use engine::event::RejectReason;
use engine::rows::EventRow;
use messages::{administered_codec, publish_codec, rejected_codec};
use std::ops::Range;

const HEADER_BYTES: usize = 16;
const LENGTH_OFFSET: usize = 8;
const SENDER_OFFSET: usize = 12;
const ALIGNMENT: usize = 8;

/// Appends the frame's command to `records` if it carries gateway fields, which the gateway must echo to its client and
/// which the events lack.
#[inline]
pub fn append_gateway_command(frame: &SequencedFrame, records: &mut Vec<u8>) {
    let body = frame.command.body;
    if frame.command.number == 0 || engine::trailer(body).is_empty() {
        return;
    }
    append(frame.seq, body, 0, records);
}

/// Appends the frame's command to `records` if it is a bus command. Returns true if it is.
#[inline]
pub fn append_bus_command(frame: &SequencedFrame, sessions: &Sessions, records: &mut Vec<u8>) -> bool {
    let command = &frame.command;
    let is_bus_command = command.has_trailer()
        && (command.template() == publish_codec::SBE_TEMPLATE_ID
            || sessions.get(command.session).is_some_and(|session| is_service(session.name.as_deref())));
    if is_bus_command {
        append(frame.seq, command.body, command.session, records);
    }
    is_bus_command
}

/// Appends an empty probe of a session that cannot exist, in the place of one that the reader may not see.
pub fn append_blank_probe(seq: u64, records: &mut Vec<u8>) {
    let mut body = [0; 32];
    let length = Publish::default().write(&mut body);
    append(seq, &body[..length], u32::MAX, records);
}

fn append(seq: u64, body: &[u8], sender: u32, records: &mut Vec<u8>) {
    records.extend_from_slice(&seq.to_le_bytes());
    records.extend_from_slice(&(body.len() as u32).to_le_bytes());
    records.extend_from_slice(&sender.to_le_bytes());
    records.extend_from_slice(body);
    records.resize(records.len().next_multiple_of(ALIGNMENT), 0);
}

/// Copies to `out` the records of the commands that caused `rows`, the events of one session. Stops at the first event
/// whose command does not fit. Returns the number of events covered and the number of bytes written.
pub fn commands_of_events(records: &[u8], rows: &[EventRow], out: &mut [u8]) -> (usize, usize) {
    let mut commands = Commands(records).peekable();
    let mut written = 0;
    for (index, row) in rows.iter().enumerate().filter(|(_, row)| row.number != 0) {
        while commands.next_if(|(seq, _)| *seq < row.seq).is_some() {}
        if let Some((_, command)) = commands.next_if(|(seq, _)| *seq == row.seq) {
            let Some(destination) = out.get_mut(written..written + command.len()) else { return (index, written) };
            destination.copy_from_slice(command);
            written += command.len();
        }
    }
    (rows.len(), written)
}

/// Iterates over the seq and body of each command in `records`.
pub fn bodies(records: &[u8]) -> impl Iterator<Item = (u64, &[u8])> {
    Commands(records).map(|(seq, record)| (seq, body_of(record)))
}

/// Iterates over the seq of each command, and the position of its record in `records`.
pub fn spans(records: &[u8]) -> impl Iterator<Item = (u64, Range<usize>)> {
    Commands(records).scan(0, |end, (seq, record)| {
        *end += record.len();
        Some((seq, *end - record.len()..*end))
    })
}

/// A stored bus command.
pub struct BusCommand<'a> {
    /// Its first event.
    pub row: &'a EventRow,
    /// The session that sent it.
    pub sender: u32,
    /// The command, with any `Origin`.
    pub body: &'a [u8],
    /// The command as it is stored.
    pub record: &'a [u8],
}

impl<'a> BusCommand<'a> {
    /// Returns its message or probe, unless that was rejected.
    #[inline]
    pub fn acknowledged_message(&self) -> Option<Publish<'a>> {
        (u16::from(self.row.kind) == administered_codec::SBE_TEMPLATE_ID).then(|| Publish::read(self.body))?
    }

    /// Returns the reason for which it was rejected, if it is a message, or an output that its service may not send.
    #[inline]
    pub fn message_reject(&self) -> Option<RejectReason> {
        let reason = (u16::from(self.row.kind) == rejected_codec::SBE_TEMPLATE_ID).then(|| self.row.reason.into())?;
        (self.row.template == publish_codec::SBE_TEMPLATE_ID || reason == RejectReason::OutputNotAllowed)
            .then_some(reason)
    }
}

/// Iterates over the bus commands in `records` whose first event is among `rows`.
pub fn bus_commands<'a>(records: &'a [u8], rows: &'a [EventRow]) -> impl Iterator<Item = BusCommand<'a>> {
    let mut rows = rows.iter().peekable();
    Commands(records).filter_map(move |(seq, record)| {
        while rows.next_if(|row| row.seq < seq).is_some() {}
        let (row, sender) = (rows.next_if(|row| row.seq == seq && row.index == 0)?, field(record, SENDER_OFFSET));
        (sender != 0).then(|| BusCommand { row, sender, body: body_of(record), record })
    })
}

fn body_of(record: &[u8]) -> &[u8] {
    &record[HEADER_BYTES..][..field(record, LENGTH_OFFSET) as usize]
}

fn field(record: &[u8], offset: usize) -> u32 {
    u32::from_le_bytes(*record[offset..].first_chunk().expect("a record has a whole header"))
}

/// Iterator over the records, each with its seq.
struct Commands<'a>(&'a [u8]);

impl<'a> Iterator for Commands<'a> {
    type Item = (u64, &'a [u8]);

    fn next(&mut self) -> Option<Self::Item> {
        let (seq, after_seq) = self.0.split_first_chunk()?;
        let length = u32::from_le_bytes(*after_seq.first_chunk()?) as usize;
        let (command, rest) = self.0.split_at_checked(HEADER_BYTES + length.next_multiple_of(ALIGNMENT))?;
        self.0 = rest;
        Some((u64::from_le_bytes(*seq), command))
    }
}
