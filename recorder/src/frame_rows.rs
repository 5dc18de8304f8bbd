//! Turns the events of an executed frame into the parts of a [`crate::ledger::Record`].

use engine::event::Event;
use engine::rows::EventRow;
use sequencer::log::frame::SequencedFrame;

/// Appends a row for each of the frame's events.
#[inline]
pub fn append_rows(frame: &SequencedFrame, events: &[Event], rows: &mut Vec<EventRow>) {
    for (event, index) in events.iter().zip(0..) {
        // A command number belongs to the sender's events; its effects on other sessions carry none.
        let number = if event.session() == frame.command.session { frame.command.number } else { 0 };
        rows.push(EventRow::default());
        if let Some(row) = rows.last_mut() {
            row.set_from_event(event, number, index);
            (row.seq, row.time_ns) = (frame.seq, frame.time_ns);
        }
    }
}

/// Returns the seq, session and number of a command whose events are all about other sessions.
#[inline]
pub fn eventless_command(frame: &SequencedFrame, events: &[Event]) -> Option<(u64, u32, u64)> {
    let sender = frame.command.sender();
    let is_eventless = sender != 0 && !events.is_empty() && events.iter().all(|event| event.session() != sender);
    is_eventless.then_some((frame.seq, sender, frame.command.number))
}
