//! The test vector of a request for replies.

use super::*;
use seriatim::replies_request_codec::{RepliesRequestDecoder, RepliesRequestEncoder};

pub const REQUEST: Vector = Vector { name: "RepliesRequest", encode, check };
const USER: [u8; 16] = *b"desk\0\0\0\0\0\0\0\0\0\0\0\0";
const REQUESTS: &[u8] = &[0x3f, 0x42, 0x0f, 0, 0, 0, 0, 0, 9, 0, 0, 0];

fn encode() -> Vec<u8> {
    let mut bytes = vec![0_u8; BYTES_MAX];
    let mut message = RepliesRequestEncoder::default().wrap(WriteBuf::new(&mut bytes), HEADER_BYTES);
    message.correlation_id(99).proof(&HASH).user(&USER).requests(REQUESTS);
    let length = message.get_limit();
    message.header(0);
    bytes.truncate(length);
    bytes
}

fn check(bytes: &[u8]) {
    let header = MessageHeaderDecoder::default().wrap(ReadBuf::new(bytes), 0);
    let mut it = RepliesRequestDecoder::default().header(header, 0);
    assert_eq!((it.correlation_id(), it.proof(), it.user()), (99, HASH, USER));
    let (offset, length) = it.requests_decoder();
    assert_eq!(&bytes[offset..][..length], REQUESTS);
}
