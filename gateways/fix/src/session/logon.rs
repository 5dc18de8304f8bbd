//! Logons and sequence resets.

use super::gap::Gap;
use super::validate::FIX_50_SP2;
use super::{Session, SessionHandler, State};
use crate::wire::message::Message;
use crate::wire::tags;

/// For this long after the day begins, a logon that continues yesterday's sequence numbers is refused.
const DAY_START_GUARD_NS: i64 = 60_000_000_000;
/// Cap on `HeartBtInt` (108), about three years, so that multiples of it in nanoseconds do not overflow.
const HEARTBEAT_S_MAX: u64 = 100_000_000;
const RESTORED: &str = "The venue was restored from a backup: log on with ResetSeqNumFlag (141) Y and MsgSeqNum (34) \
                        1, then read the News (B) that follows";

impl Session {
    /// Handles the first message. Anything but a valid `Logon` closes the connection without a reply.
    pub(super) fn log_on(&mut self, message: &Message, handler: &mut impl SessionHandler) {
        let number = match self.check_logon(message) {
            Ok(number) => number,
            Err(reason_text) => {
                self.record_logout_reason(&reason_text);
                return self.end(&reason_text, handler);
            }
        };
        self.state = State::LoggedOn;
        if message.is_set(tags::RESET_SEQ_NUM) {
            return self.on_reset_logon(message, number, handler);
        }
        // After a restore, the client's sequence numbers may be ahead of ours. Without a reset, it would skip new
        // reports that reuse lost numbers, and we would ask it to resend the lost orders.
        if self.is_stale && (number, self.next_out) != (1, 1) {
            return self.log_out_on_error(RESTORED, handler);
        }
        if self.day_began_ns > 0 {
            // The day's first logon resets both sequence numbers. Accepting yesterday's numbers would hide the messages
            // that the client sends after its own reset.
            if number > 1 && number >= self.next_in && self.last_received_ns - self.day_began_ns < DAY_START_GUARD_NS {
                self.next_in += u64::from(number == self.next_in);
                return self.log_out_on_error("A new trading day has started: log on with MsgSeqNum (34) 1", handler);
            }
            (self.next_in, self.next_out, self.resets_next_outbound) = (1, 1, true);
        }
        if let Err(text) = self.negotiate(message) {
            return self.log_out_on_error(text, handler);
        }
        if number < self.next_in {
            return self.on_seq_num_too_low(number, handler);
        }
        let next_expected = message.number(tags::NEXT_EXPECTED_SEQ_NUM);
        if let Some(next_expected) = next_expected.filter(|next_expected| *next_expected > self.next_out) {
            let expected = self.next_out;
            let text = format!("NextExpectedMsgSeqNum too high, expecting {expected} but received {next_expected}");
            return self.log_out_on_error(&text, handler);
        }
        self.next_in += u64::from(number == self.next_in);
        self.send_logon(message, false, handler);
        if let Some(next_expected) = next_expected {
            handler.resend(next_expected.max(1), 0);
        }
        if number > self.next_in {
            self.gap.queue(number, &[], self.last_received_ns);
            // A client that sends NextExpectedMsgSeqNum (789) reads ours in the response, and resends without a
            // request.
            if self.gap.must_request(self.next_in, number, self.last_received_ns) && next_expected.is_none() {
                self.request_resend(handler);
            }
        }
    }

    /// Returns the `MsgSeqNum` of a valid logon, or a description of the error.
    fn check_logon(&mut self, message: &Message) -> Result<u64, String> {
        if message.kind() != tags::LOGON || message.get(tags::BEGIN_STRING) != Some(&self.comp_ids.version) {
            return Err("the first message is not a Logon of this session".into());
        }
        self.check(message, self.last_received_ns)
            .map_err(|rejection| self.describe(message, rejection, self.last_received_ns))?;
        message.number(tags::MSG_SEQ_NUM).ok_or_else(|| "MsgSeqNum (34) is missing or not a number".into())
    }

    /// Handles a `Logon` with `ResetSeqNumFlag` (141), as the first message or within a session.
    pub(super) fn on_reset_logon(&mut self, logon: &Message, number: u64, handler: &mut impl SessionHandler) {
        let negotiation = if number == 1 {
            self.negotiate(logon)
        } else {
            Err("MsgSeqNum (34) must be 1 if ResetSeqNumFlag (141) is Y")
        };
        if let Err(text) = negotiation {
            return self.log_out_on_error(text, handler);
        }
        (self.next_in, self.gap) = (2, Gap::default());
        self.send_logon(logon, true, handler);
    }

    /// Validates and adopts the session parameters of a logon.
    fn negotiate(&mut self, logon: &Message) -> Result<(), &'static str> {
        if logon.get(tags::ENCRYPT_METHOD) != Some(b"0") {
            return Err("EncryptMethod (98) must be 0");
        }
        if logon.get(tags::DEFAULT_APPL_VER_ID).is_some_and(|version| version != FIX_50_SP2) {
            return Err("DefaultApplVerID (1137) must be 9 (FIX 5.0 SP2)");
        }
        let heartbeat_s =
            logon.number(tags::HEART_BT_INT).ok_or("HeartBtInt (108) must be a non-negative number of seconds")?;
        self.heartbeat_ns = heartbeat_s.min(HEARTBEAT_S_MAX) as i64 * 1_000_000_000;
        Ok(())
    }

    fn send_logon(&mut self, logon: &Message, resets_sequence: bool, handler: &mut impl SessionHandler) {
        let next_in = self.next_in;
        self.is_accepted = true;
        self.resets_next_outbound |= std::mem::take(&mut self.is_stale); // only a reset clears the flag in the log
        self.send_routed(tags::LOGON, &[], resets_sequence, handler, |body| {
            body.field(tags::ENCRYPT_METHOD, b"0");
            body.number(tags::HEART_BT_INT, logon.number(tags::HEART_BT_INT).unwrap_or_default());
            if resets_sequence {
                body.field(tags::RESET_SEQ_NUM, b"Y");
            }
            if logon.get(tags::NEXT_EXPECTED_SEQ_NUM).is_some() {
                body.number(tags::NEXT_EXPECTED_SEQ_NUM, next_in);
            }
            if let Some(version) = logon.get(tags::DEFAULT_APPL_VER_ID) {
                body.field(tags::DEFAULT_APPL_VER_ID, version);
            }
        });
    }
}
