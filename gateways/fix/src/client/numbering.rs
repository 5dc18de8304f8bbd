//! Outbound sequence numbers from before an operator's renumbering. Those below the new number keep their messages.

use recorder::encoding::{Decoder, Encoder};

/// Consecutive sequence numbers that belong to consecutive events.
#[derive(Clone, Copy, Debug)]
pub struct NumberSpan {
    pub first_event: u64,
    pub first_number: u64,
    pub last_number: u64,
}

impl NumberSpan {
    /// Returns the event of a sequence number in the span.
    pub fn event_of(self, number: u64) -> u64 {
        number - self.first_number + self.first_event
    }

    /// Returns the sequence number of an event, if that is in the span.
    pub fn number_of(self, event: u64) -> Option<u64> {
        Some(event.checked_sub(self.first_event)? + self.first_number).filter(|number| *number <= self.last_number)
    }

    pub fn write(self, out: &mut Encoder) {
        [self.first_event, self.first_number, self.last_number].into_iter().for_each(|value| out.unsigned(value));
    }

    pub fn read(input: &mut Decoder) -> Option<Self> {
        Some(Self { first_event: input.unsigned()?, first_number: input.unsigned()?, last_number: input.unsigned()? })
    }
}

/// Appends `ended` to the ascending `spans`, and drops the numbers from `next_number` on, which are used again.
pub fn end_span(spans: &mut Vec<NumberSpan>, ended: NumberSpan, next_number: u64) {
    // A span that an operator began starts with the event of that command, whose number was never sent.
    let first_number = ended.first_number.max(spans.last().map_or(0, |span| span.last_number) + 1);
    spans.push(NumberSpan { first_event: ended.event_of(first_number), first_number, ..ended });
    spans.retain_mut(|span| {
        span.last_number = span.last_number.min(next_number - 1);
        span.first_number <= span.last_number
    });
}
