//! The record of an order request that the gateway itself rejects: the reason, and the fields as the client sent them.
//!
//! It is for readers of the journal. It lengthens the SBE block of the command that logs the reject, so that no gateway
//! of any release takes it for a part of the message.

use crate::trading::order_fields::echoable;
use crate::trading::order_tags::*;
use crate::wire::message::Message;
use crate::wire::tags::Tag;
use crate::wire::write::Body;
use engine::event::RejectReason;
use messages::message_header_codec::ENCODED_LENGTH;
use messages::set_numbers_codec;

/// The record's offset in its command. Journals store it, so a longer `SetNumbers` needs an offset per schema version.
const OFFSET: usize = ENCODED_LENGTH + 9;
const _: () = assert!(OFFSET == ENCODED_LENGTH + set_numbers_codec::SBE_BLOCK_LENGTH as usize);

/// Maximum encoded length of the recorded parties, so that the reject fits in a command.
const PARTIES_BYTES_MAX: usize = 2_048;

const RECORDED_TAGS: [&[Tag]; 4] = [
    &[CL_ORD_ID, ORIG_CL_ORD_ID, ORDER_ID, SYMBOL, SECURITY_ID, SECURITY_ID_SOURCE],
    &[SIDE, ORDER_QTY, ORD_TYPE, PRICE, STOP_PX, TIME_IN_FORCE, EXPIRE_TIME, EXPIRE_DATE],
    &[MIN_QTY, MAX_FLOOR, DISPLAY_QTY, EXEC_INST, SELF_TRADE_GROUP, SELF_TRADE_PREVENTION],
    &[ACCOUNT, ORDER_CAPACITY, RULE_80A, EXEC_BROKER, CLIENT_ID, ON_BEHALF_OF_COMP_ID],
];
const PARTY_TAGS: [Tag; 7] =
    [NO_PARTY_IDS, PARTY_ID, PARTY_ID_SOURCE, PARTY_ROLE, NO_PARTY_SUB_IDS, PARTY_SUB_ID, PARTY_SUB_ID_TYPE];

/// The record for the next logged message; usually empty. Reuses its buffer.
#[derive(Default)]
pub struct RejectedRequest(Vec<u8>);

impl RejectedRequest {
    /// Records a new order, a cancel or a replace, which need not be valid. Other messages have no record.
    pub fn record(&mut self, message: &Message, reason: RejectReason) {
        self.0.clear();
        if !matches!(message.kind(), NEW_ORDER | CANCEL_REQUEST | REPLACE_REQUEST) {
            return;
        }
        self.0.push(reason as u8);
        let mut body = Body::new(&mut self.0);
        for &tag in RECORDED_TAGS.into_iter().flatten() {
            if let Some(value) = echoable(message, tag).filter(|value| !value.is_empty()) {
                body.field(tag, value);
            }
        }
        let parties = || message.fields().filter(|(tag, _)| PARTY_TAGS.contains(tag));
        if parties().map(|(_, value)| "448=|".len() + value.len()).sum::<usize>() <= PARTIES_BYTES_MAX {
            parties().for_each(|(tag, value)| body.field(tag, value));
        }
    }

    /// Moves the record, if there is one, into the command that logs the reject.
    pub fn move_to(&mut self, command: &mut Vec<u8>) {
        let length = self.0.len();
        if length > 0 {
            command.append(&mut self.0);
            command[OFFSET..].rotate_right(length);
            command[..2].copy_from_slice(&((OFFSET - ENCODED_LENGTH + length) as u16).to_le_bytes());
        }
    }

    /// Returns the reason and the encoded fields that a `SetNumbers` command has recorded.
    pub fn read(command: &[u8]) -> Option<(RejectReason, &[u8])> {
        let end = ENCODED_LENGTH + usize::from(u16::from_le_bytes(*command.first_chunk()?));
        let (reason, fields) = command.get(OFFSET..end)?.split_first()?;
        Some((RejectReason::from(*reason), fields))
    }
}
