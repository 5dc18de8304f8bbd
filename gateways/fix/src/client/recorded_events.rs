//! Session events read from a recorder, with the commands that caused them.

use engine::rows::EventRow;

/// Header of each command: seq (8 bytes), length (4) and padding (4).
const HEADER_BYTES: usize = 16;
/// Alignment of each command, in bytes.
const ALIGNMENT: usize = 8;

/// A session event read from a recorder.
pub struct RecordedEvent<'a> {
    /// Its number in the session.
    pub number: u64,
    /// The epoch of the log in which it was emitted.
    pub epoch: u32,
    /// The event.
    pub event: &'a EventRow,
    /// The session's own command that caused it; empty if there is none.
    pub command: &'a [u8],
}

/// Consecutive events of one session and one epoch.
#[derive(Clone, Debug, Default)]
pub struct RecordedEvents {
    rows: Vec<EventRow>,
    commands: Vec<u8>,
    /// The number of the first event.
    first_event: u64,
    epoch: u32,
    consumed: usize,
    /// Offset of the next command in `commands`.
    offset: usize,
}

impl RecordedEvents {
    /// Wraps events numbered from `first_event`, and commands in the recorder's wire format.
    pub fn new(first_event: u64, epoch: u32, rows: Vec<EventRow>, commands: Vec<u8>) -> Self {
        Self { rows, commands, first_event, epoch, consumed: 0, offset: 0 }
    }

    /// Returns the next event.
    pub fn peek(&mut self) -> Option<RecordedEvent<'_>> {
        let row = self.rows.get(self.consumed)?;
        while let Some((_, end)) = self.command_at(self.offset).filter(|(seq, _)| *seq < row.seq) {
            self.offset = end.next_multiple_of(ALIGNMENT);
        }
        let command = match self.command_at(self.offset) {
            Some((seq, end)) if seq == row.seq => &self.commands[self.offset + HEADER_BYTES..end],
            _ => &[],
        };
        Some(RecordedEvent { number: self.first_event + self.consumed as u64, epoch: self.epoch, event: row, command })
    }

    /// Returns the event numbers of the next unconsumed event and of the last one.
    pub fn numbers(&self) -> (u64, u64) {
        (self.first_event + self.consumed as u64, self.first_event + self.rows.len() as u64 - 1)
    }

    /// Returns true if all events are consumed.
    pub fn is_finished(&self) -> bool {
        self.consumed == self.rows.len()
    }

    /// Consumes the next event.
    pub fn advance(&mut self) {
        self.consumed += 1;
    }

    /// Returns the seq and end offset of the command at `offset`.
    fn command_at(&self, offset: usize) -> Option<(u64, usize)> {
        let (seq, rest) = self.commands.get(offset..)?.split_first_chunk()?;
        let (length, _) = rest.split_first_chunk()?;
        let end = offset + HEADER_BYTES + u32::from_le_bytes(*length) as usize;
        (end <= self.commands.len()).then_some((u64::from_le_bytes(*seq), end))
    }
}
