//! The test vector of a user's message.

use super::*;
use seriatim::publish_codec::{PublishDecoder, PublishEncoder};

pub const PUBLISH: Vector = Vector { name: "Publish", encode, check };

fn encode() -> Vec<u8> {
    let mut bytes = vec![0_u8; BYTES_MAX];
    let mut message = PublishEncoder::default().wrap(WriteBuf::new(&mut bytes), HEADER_BYTES);
    message.reply_to(4711).recipient(3).topic("Zürich").payload(&[0, 255]);
    let length = message.get_limit();
    message.header(0);
    bytes.truncate(length);
    bytes
}

fn check(bytes: &[u8]) {
    let header = MessageHeaderDecoder::default().wrap(ReadBuf::new(bytes), 0);
    let mut it = PublishDecoder::default().header(header, 0);
    assert_eq!((it.reply_to(), it.recipient()), (4711, 3));
    let data = [it.topic_decoder(), it.payload_decoder()].map(|(offset, length)| &bytes[offset..][..length]);
    assert_eq!(data, ["Zürich".as_bytes(), &[0, 255]]);
}
