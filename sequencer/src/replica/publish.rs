//! Executes the `Publish` command. A message only counts towards its session's rate: subscribers receive those that are
//! acknowledged. A probe may carry a service record.

use crate::log::block::BlockError;
use crate::log::frame::SequencedFrame;
use crate::log::publish::Publish;
use crate::log::service_record::ServiceRecord;
use crate::replica::services::key_of;
use crate::replica::{Applied, Replica};
use crate::session::table::Session;
use engine::event::{Administered, Event, RejectReason, Rejected};
use engine::logic::SERVICES;
use messages::publish_codec;
use messages::service_action::ServiceAction;
use messages::topic_right::TopicRight;

impl Replica {
    /// Executes a `Publish` that is its session's next command.
    #[inline]
    pub(super) fn apply_publish(&mut self, frame: &SequencedFrame) -> Result<Applied, BlockError> {
        let (session, template) = (frame.command.session, publish_codec::SBE_TEMPLATE_ID);
        let sender = self.sessions.get(session).ok_or(BlockError::Frame)?;
        let result = match Publish::read(frame.command.body) {
            Some(probe) if probe.is_probe() && !probe.payload.is_empty() && self.logic_version >= SERVICES => {
                self.apply_service_record(frame, probe.payload)
            }
            _ if !self.may_probe(sender) => Err(RejectReason::NotAllowed),
            Some(message) if !message.is_probe() => {
                let result = self.check_rights(sender, &message).and_then(|()| self.engine.admit_message(session));
                result.map(|()| self.services.note_topic(sender, message.topic))
            }
            Some(probe) if probe.payload.is_empty() => Ok(()), // a service's timers must not use up its rate
            _ => Err(RejectReason::Malformed),
        };
        let event = match result {
            Ok(()) => Event::Administered(Administered { template, id: session, session }),
            Err(reason) => Event::Rejected(Rejected { cl_ord_id: 0, session, template, reason }),
        };
        self.emit(frame, event)
    }

    /// Checks that a session may send this message.
    #[inline]
    pub(super) fn check_rights(&self, sender: &Session, message: &Publish) -> Result<(), RejectReason> {
        let right = if message.recipient == 0 { TopicRight::Publish } else { TopicRight::Reply };
        if !self.has_topic_right(sender, right, message.topic) {
            return Err(RejectReason::NotAllowed);
        }
        // Without reservations, the role `publish` may send any reply, as in release 0.4.0.
        let is_checked =
            right == TopicRight::Reply && (self.services.has_reservations() || !sender.roles.get_publish());
        if is_checked && !self.may_reply(sender, message) { Err(RejectReason::TopicReserved) } else { Ok(()) }
    }

    /// Whoever may publish on a reserved topic may also answer its service there, which gets both in the same way.
    #[inline]
    fn may_reply(&self, sender: &Session, reply: &Publish) -> bool {
        let recipient = self.sessions.get(reply.recipient);
        let is_permitted = self.services.reservation(reply.topic).is_none_or(|owner| {
            let is_owner = |session: &Session| key_of(session).as_ref() == Some(owner);
            is_owner(sender)
                || recipient.is_some_and(is_owner) && self.has_topic_right(sender, TopicRight::Publish, reply.topic)
        });
        let service = recipient.and_then(|session| self.services.of(session));
        is_permitted && service.is_none_or(|service| service.expects(reply, sender.roles.get_publish()))
    }

    #[cold]
    fn apply_service_record(&mut self, frame: &SequencedFrame, payload: &[u8]) -> Result<(), RejectReason> {
        let sender = self.sessions.get(frame.command.session).ok_or(RejectReason::NotAllowed)?;
        let record = ServiceRecord::read(payload);
        let is_allowed = match &record {
            Some(ServiceRecord::Manage(request)) if request.action == ServiceAction::HandOver => {
                self.may_probe(sender) && request.user == sender.owner
            }
            Some(ServiceRecord::Manage(_)) => {
                sender.roles.get_administer() && !self.engine.user_status(&sender.owner).is_disabled()
            }
            Some(ServiceRecord::Started(started)) => {
                self.may_probe(sender) && started.reserved.iter().all(|topic| self.may_reserve(sender, topic))
            }
            _ => self.may_probe(sender),
        };
        if !is_allowed {
            return Err(RejectReason::NotAllowed);
        }
        self.services.apply(frame.seq, &record.ok_or(RejectReason::Malformed)?, sender, &self.sessions)?;
        self.services_seq = frame.seq;
        Ok(())
    }
}

/// Returns true if these events reject a message for one of the reasons.
pub(crate) fn is_rejected(events: &[Event], reasons: &[RejectReason]) -> bool {
    matches!(events, [Event::Rejected(it)] if it.template == publish_codec::SBE_TEMPLATE_ID && reasons.contains(&it.reason))
}
