//! Applies a command's `Origin` and executes `SetNumbers`. Gateway state belongs to the sequencer, not the engine.

use crate::log::block::BlockError;
use crate::log::frame::{CommandFrame, SequencedFrame};
use crate::log::origin::{IdempotencyKey, Origin};
use crate::log::publish::{LIMIT_REASONS, Publish, RESEND_REASONS, RIGHT_REASONS};
use crate::replica::services::Service;
use crate::replica::{Applied, Replica, publish};
use crate::session::idempotency::KeyedOutcome;
use crate::session::names::is_service;
use crate::session::outcome::Outcome;
use crate::session::users;
use engine::event::{Administered, Event, RejectReason, Rejected};
use engine::logic::{GATEWAYS, MESSAGE_LIMITS, SERVICES};
use engine::{Rejection, hash};
use messages::{logoff_codec, set_numbers_codec};

impl Replica {
    /// Executes a command with data after its root block.
    pub(crate) fn apply_with_trailer(&mut self, frame: &SequencedFrame, skipped: bool) -> Result<Applied, BlockError> {
        let command = &frame.command;
        let is_logoff = command.template() == logoff_codec::SBE_TEMPLATE_ID;
        let session = self.sessions.get_mut(command.session).filter(|session| session.is_next(command));
        let session = session.ok_or(BlockError::Frame)?;
        let origin = match Origin::of(command.body, self.logic_version) {
            Ok(Some(origin)) => origin,
            Err(_) if !is_logoff => return self.reject(frame, RejectReason::Malformed),
            _ => return self.apply_command(frame, skipped),
        };
        let expected = session.numbers.next_in;
        let is_output = self.logic_version >= MESSAGE_LIMITS && !is_logoff && is_service(session.name.as_deref());
        if is_output && let Some(next_in) = origin.next_in {
            let service = self.services.of(session);
            let is_holder = service.is_some_and(|service| service.is_held_by(session));
            // An output after a refused one is out of order. The service sends both again, so they keep their order.
            if next_in - 1 != expected || !is_holder && service.is_some_and(Service::needs_holder) {
                return self.repeat(frame, Outcome::not_executed(frame.seq, frame.time_ns));
            }
            if service.is_some_and(|service| service.version != 0) && self.lacks_rights(command) {
                return self.reject(frame, RejectReason::OutputNotAllowed);
            }
        }
        let session = self.sessions.get_mut(command.session).ok_or(BlockError::Frame)?;
        session.numbers.next_in = origin.next_in.unwrap_or(expected);
        let applied = match origin.key {
            Some(key) if !is_logoff => self.apply_once(frame, skipped, &key)?,
            _ => self.apply_command(frame, skipped)?, // a logoff always takes effect, whatever its key
        };
        if is_output && publish::is_rejected(&self.events, &RESEND_REASONS) {
            self.sessions.get_mut(command.session).ok_or(BlockError::Frame)?.numbers.next_in = expected;
        }
        self.hash_gateway_state(command.session);
        Ok(applied)
    }

    /// Returns true if a service may not send an output at present. Under a kill switch it is rejected for good
    /// instead, which lets an operator discard an output that will never be allowed.
    fn lacks_rights(&self, command: &CommandFrame) -> bool {
        let Some(sender) = self.sessions.get(command.session) else { return false };
        let is_denied = match Publish::read(command.body) {
            Some(message) => self.check_rights(sender, &message).is_err(),
            None => {
                !users::is_allowed(sender.roles, command.template(), self.logic_version)
                    || self.engine.user_status(&sender.owner).is_disabled()
            }
        };
        is_denied && !self.engine.is_killed(command.session)
    }

    /// Executes a command unless the session has already sent it under the same key.
    fn apply_once(
        &mut self,
        frame: &SequencedFrame,
        skipped: bool,
        idempotency_key: &IdempotencyKey,
    ) -> Result<Applied, BlockError> {
        let (session, now_ns, crc) = (frame.command.session, frame.time_ns, idempotency_key.crc);
        let key = (session, idempotency_key.key);
        if let Some(outcome) = self.keys.find(&key, now_ns) {
            return if outcome.crc == crc || Some(outcome.crc) == checksum_under_logic_6(frame.command.body) {
                self.repeat(frame, outcome)
            } else {
                self.reject(frame, RejectReason::KeyReused)
            };
        }
        let holder = self.sessions.get(session).ok_or(BlockError::Frame)?.holder();
        if !self.keys.has_capacity(holder, now_ns) {
            return self.reject(frame, RejectReason::TooManyKeys);
        }
        let applied = self.apply_command(frame, skipped)?;
        let lacks_right = self.logic_version >= SERVICES && publish::is_rejected(&self.events, &RIGHT_REASONS);
        if !lacks_right && !publish::is_rejected(&self.events, &LIMIT_REASONS) {
            let ends_ns = now_ns.saturating_add(idempotency_key.life_ns.unwrap_or(self.keys.limits().default_life_ns));
            let outcome = Outcome::of(frame.seq, now_ns, crc, &self.events);
            self.keys.insert(key, KeyedOutcome { holder, ends_ns, outcome });
        }
        Ok(applied)
    }

    /// Responds with this outcome instead of executing the command.
    fn repeat(&mut self, frame: &SequencedFrame, outcome: Outcome) -> Result<Applied, BlockError> {
        let CommandFrame { session, number, crc, acked_through, .. } = frame.command;
        let outcome = Outcome { crc, ..outcome };
        self.sessions.get_mut(session).ok_or(BlockError::Frame)?.record(outcome, acked_through);
        Ok(Applied::Repeated { number, outcome })
    }

    #[cold]
    fn reject(&mut self, frame: &SequencedFrame, reason: RejectReason) -> Result<Applied, BlockError> {
        let (session, body, template) = (frame.command.session, frame.command.body, frame.command.template());
        let decoded_id =
            engine::decode(body, self.logic_version).map(|command| Rejection::of(&command, reason).cl_ord_id);
        let cl_ord_id = decoded_id.unwrap_or(0);
        self.emit(frame, Event::Rejected(Rejected { cl_ord_id, session, template, reason }))
    }

    #[cold]
    pub(crate) fn apply_set_numbers(&mut self, frame: &SequencedFrame) -> Result<Applied, BlockError> {
        let (id, template) = (frame.command.session, set_numbers_codec::SBE_TEMPLATE_ID);
        let session = self.sessions.get_mut(id).ok_or(BlockError::Frame)?;
        let result = session.numbers.set(frame.command.body, session.event_count + 1);
        let event = match result
            .and_then(|new| if session.roles.get_trade() { Ok(new) } else { Err(RejectReason::NotAllowed) })
        {
            Ok(numbers) => {
                session.numbers = numbers;
                Event::Administered(Administered { template, id, session: id })
            }
            Err(reason) => Event::Rejected(Rejected { cl_ord_id: 0, session: id, template, reason }),
        };
        let applied = self.emit(frame, event);
        self.hash_gateway_state(id);
        applied
    }

    /// Adds the session's gateway state to the state hash. It is a separate step so that sessions without gateway state
    /// avoid the cost.
    fn hash_gateway_state(&mut self, session: u32) {
        let numbers = self.sessions.get(session).map(|session| session.numbers).unwrap_or_default();
        let hash_input = [numbers.next_in, numbers.counts_from, u64::from(self.keys.count()), u64::from(session)];
        self.state_hash = hash::chain(self.state_hash, hash::fold_all(hash_input));
    }
}

/// Returns the checksum stored for a keyed command that first arrived under logic version 6.
#[cold]
fn checksum_under_logic_6(body: &[u8]) -> Option<u32> {
    Some(Origin::of(body, GATEWAYS).ok()??.key?.crc)
}
