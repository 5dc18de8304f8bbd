//! Checks cancel on disconnect, as configured by a session or by its risk limits. With a grace period the orders are
//! cancelled only when the period ends, and not at all if the session logs on again before then.

use engine::event::{CancelReason, Event};
use messages::durability::Durability;
use messages::session_end::SessionEnd;
use messages::{ReadBuf, SBE_SCHEMA_VERSION, configure_session_codec, open_epoch_codec, set_limits_codec, tick_codec};
use messages::{cancel_on::CancelOn, risk_scope::RiskScope};
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader, SequencedFrame};
use sequencer::replica::{Applied, Replica};
use std::collections::{BTreeMap, BTreeSet};

/// A session's cancel-on-disconnect policy.
#[derive(Clone, Copy, Default)]
struct Policy {
    /// The session's own setting.
    own: CancelOn,
    /// Its grace period after a disconnect.
    grace_ns: Option<i64>,
    /// The setting in its risk limits, which has no grace period.
    limits: CancelOn,
}

/// Checks that the end of a logon cancels exactly the right orders. It follows the committed log.
#[derive(Default)]
pub struct CancelOnDisconnectChecker {
    open: BTreeSet<u32>,
    /// True if the current epoch is that of a cluster's leader.
    is_cluster: bool,
    policies: BTreeMap<u32, Policy>,
    /// End of the grace period of each disconnected session.
    grace_ends: BTreeMap<u32, i64>,
    /// Logged-off sessions that must have no orders once all incremental work is done.
    must_be_empty: BTreeSet<u32>,
    /// Sessions whose orders the engine is allowed to cancel on disconnect. Cleared once all incremental work is done.
    cancelling: BTreeSet<u32>,
}

impl CancelOnDisconnectChecker {
    /// Checks an executed frame. The error names a session that wrongly kept or lost orders.
    pub fn executed(&mut self, frame: &SequencedFrame, applied: Applied, replica: &Replica) -> Result<(), String> {
        self.track_policy(frame, replica.events());
        match (applied, frame.command.template()) {
            (Applied::SessionOpened { session, .. }, _) => {
                self.grace_ends.remove(&session);
                if !self.open.insert(session) {
                    self.end(session, SessionEnd::Replaced, frame.time_ns);
                    self.check(frame, replica)?;
                }
                self.must_be_empty.remove(&session);
                return Ok(());
            }
            (Applied::SessionClosed { session, end, .. }, _) => self.end(session, end, frame.time_ns),
            (Applied::Nothing, open_epoch_codec::SBE_TEMPLATE_ID) => {
                // A change of leader ends no logon, unless it opens a generation.
                let is_cluster = replica.epoch_settings().durability == Durability::Quorum;
                let was_cluster = std::mem::replace(&mut self.is_cluster, is_cluster);
                if !(was_cluster && is_cluster) || replica.generation() == frame.epoch {
                    let open = std::mem::take(&mut self.open);
                    open.into_iter().for_each(|session| self.end(session, SessionEnd::Disconnected, frame.time_ns));
                }
            }
            (Applied::Nothing, tick_codec::SBE_TEMPLATE_ID) => self.end_grace_periods(frame.time_ns),
            _ => {}
        }
        self.check(frame, replica)
    }

    fn end(&mut self, session: u32, end: SessionEnd, time_ns: i64) {
        if end != SessionEnd::Replaced {
            self.open.remove(&session);
        }
        let Policy { own, grace_ns, limits } = self.policies.get(&session).copied().unwrap_or_default();
        let cancels = |on: CancelOn| if end == SessionEnd::Logoff { on.get_logoff() } else { on.get_disconnect() };
        match (grace_ns, end) {
            _ if cancels(limits) => self.expect_cancel(session),
            _ if !cancels(own) => {}
            (Some(grace_ns), SessionEnd::Disconnected) => drop(self.grace_ends.insert(session, time_ns + grace_ns)),
            (Some(_), SessionEnd::Replaced) => {}
            _ => self.expect_cancel(session),
        }
    }

    fn expect_cancel(&mut self, session: u32) {
        // The engine's own tests cover which orders this setting keeps.
        if !self.policies.get(&session).is_some_and(|policy| policy.own.get_keep_good_till()) {
            self.must_be_empty.insert(session);
        }
        self.cancelling.insert(session);
    }

    /// Ends the grace periods that have run out.
    fn end_grace_periods(&mut self, now_ns: i64) {
        let has_ended = |(&session, &until_ns): (&u32, &i64)| (until_ns <= now_ns).then_some(session);
        let ended: Vec<_> = self.grace_ends.iter().filter_map(has_ended).collect();
        self.grace_ends.retain(|_, until_ns| *until_ns > now_ns);
        ended.into_iter().for_each(|session| self.expect_cancel(session));
    }

    fn check(&mut self, frame: &SequencedFrame, replica: &Replica) -> Result<(), String> {
        let wrongly_cancelled = replica.events().iter().find_map(|event| match event {
            Event::Cancelled(cancelled) if cancelled.reason == CancelReason::Disconnected => {
                (!self.cancelling.contains(&cancelled.session)).then_some(cancelled.session)
            }
            _ => None,
        });
        if let Some(session) = wrongly_cancelled {
            return Err(format!("session {session} had an order wrongly cancelled on disconnect"));
        }
        let due_ns = replica.engine().next_due();
        // `i64::MIN` means that incremental work is pending.
        if due_ns != Some(i64::MIN) {
            self.cancelling.clear();
        }
        let has_work_due = due_ns.is_some_and(|due_ns| due_ns <= frame.time_ns);
        let wrongly_kept =
            self.must_be_empty.iter().find(|session| !has_work_due && replica.engine().has_orders(**session));
        wrongly_kept.map_or(Ok(()), |session| {
            Err(format!("session {session} has orders that should have been cancelled when its logon ended"))
        })
    }

    fn track_policy(&mut self, frame: &SequencedFrame, events: &[Event]) {
        let [Event::Administered(administered), ..] = events else { return };
        let (body, at) = (frame.command.body, MESSAGE_HEADER_BYTES);
        match administered.template {
            configure_session_codec::SBE_TEMPLATE_ID => {
                let block = MessageHeader::read(body).map_or(0, |header| header.block_length);
                let has_grace_field = block >= configure_session_codec::SBE_BLOCK_LENGTH;
                let version = if has_grace_field { SBE_SCHEMA_VERSION } else { 0 };
                let fields = configure_session_codec::ConfigureSessionDecoder::default();
                let fields = fields.wrap(ReadBuf::new(body), at, block, version);
                let policy = self.policies.entry(frame.command.session).or_default();
                (policy.own, policy.grace_ns) = (fields.cancel_on(), fields.grace());
            }
            set_limits_codec::SBE_TEMPLATE_ID => {
                let fields = set_limits_codec::SetLimitsDecoder::default().wrap(ReadBuf::new(body), at, 0, 0);
                if fields.scope() == RiskScope::Session {
                    self.policies.entry(fields.id()).or_default().limits = fields.cancel_on();
                }
            }
            _ => {}
        }
    }
}
