//! Continues a read of the session's history from a recorder's checkpoint. If required messages are skipped, the client
//! gets a `News` (B) in their place.

use super::OrderEntryHandler;
use crate::client::history::NO_CHECKPOINT;
use crate::client::replay::ReplayPurpose;
use crate::client::state::SessionState;
use crate::session::news;
use crate::session::resend::SentMessage;
use crate::wire::tags::NEWS;
use crate::wire::write::Body;

/// The error for a connection that has fallen behind the recorder's retention. The client's next logon starts from the
/// checkpoint.
const EVENTS_DELETED: &str = "the recorder has deleted events that this connection has missed";

impl OrderEntryHandler {
    /// Returns true if this connection has logged nothing yet, so that missed events need not be sent to the client.
    pub(super) fn can_skip_missed_events(&self) -> bool {
        self.awaits_logon_response && self.commands.is_empty()
    }

    pub fn on_events_gone(&mut self, first: u64) -> Result<(), &'static str> {
        if self.history.recover(first) { Ok(()) } else { Err(NO_CHECKPOINT) }
    }

    pub fn on_checkpoint(&mut self, event: u64, checkpoint: SessionState, now_ns: i64) -> Result<(), &'static str> {
        if !self.history.awaits_checkpoint(event) {
            return Ok(());
        }
        if self.replay.is_some() {
            self.replay_from(checkpoint, now_ns);
            return Ok(());
        }
        if checkpoint.next_event() > self.state.next_event() {
            if !self.can_skip_missed_events() || checkpoint.next_event() > self.missed_last + 1 {
                return Err(EVENTS_DELETED);
            }
            self.state = checkpoint;
            if self.logon_sequence_start < self.state.next_event() {
                // A checkpoint that was made without the session's earlier events does not know their resets.
                self.state.sequence_start = self.state.sequence_start.max(self.logon_sequence_start);
            }
        }
        self.history.continue_at(self.state.next_event());
        Ok(())
    }

    fn replay_from(&mut self, checkpoint: SessionState, now_ns: i64) {
        let Some(replay) = &mut self.replay else { return };
        let last_resendable = checkpoint.delivery.last_resendable();
        let gone = replay.skip_to(checkpoint.into_cursor());
        self.history.continue_at(replay.cursor.next_event);
        if let Some((first, last)) = gone {
            let is_loss = last_resendable >= first; // otherwise only session messages are gone
            match &mut replay.purpose {
                ReplayPurpose::Resend(resender) => {
                    let events = [first, last.min(replay.last_event)];
                    let [first, last] = events.map(|event| self.state.number_of(event));
                    resender.skip(first, last, now_ns);
                    if is_loss && self.is_logged_on {
                        self.push_news(|body| news::write_unavailable(&format!("Messages {first} to {last}"), body));
                    }
                }
                ReplayPurpose::CarryOver => self.skip_carry_over(last, is_loss),
            }
        }
        self.end_replay_if_finished(now_ns);
    }

    /// Continues the carry-over after `last_gone`. With `is_loss`, logs a `News` (B) in place of the lost reports.
    fn skip_carry_over(&mut self, last_gone: u64, is_loss: bool) {
        let (Some(batch), Some((_, last))) = (&mut self.batch, self.state.delivery.pending_carry_over()) else {
            return;
        };
        let last_gone = last_gone.min(last);
        batch.last_event = batch.last_event.max(last_gone);
        if is_loss {
            let mut fields = Vec::new();
            news::write_unavailable("Unconfirmed reports from before the sequence reset", &mut Body::new(&mut fields));
            let notice = SentMessage { number: 0, time_ns: 0, kind: NEWS, route: &[], fields: &fields };
            batch.copy(last_gone, &notice, self.next_in, &mut self.commands);
            self.received_ns.resize(self.commands.len(), None);
        }
    }
}
