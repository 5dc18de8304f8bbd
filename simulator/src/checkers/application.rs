//! Checks what the production client delivers to its application. Each event must arrive once and in order, or be
//! reported as missed. Each acknowledged command must have a response.

use crate::actors::session_log::{CopyId, SessionLog};
use engine::rows::EventRow;
use messages::event_flags::EventFlags;
use messages::missed_reason::MissedReason;
use messages::outcome_kind::OutcomeKind;
use messages::{drop_copy_codec, events_missed_codec, outcome_codec, session_closed_codec};
use std::collections::BTreeSet;

/// The events and responses that an application has received in one session.
#[derive(Default)]
pub struct ApplicationChecker {
    /// The events, in the order of their numbers; `None` for one that was reported as missed.
    events: Vec<Option<EventRow>>,
    /// The drop copies received. The flag is true if a copy must directly follow the previous one in the log.
    copies: Vec<(CopyId, bool)>,
    /// Cleared by a reported gap or a subscription change; set again by the next drop copy.
    has_all_copies: bool,
    /// The numbers of the commands without a response.
    pub pending: BTreeSet<u64>,
}

/// Returns the reason and the count of a row of kind `EventsMissed`.
pub fn missed(row: &EventRow) -> Option<(MissedReason, u64)> {
    (u16::from(row.kind) == events_missed_codec::SBE_TEMPLATE_ID).then(|| (row.reason.into(), row.quantity as u64))
}

impl ApplicationChecker {
    /// Records a row that the application of `session` has taken.
    pub fn on_row(&mut self, session: u32, row: &EventRow) {
        if row.session != session {
            let is_next = std::mem::replace(&mut self.has_all_copies, true);
            return self.copies.push(((row.seq, row.index, row.session), is_next));
        }
        let changes_copies = row.template == drop_copy_codec::SBE_TEMPLATE_ID && !row.fees().is_funded();
        self.has_all_copies &= missed(row).is_none() && !changes_copies;
        match (missed(row), u16::from(row.kind)) {
            (Some((MissedReason::TakenBack, count)), _) => self.events.truncate(self.events.len() - count as usize),
            (Some((_, count)), _) => self.events.resize(self.events.len() + count as usize, None),
            (_, outcome_codec::SBE_TEMPLATE_ID | session_closed_codec::SBE_TEMPLATE_ID) => {}
            _ => self.events.push(Some(EventRow { flags: 0, ..*row })),
        }
        if EventFlags(row.flags).get_last() && row.outcome != OutcomeKind::Forgotten as u8 {
            self.pending.remove(&row.number);
        }
    }

    /// Returns the number of the application's last event.
    pub fn last_event(&self) -> u64 {
        self.events.len() as u64
    }

    /// Checks that the commands up to `acked_through` have their responses.
    pub fn check_responses(&self, session: u32, acked_through: u64) -> Result<(), String> {
        match self.pending.first().filter(|number| **number <= acked_through) {
            Some(number) => Err(format!("command {number} of session {session} is acknowledged without a response")),
            None => Ok(()),
        }
    }

    /// Checks that the drop copies are those of the log, each once, and that every gap was reported.
    pub fn check_copies(&self, session: u32, log: &SessionLog) -> Result<(), String> {
        let mut logged = log.copies(session).iter();
        for (copy, is_next) in &self.copies {
            let expected = if *is_next { logged.next() } else { logged.find(|logged| *logged == copy) };
            if expected != Some(copy) {
                return Err(format!("session {session} received the drop copy {copy:?} instead of {expected:?}"));
            }
        }
        Ok(())
    }

    /// Checks that the events are a prefix of the session's events in the log.
    pub fn check_events(&self, session: u32, log: &SessionLog) -> Result<(), String> {
        let mut logged = log.events(session);
        for (number, row) in (1..).zip(&self.events) {
            let expected = logged.next();
            if expected.is_none() || row.is_some() && row.as_ref() != expected {
                return Err(format!("event {number} of session {session} was {row:?}, but the log has {expected:?}"));
            }
        }
        Ok(())
    }
}
