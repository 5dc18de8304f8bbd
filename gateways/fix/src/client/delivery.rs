//! Delivery state: which reports the client is known to have. A sequence reset makes all earlier messages unreachable
//! for a `ResendRequest`, so unconfirmed reports are copied into the new sequence. Copying always restarts at the last
//! receipt, so the copies keep the order of their originals.
//!
//! All numbers are session event numbers, which no reset changes; 0 means none.

use crate::client::annotation::{Annotation, gateway_message};
use crate::session::news;
use crate::trading::report::Report;
use crate::wire::fields::field;
use crate::wire::tags::{HEARTBEAT, LOGON, LOGOUT, NEWS, REJECT, RESEND_REQUEST, TEST_REQUEST, TEXT};
use engine::rows::EventRow;
use messages::administered_codec;
use recorder::encoding::{Decoder, Encoder};

/// Delivery state of one session. It is derived from the log, except for `confirmed` and `unsent`, which only refine
/// it.
#[derive(Debug, Default)]
pub struct Delivery {
    /// The event up to which the last receipt in the log confirms messages.
    logged: u64,
    /// The time of the newest receipt in the log that advanced the confirmed position.
    receipt_ns: i64,
    /// The client has confirmed all messages up to here. This position is logged with the next session-level message.
    confirmed: u64,
    /// All reports up to here have been carried over the last reset, or did not have to be.
    copied: u64,
    /// The last event that may be a report.
    last_report: u64,
    /// The last event before the last reset that may be a report.
    last_before_reset: u64,
    /// The oldest sequence reset that the client has not confirmed. Updated only at a reset.
    first_unconfirmed_reset: u64,
    /// The last report before this logon, until it has been resent.
    last_before_logon: u64,
    /// The first and last report generated while the client was logged out, and not yet requested by it.
    unsent: Option<(u64, u64)>,
    /// The last `Reject` (3).
    last_reject: u64,
    /// The last notice of a restore.
    last_restore_notice: u64,
    is_disconnected: bool,
    expects_own_logon: bool,
}

impl Delivery {
    /// Returns the state after the events up to `last`, which are unavailable. Any of them may be a report.
    pub fn after_unknown_events(last: u64) -> Self {
        Self { last_report: last, ..Self::default() }
    }

    /// Appends the part that is derived from the log to a checkpoint.
    pub fn write(&self, out: &mut Encoder) {
        let (first_unsent, last_unsent) = self.unsent.unwrap_or_default();
        let resets = [self.last_before_reset, self.first_unconfirmed_reset];
        let events = [self.logged, self.copied, self.last_report, self.last_before_logon, self.last_reject];
        [first_unsent, last_unsent].into_iter().chain(resets).chain(events).for_each(|event| out.unsigned(event));
        out.unsigned(self.last_restore_notice);
        out.signed(self.receipt_ns);
        out.unsigned(self.is_disconnected);
    }

    /// Reads what [`Delivery::write`] wrote.
    pub fn read(input: &mut Decoder) -> Option<Self> {
        Some(Self {
            unsent: Some((input.unsigned()?, input.unsigned()?)).filter(|(first, _)| *first > 0),
            last_before_reset: input.unsigned()?,
            first_unconfirmed_reset: input.unsigned()?,
            logged: input.unsigned()?,
            copied: input.unsigned()?,
            last_report: input.unsigned()?,
            last_before_logon: input.unsigned()?,
            last_reject: input.unsigned()?,
            last_restore_notice: input.unsigned()?,
            receipt_ns: input.signed()?,
            is_disconnected: input.flag()?,
            ..Self::default()
        })
    }

    /// Returns the first event after [`Delivery::settled`]; `None` if no report is unconfirmed.
    pub fn first_unconfirmed(&self) -> Option<u64> {
        (self.last_report > self.settled()).then(|| self.settled() + 1)
    }

    /// Returns the last event up to which no report has to be carried over a reset.
    pub fn settled(&self) -> u64 {
        self.logged.max(self.confirmed)
    }

    /// Returns the time of the newest receipt in the log that advanced the confirmed position; 0 for none.
    pub fn receipt_ns(&self) -> i64 {
        self.receipt_ns
    }

    /// Returns true if the notice of a restore is unconfirmed, and a reset has made it unreachable or is about to.
    pub fn owes_restore_notice(&self, is_resetting: bool) -> bool {
        self.last_restore_notice > self.settled()
            && (is_resetting || self.last_restore_notice <= self.last_before_reset)
    }

    /// Returns the last event that may be a report.
    pub fn last_report(&self) -> u64 {
        self.last_report
    }

    /// Returns the last event whose message must be resent rather than gap-filled.
    pub fn last_resendable(&self) -> u64 {
        self.last_report.max(self.last_reject)
    }

    /// Returns the event after which copies are not carried over a reset, because their originals are.
    pub fn first_unconfirmed_reset(&self) -> u64 {
        self.first_unconfirmed_reset
    }

    /// Returns the last event whose report has a copy in the log, or needs none.
    pub fn copied(&self) -> u64 {
        self.copied
    }

    /// Returns true if the receipt in the log is out of date.
    pub fn is_ahead_of_log(&self) -> bool {
        self.confirmed > self.logged
    }

    /// Returns the number of events from the first unconfirmed one to the last report.
    pub fn unconfirmed(&self) -> u64 {
        self.last_report.saturating_sub(self.settled().max(self.copied))
    }

    /// Returns the first and last event whose reports still have to be carried over a reset.
    #[inline]
    pub fn pending_carry_over(&self) -> Option<(u64, u64)> {
        let last_done = self.settled().max(self.copied);
        (last_done < self.last_before_reset).then_some((last_done + 1, self.last_before_reset))
    }

    /// Returns true if the client may lack a report from before this logon, which it could still request.
    pub fn may_have_gap(&self) -> bool {
        self.last_before_logon > self.settled().max(self.last_before_reset)
    }

    /// Returns the last settled event once the client confirms all messages up to `event`. Reports that were never sent
    /// stay unsettled.
    pub fn settled_by(&self, event: u64) -> u64 {
        let sent =
            if self.pending_carry_over().is_some() { 0 } else { self.unsent.map_or(event, |(first, _)| first - 1) };
        sent.min(event).max(self.settled())
    }

    /// Records that the client has confirmed all messages up to `event`.
    pub fn confirm(&mut self, event: u64) {
        self.confirmed = self.settled_by(event);
    }

    /// Records that all reports up to `event` have their copies in the log.
    pub fn finish_copying(&mut self, event: u64) {
        self.copied = self.copied.max(event);
    }

    /// Records that the messages of the events `first..=last` are being resent.
    pub fn resend(&mut self, first: u64, last: u64) {
        if let Some((start, end)) = self.unsent.filter(|(start, _)| (first..=last).contains(start)) {
            self.unsent = (last < end).then_some((start.max(last + 1), end));
        }
        if (first..=last).contains(&self.last_before_logon) {
            self.last_before_logon = 0;
        }
    }

    /// Records that the next `Logon` in the log belongs to this connection.
    pub fn expect_logon(&mut self) {
        self.expects_own_logon = true;
    }

    /// Records that the connection has ended.
    pub fn disconnect(&mut self) {
        (self.is_disconnected, self.expects_own_logon) = (true, false);
    }

    /// Records that the event just applied resets the sequence numbers.
    pub fn reset(&mut self, number: u64) {
        (self.last_before_reset, self.copied, self.unsent) = (self.last_report, 0, None);
        if self.first_unconfirmed_reset <= self.settled() {
            self.first_unconfirmed_reset = number;
        }
    }

    /// Applies the event with this number.
    #[inline]
    pub fn apply(&mut self, number: u64, event: &EventRow, command: &[u8]) {
        if u16::from(event.kind) != administered_codec::SBE_TEMPLATE_ID {
            self.add_report(number);
        } else if let Some((annotation, fields)) = gateway_message(event, command) {
            let kind = Report::parse(fields).map_or(HEARTBEAT, |report| report.kind);
            let logged_before = self.logged;
            self.apply_gateway_message(number, annotation, kind, fields);
            if self.logged > logged_before {
                self.receipt_ns = event.time_ns;
            }
        }
    }

    fn apply_gateway_message(&mut self, number: u64, annotation: Option<Annotation>, kind: &[u8], fields: &[u8]) {
        match annotation {
            Some(Annotation::Receipt(event)) => self.logged = event,
            Some(Annotation::CopyOf(event)) => self.finish_copying(event),
            // Older gateways wrote no receipts: a logon or an orderly logout is taken to confirm what precedes it.
            None if kind == LOGON || (kind == LOGOUT && self.is_logout_response(number, fields)) => {
                self.logged = number
            }
            _ => {}
        }
        match kind {
            LOGON => {
                if !std::mem::take(&mut self.expects_own_logon) {
                    self.unsent = None; // that connection may have resent them
                }
                (self.is_disconnected, self.last_before_logon) = (false, self.last_report);
            }
            LOGOUT => self.is_disconnected = true,
            REJECT => self.last_reject = number,
            HEARTBEAT | TEST_REQUEST | RESEND_REQUEST => {}
            NEWS if news::is_restored(fields) => {
                self.last_restore_notice = number;
                self.add_report(number);
            }
            _ => self.add_report(number),
        }
    }

    /// Returns true if the gateway's `Logout` at this event responds to the client's. Every other `Logout` gives a
    /// reason, in `Text` or in a `Reject` just before it.
    fn is_logout_response(&self, number: u64, fields: &[u8]) -> bool {
        !self.is_disconnected && field(fields, TEXT).is_none() && self.last_reject + 1 != number
    }

    #[inline]
    fn add_report(&mut self, number: u64) {
        self.last_report = number;
        if self.is_disconnected {
            self.unsent = Some((self.unsent.map_or(number, |(first, _)| first), number));
        }
    }
}
