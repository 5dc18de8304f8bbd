//! Selects the messages that a subscriber receives.

use super::session_commands::BusCommand;
use crate::log::origin::Origin;
use crate::log::publish::{Publish, RESEND_REASONS};
use crate::log::service_record::ServiceRecord;
use engine::logic::LOGIC_VERSION;
use std::collections::BTreeSet;

/// A subscriber's choice of messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Selection {
    /// The topics, without their replies. `None` selects every message and every reply.
    pub topics: Option<BTreeSet<String>>,
    /// The session whose replies are selected too; 0 for none.
    pub recipient: u32,
}

impl Selection {
    /// Returns a command's message, if it was acknowledged and is selected.
    #[inline]
    pub fn select<'a>(&self, command: &BusCommand<'a>) -> Option<Publish<'a>> {
        command.acknowledged_message().filter(|message| self.matches(message))
    }

    /// Returns true if a subscriber that also follows events needs neither this command nor its event. Such a
    /// subscriber may be a service, which needs probes and its own outputs. Until it knows its session, which is then
    /// the `recipient`, any reply, numbered output or part of a snapshot may be its own.
    pub fn omits(&self, command: &BusCommand) -> bool {
        let is_resent = || command.message_reject().is_some_and(|reason| RESEND_REASONS.contains(&reason));
        let message = command.acknowledged_message().or_else(|| is_resent().then(|| Publish::read(command.body))?);
        let Some(message) = message.filter(|message| !self.matches(message)) else { return false };
        if message.is_probe() {
            return ServiceRecord::is_state(message.payload) && ![0, command.sender].contains(&self.recipient);
        }
        let is_numbered = || matches!(Origin::of(command.body, LOGIC_VERSION), Ok(Some(it)) if it.next_in.is_some());
        match self.recipient {
            0 => message.recipient == 0 && !is_numbered(),
            session => command.sender != session,
        }
    }

    #[inline]
    fn matches(&self, message: &Publish) -> bool {
        match (&self.topics, message.recipient) {
            (None, _) => !message.is_probe(),
            (Some(topics), 0) => topics.contains(message.topic),
            (Some(_), recipient) => recipient == self.recipient,
        }
    }
}
