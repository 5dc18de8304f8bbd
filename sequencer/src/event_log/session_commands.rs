//! Commands that carry a gateway's own fields, as the event log stores them. Each record is the seq (u64), the body
//! length (u32), four zero bytes, the body, and zero padding to a multiple of 8 bytes.

use crate::log::frame::SequencedFrame;
use engine::rows::EventRow;

const HEADER_BYTES: usize = 16;
const ALIGNMENT: usize = 8;

/// Appends the frame's command to `records` if it carries gateway fields, which the gateway must echo to its client and
/// which the events lack.
#[inline]
pub fn append_gateway_command(frame: &SequencedFrame, records: &mut Vec<u8>) {
    let body = frame.command.body;
    if frame.command.number == 0 || engine::trailer(body).is_empty() {
        return;
    }
    records.extend_from_slice(&frame.seq.to_le_bytes());
    records.extend_from_slice(&(body.len() as u64).to_le_bytes());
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
    Commands(records).filter_map(|(seq, command)| {
        let length = u32::from_le_bytes(*command.get(size_of::<u64>()..)?.first_chunk()?) as usize;
        Some((seq, command.get(HEADER_BYTES..HEADER_BYTES + length)?))
    })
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
