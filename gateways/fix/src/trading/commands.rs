//! Encoding of the gateway's commands. The SBE message is followed by two things that the engine ignores and the log
//! keeps: the client's next sequence number, and the FIX fields that a report echoes. The log therefore suffices to
//! regenerate every message sent to the client.

use crate::session::OutboundMessage;
use crate::wire::fields::field;
use crate::wire::tags::{self, Tag};
use crate::wire::write::Body;
use engine::limits::COMMAND_BODY_BYTES_MAX;
use engine::message;
use messages::boolean::Boolean;
use messages::cancel_on::CancelOn;
use messages::{
    ReadBuf, SBE_SCHEMA_VERSION, configure_session_codec, message_header_codec::ENCODED_LENGTH, publish_codec,
    set_numbers_codec,
};

/// Initial value of a buffer that fits the longest SBE command.
pub const ENCODE_BUFFER: [u8; COMMAND_BODY_BYTES_MAX] = [0; COMMAND_BODY_BYTES_MAX];

/// Appends the client's next sequence number to a command that holds only its SBE message.
pub fn add_next_in(command: &mut Vec<u8>, next_in: u64) {
    let mut buffer = ENCODE_BUFFER;
    let length = message!(origin_codec::OriginEncoder, buffer, |origin| origin.next_in(next_in));
    command.extend_from_slice(&buffer[..length]);
}

/// Encodes the command that logs a gateway-originated message. The event that acknowledges it determines the message's
/// sequence number.
pub fn encode_message(outbound: &OutboundMessage, next_in: u64, command: &mut Vec<u8>) {
    let mut buffer = ENCODE_BUFFER;
    let restarts = if outbound.resets_sequence { Boolean::True } else { Boolean::False };
    let length = message!(set_numbers_codec::SetNumbersEncoder, buffer, |set| set.next_in(next_in).restarts(restarts));
    command.clear();
    command.extend_from_slice(&buffer[..length]);
    let mut body = Body::new(command);
    body.field(tags::MSG_TYPE, outbound.kind);
    outbound.route.iter().for_each(|(tag, value)| body.field(*tag, value));
    body.fields(outbound.fields);
}

/// Encodes the command that sets the session's cancel-on-disconnect grace period; 0 disables cancel-on-disconnect.
/// `flags` holds the `CancelOn` flags other than `Disconnect`.
pub fn encode_cancel_on_disconnect(cancel_after_ns: i64, mut flags: CancelOn, next_in: u64, command: &mut Vec<u8>) {
    let mut buffer = ENCODE_BUFFER;
    let length = message!(configure_session_codec::ConfigureSessionEncoder, buffer, |configure| {
        configure.cancel_on(*flags.set_disconnect(cancel_after_ns > 0));
        configure.grace_opt((cancel_after_ns > 0).then_some(cancel_after_ns))
    });
    command.clear();
    command.extend_from_slice(&buffer[..length]);
    add_next_in(command, next_in);
    Body::new(command).field(tags::MSG_TYPE, tags::HEARTBEAT); // its ack is sent as a heartbeat
}

/// Returns the grace period if [`encode_cancel_on_disconnect`] wrote the command.
pub fn decode_cancel_on_disconnect(command: &[u8]) -> Option<i64> {
    let is_configure_session = template(command) == configure_session_codec::SBE_TEMPLATE_ID
        && command.len() >= ENCODED_LENGTH + usize::from(configure_session_codec::SBE_BLOCK_LENGTH);
    let message = configure_session_codec::ConfigureSessionDecoder::default();
    let (block, version) = (configure_session_codec::SBE_BLOCK_LENGTH, SBE_SCHEMA_VERSION);
    is_configure_session
        .then(|| message.wrap(ReadBuf::new(command), ENCODED_LENGTH, block, version).grace().unwrap_or_default())
}

/// Returns true if the command resets the outbound sequence number, so that its own message is number 1.
pub fn resets_sequence(command: &[u8]) -> bool {
    let is_complete = command.len() >= ENCODED_LENGTH + usize::from(set_numbers_codec::SBE_BLOCK_LENGTH);
    let fields = || set_numbers_codec::SetNumbersDecoder::default().wrap(ReadBuf::new(command), ENCODED_LENGTH, 0, 0);
    is_complete && template(command) == set_numbers_codec::SBE_TEMPLATE_ID && fields().restarts() == Boolean::True
}

/// A private field of an operator's reset, with `I` if it sets the inbound number and `O` if it sets the outbound one.
/// Journals store the tag, so it never changes.
pub const NUMBERS_SET: Tag = 20_007;

/// The directions whose sequence numbers an operator has set.
#[derive(Clone, Copy, Debug)]
pub struct NumbersSet {
    /// From the client.
    pub inbound: bool,
    /// To the client.
    pub outbound: bool,
}

/// Returns the [`NUMBERS_SET`] of a reset; None if it leaves nothing of the previous sequence.
pub fn numbers_set(command: &[u8]) -> Option<NumbersSet> {
    let directions = field(fix_fields(command), NUMBERS_SET)?;
    Some(NumbersSet { inbound: directions.contains(&b'I'), outbound: directions.contains(&b'O') })
}

/// Returns the SBE template id of a command, or 0 if it has no header.
pub fn template(command: &[u8]) -> u16 {
    if command.len() < ENCODED_LENGTH { 0 } else { ReadBuf::new(command).get_u16_at(2) }
}

/// Returns true if a gateway older than schema version 6 wrote the command. Its report is regenerated as that gateway
/// generated it, so that a resend equals the original.
pub fn predates_schema_6(command: &[u8]) -> bool {
    const VERSION_OFFSET: usize = 6;
    const SCHEMA_6: u16 = 6;
    command.len() < ENCODED_LENGTH || ReadBuf::new(command).get_u16_at(VERSION_OFFSET) < SCHEMA_6
}

/// Returns the FIX fields appended to a command; empty if another program wrote it.
pub fn fix_fields(command: &[u8]) -> &[u8] {
    let fix_fields = engine::trailer(command);
    // The length of a message's topic can be the code of a digit.
    let is_fix =
        fix_fields.first().is_some_and(u8::is_ascii_digit) && template(command) != publish_codec::SBE_TEMPLATE_ID;
    if is_fix { fix_fields } else { &[] }
}
