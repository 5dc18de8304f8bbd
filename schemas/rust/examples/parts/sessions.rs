//! The test vector of a request for some gateway sessions.

use super::*;
use seriatim::gateway_sessions_request_codec::{GatewaySessionsRequestDecoder, GatewaySessionsRequestEncoder};

pub const REQUEST: Vector = Vector { name: "GatewaySessionsRequest", encode, check };
const USER: [u8; 16] = *b"desk\0\0\0\0\0\0\0\0\0\0\0\0";
const PREFIXES: &[u8] = b"FIX\nhttp\0ann\0";

fn encode() -> Vec<u8> {
    let mut bytes = vec![0_u8; BYTES_MAX];
    let mut message = GatewaySessionsRequestEncoder::default().wrap(WriteBuf::new(&mut bytes), HEADER_BYTES);
    message.correlation_id(99).proof(&HASH).user(&USER).crc(7).awaits_change(Boolean::True).prefixes(PREFIXES);
    let length = message.get_limit();
    message.header(0);
    bytes.truncate(length);
    bytes
}

fn check(bytes: &[u8]) {
    let header = MessageHeaderDecoder::default().wrap(ReadBuf::new(bytes), 0);
    let mut it = GatewaySessionsRequestDecoder::default().header(header, 0);
    assert_eq!((it.correlation_id(), it.proof(), it.user()), (99, HASH, USER));
    let (offset, length) = it.prefixes_decoder();
    assert_eq!((it.crc(), it.awaits_change(), &bytes[offset..][..length]), (7, Boolean::True, PREFIXES));
}
