//! Resends: from memory if the messages are recent, otherwise from a replay of the log.

use super::{OrderEntryHandler, Resend};
use crate::client::recorded_events::RecordedEvent;
use crate::client::replay::{Replay, ReplayPurpose};
use crate::session::resend::{Resender, write_keep_alive};
use crate::trading::report::MissingData;
use gateways::instruments::Instruments;

impl OrderEntryHandler {
    /// Starts the next resend if it is due. Returns true if it made progress.
    pub(super) fn begin_resend(&mut self, now_ns: i64) -> bool {
        // A resend waits until the commands that were queued before it have been acknowledged.
        let is_ready = |resend: &Resend| resend.after_command < self.first_command;
        if self.replay.is_some() || self.has_missed_events() || !self.resends.front().is_some_and(is_ready) {
            return false;
        }
        let Some(Resend { first, last, after_command }) = self.resends.pop_front() else { return false };
        let last_sent = self.state.next_number() - 1;
        let last = if last == 0 { last_sent } else { last.min(last_sent) };
        if first > last {
            return true;
        }
        let span = self.state.span_from(first);
        if last > span.last_number {
            self.resends.push_front(Resend { first: span.last_number + 1, last, after_command });
        }
        let (mut resender, start, last) = (Resender::default(), span.first_number, last.min(span.last_number));
        if first < start {
            resender.skip(first, last.min(start - 1), now_ns); // an operator has skipped these numbers
        }
        if last < start {
            resender.end(&self.comp_ids, now_ns, &mut self.outbox.writer);
            return true;
        }
        let first = first.max(start);
        let [first_event, last_event] = [first, last].map(|number| span.event_of(number));
        // The events up to the next number's, such as an operator's command, have no message to resend.
        let next = self.state.span_from(last + 1);
        self.state.delivery.resend(first_event, next.event_of(next.first_number.max(last + 1)) - 1);
        if first_event >= self.state.resend_cache.first() {
            let (comp_ids, writer) = (&self.comp_ids, &mut self.outbox.writer);
            for (event, number) in (first_event..=last_event).zip(first..) {
                self.state.resend_cache.read(event, number, |sent| resender.write(sent, comp_ids, now_ns, writer));
            }
            resender.end(comp_ids, now_ns, writer);
        } else {
            let cursor = self.state.first_cursor();
            self.begin_replay(Replay::new(cursor, first_event, last_event, ReplayPurpose::Resend(resender)));
        }
        true
    }

    pub(super) fn begin_replay(&mut self, replay: Replay) {
        self.history.begin(replay.cursor.next_event, replay.last_event, replay.first_event - 1);
        self.replay = Some(Box::new(replay));
    }

    pub(super) fn replay_next(&mut self, instruments: &Instruments, now_ns: i64) -> Result<bool, MissingData> {
        let (Some(replay), Some(recorded)) = (&mut self.replay, self.history.peek()) else { return Ok(false) };
        let RecordedEvent { number, epoch, event, command } = recorded;
        self.reporter.epoch = epoch;
        if let Some(report) = replay.apply(number, event, command, &mut self.reporter, instruments)? {
            let sent = report.sent(self.state.number_of(number), event.time_ns);
            if let ReplayPurpose::Resend(resender) = &mut replay.purpose {
                resender.write(&sent, &self.comp_ids, now_ns, &mut self.outbox.writer);
            } else if let Some(batch) = &mut self.batch {
                // The reports are carried over a sequence reset.
                batch.copy(number, &sent, self.next_in, &mut self.commands);
                self.received_ns.resize(self.commands.len(), None);
            }
        }
        self.history.advance();
        self.end_replay_if_finished(now_ns);
        Ok(true)
    }

    pub(super) fn end_replay_if_finished(&mut self, now_ns: i64) {
        if let Some(replay) = self.replay.take_if(|replay| replay.is_finished()) {
            if let ReplayPurpose::Resend(resender) = replay.purpose {
                resender.end(&self.comp_ids, now_ns, &mut self.outbox.writer);
            } else if let Some(batch) = &mut self.batch {
                batch.cursor = Some(replay.cursor);
            }
            self.request_missed_events();
        }
    }

    /// Writes a keep-alive that consumes no sequence number, for use while heartbeats cannot be logged. Returns false
    /// if no keep-alive can be sent now.
    pub fn keep_alive(&mut self, now_ns: i64) -> bool {
        if self.awaits_logon_response || self.is_resetting() || !self.outbox.output().is_empty() {
            return false;
        }
        let is_resending =
            self.replay.as_ref().is_some_and(|replay| matches!(replay.purpose, ReplayPurpose::Resend(_)));
        let may_have_gap = is_resending || !self.resends.is_empty() || self.state.delivery.may_have_gap();
        if may_have_gap && self.state.is_renumbered() {
            return false; // after an operator's reset, message 1 may be a report, which a gap fill would replace
        }
        let expected = (!may_have_gap).then(|| self.state.next_number());
        write_keep_alive(expected, &self.comp_ids, now_ns, &mut self.outbox.writer);
        true
    }

    pub(super) fn cancel_resends(&mut self) {
        self.resends.clear();
        if self.replay.take().is_some() {
            self.request_missed_events();
        }
    }
}
