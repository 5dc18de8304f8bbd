//! Selects the messages that a subscriber receives.

use super::session_commands::BusCommand;
use crate::log::publish::Publish;
use messages::administered_codec;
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
        let message = Publish::read(command.body)?;
        let is_selected = match (&self.topics, message.recipient) {
            (None, _) => !message.is_probe(),
            (Some(topics), 0) => topics.contains(message.topic),
            (Some(_), recipient) => recipient == self.recipient,
        };
        (is_selected && u16::from(command.row.kind) == administered_codec::SBE_TEMPLATE_ID).then_some(message)
    }
}
