//! Outcomes that the client derives from responses.
//!
//! The node forgets an outcome once a later command acknowledges its response. If callers share a session, that can
//! happen before the one that got `OutcomeUnknown` asks, so the client keeps the outcomes of such commands.

use super::OUTCOME;
use crate::config::OUTCOMES_KEPT_MAX;
use engine::rows::EventRow;
use messages::event_flags::EventFlags;
use messages::outcome_kind::OutcomeKind;
use messages::{
    accepted_codec, accepted_extended_codec, cancelled_codec, filled_codec, reduced_codec, rejected_codec,
    replaced_codec,
};
use std::collections::BTreeMap;

#[derive(Default)]
pub(super) struct Outcomes {
    /// The commands that were reported as unknown, with their outcomes once these have arrived.
    reported: BTreeMap<u64, Option<EventRow>>,
    /// The outcome of the response that is being read.
    current: EventRow,
}

impl Outcomes {
    pub fn keep(&mut self, number: u64) {
        self.reported.entry(number).or_default();
        if self.reported.len() > OUTCOMES_KEPT_MAX {
            self.reported.pop_first();
        }
    }

    pub fn keeps(&self, number: u64) -> bool {
        self.reported.contains_key(&number)
    }

    pub fn forget_from(&mut self, number: u64) {
        drop(self.reported.split_off(&number));
    }

    /// Reads a row of a response, and replaces a "forgotten" with the kept outcome. Returns the command's outcome if
    /// the row ends the response.
    pub fn on_row(&mut self, row: &mut EventRow) -> Option<EventRow> {
        let outcome = if row.kind == OUTCOME { *row } else { self.summarize(row)? };
        match self.reported.get_mut(&row.number) {
            Some(kept) if outcome.outcome == OutcomeKind::Forgotten as u8 => *row = kept.unwrap_or(outcome),
            Some(kept) => *kept = Some(outcome),
            None => {}
        }
        Some(outcome)
    }

    fn summarize(&mut self, row: &EventRow) -> Option<EventRow> {
        if (self.current.number, self.current.seq) != (row.number, row.seq) {
            self.current = outcome_of(row);
        }
        let is_last = EventFlags(row.flags).get_last();
        is_last.then_some(EventRow { flags: row.flags, quantity: i64::from(row.index) + 1, ..self.current })
    }
}

/// Returns the outcome of the command whose response begins with `first`.
fn outcome_of(first: &EventRow) -> EventRow {
    let EventRow { seq, time_ns, session, number, order_id, cl_ord_id, reason, .. } = *first;
    let outcome = OutcomeKind::Accepted as u8;
    let row = EventRow { kind: OUTCOME, seq, time_ns, session, number, outcome, ..EventRow::default() };
    match u16::from(first.kind) {
        rejected_codec::SBE_TEMPLATE_ID => EventRow { outcome: OutcomeKind::Rejected as u8, cl_ord_id, reason, ..row },
        accepted_codec::SBE_TEMPLATE_ID
        | accepted_extended_codec::SBE_TEMPLATE_ID
        | cancelled_codec::SBE_TEMPLATE_ID
        | filled_codec::SBE_TEMPLATE_ID
        | reduced_codec::SBE_TEMPLATE_ID
        | replaced_codec::SBE_TEMPLATE_ID => EventRow { order_id, cl_ord_id, ..row },
        _ => row,
    }
}
