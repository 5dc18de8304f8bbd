//! Annotations: private fields in front of a message that the gateway logs. Clients never see them. They record the
//! delivery state of the session's reports without taking a sequence number of their own.

use crate::session::OutboundMessage;
use crate::trading::commands::{encode_message, fix_fields};
use crate::wire::fields::first_field;
use crate::wire::message::read_number;
use crate::wire::tags::Tag;
use crate::wire::write::Body;
use engine::rows::EventRow;
use messages::{administered_codec, set_numbers_codec};

/// Tags of the annotation fields. Journals store them, so they must never change.
const RECEIPT: Tag = 20_001;
const COPY_OF: Tag = 20_002;
const SOURCE: Tag = 20_003;
const SOURCE_EVENT: Tag = 20_004;
const NEWEST_SESSION: Tag = 20_005;
const NEXT_OUT: Tag = 20_006;

/// An annotation. Events are identified by their number in the session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Annotation {
    /// Reports up to this event need not be resent after a sequence reset. Replaces the
    /// previous receipt.
    Receipt(u64),
    /// The message is a copy of this event's report, which predates a reset.
    CopyOf(u64),
    /// The drop copy's position in a source session: all reports up to `event` have been copied.
    DropCopy {
        /// The id of the source session.
        session: u32,
        /// The source's event.
        event: u64,
    },
    /// See [`CopyPositions::newest_session`](super::CopyPositions::newest_session).
    NewestSession(u32),
    /// The message is an operator's reset, and the next message has this MsgSeqNum (34); 0 for no change.
    NextOut(u64),
}

impl Annotation {
    /// Writes the command that logs a message with this annotation.
    pub fn write(self, outbound: &OutboundMessage, next_in: u64, command: &mut Vec<u8>) {
        encode_message(outbound, next_in, command);
        let (start, end) = (command.len() - fix_fields(command).len(), command.len());
        match self {
            Self::Receipt(event) => Body::new(command).number(RECEIPT, event),
            Self::CopyOf(event) => Body::new(command).number(COPY_OF, event),
            Self::DropCopy { session, event } => {
                Body::new(command).number(SOURCE, session.into());
                Body::new(command).number(SOURCE_EVENT, event);
            }
            Self::NewestSession(session) => Body::new(command).number(NEWEST_SESSION, session.into()),
            Self::NextOut(number) => Body::new(command).number(NEXT_OUT, number),
        }
        command[start..].rotate_left(end - start);
    }
}

/// Returns the annotation and the FIX fields, if the event logs a message that the gateway originated.
#[inline]
pub fn gateway_message<'a>(event: &EventRow, command: &'a [u8]) -> Option<(Option<Annotation>, &'a [u8])> {
    let is_from_gateway = u16::from(event.kind) == administered_codec::SBE_TEMPLATE_ID
        && event.template == set_numbers_codec::SBE_TEMPLATE_ID;
    is_from_gateway.then(|| split(fix_fields(command)))
}

fn split(fields: &[u8]) -> (Option<Annotation>, &[u8]) {
    let read_u32 = |value| u32::try_from(read_number(value)?).ok();
    match first_field(fields) {
        Some((RECEIPT, event, rest)) => (read_number(event).map(Annotation::Receipt), rest),
        Some((COPY_OF, event, rest)) => (read_number(event).map(Annotation::CopyOf), rest),
        Some((SOURCE, session, rest)) => {
            let Some((SOURCE_EVENT, event, rest)) = first_field(rest) else { return (None, fields) };
            let position = read_u32(session).zip(read_number(event));
            (position.map(|(session, event)| Annotation::DropCopy { session, event }), rest)
        }
        Some((NEWEST_SESSION, session, rest)) => (read_u32(session).map(Annotation::NewestSession), rest),
        Some((NEXT_OUT, number, rest)) => (read_u32(number).map(|number| Annotation::NextOut(number.into())), rest),
        _ => (None, fields),
    }
}
