//! Carries unconfirmed reports over a sequence reset. Each is logged again as a message of the new sequence, with
//! `PossResend` (97) and otherwise unchanged. The log names the original of each copy, so any gateway continues where
//! another one stopped.

use super::OrderEntryHandler;
use crate::client::copy_batch::CopyBatch;
use crate::client::replay::{Replay, ReplayPurpose};
use crate::session::resend::SentMessage;

/// Events per batch. The next batch begins when the copies of this one are in the log, which bounds the queue of
/// commands.
const BATCH_EVENTS: u64 = 2_048;

impl OrderEntryHandler {
    /// Returns true during a reset or its carry-over. Input waits meanwhile, so that new reports follow the copies.
    #[inline]
    pub(super) fn is_carrying_over(&self) -> bool {
        self.is_resetting() || (self.is_logged_on && self.state.delivery.pending_carry_over().is_some())
    }

    /// Returns true while a sequence reset awaits its acknowledgement.
    pub(super) fn is_resetting(&self) -> bool {
        self.reset_command.is_some_and(|command| command >= self.first_command)
    }

    /// Begins the next batch if one is due. Returns true if it made progress.
    #[inline]
    pub(super) fn carry_over(&mut self) -> bool {
        let is_pending = self.is_logged_on && self.state.delivery.pending_carry_over().is_some();
        is_pending
            && self.commands.is_empty()
            && self.replay.is_none()
            && !self.has_missed_events()
            && self.next_batch()
    }

    #[cold]
    fn next_batch(&mut self) -> bool {
        let previous = self.batch.take().unwrap_or_default();
        if self.state.delivery.copied() < previous.last_copied {
            self.is_logged_on = false;
            self.close_reason = Some("the venue refused to log the reports that predate the sequence reset".into());
            return true;
        }
        self.state.delivery.finish_copying(previous.last_event);
        let Some((first, last)) = self.state.delivery.pending_carry_over() else { return true };
        let last = last.min(first + BATCH_EVENTS - 1);
        let mut batch = Box::new(CopyBatch::through(last, self.state.delivery.first_unconfirmed_reset()));
        if first >= self.state.resend_cache.first() {
            for event in first..=last {
                let copy = |sent: &SentMessage| batch.copy(event, sent, self.next_in, &mut self.commands);
                self.state.resend_cache.read(event, 0, copy);
            }
            self.received_ns.resize(self.commands.len(), None);
        } else {
            let cursor = previous.cursor.filter(|cursor| cursor.next_event <= first);
            let cursor = cursor.unwrap_or_else(|| self.state.first_cursor());
            self.begin_replay(Replay::new(cursor, first, last, ReplayPurpose::CarryOver));
        }
        self.batch = Some(batch);
        true
    }

    /// Called when the client is no longer logged on. Its next logon continues after the last copy in the log, unless
    /// it resets again.
    pub(super) fn stop_carrying_over(&mut self) {
        self.is_logged_on = false;
        self.batch = None;
        if self.replay.take_if(|replay| matches!(replay.purpose, ReplayPurpose::CarryOver)).is_some() {
            self.request_missed_events();
        }
    }
}
