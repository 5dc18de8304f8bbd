//! The row from which `Message.java` reads a published message.

use crate::wire::Writer;
use seriatim_client::Message;

/// More than the topic, the user and the payload of any message: a command has at most 16 KiB.
pub const DATA_BYTES_MAX: usize = 32 << 10;
const _: () = assert!(sequencer::limits::COMMAND_BODY_BYTES_MAX + 1_024 <= DATA_BYTES_MAX);

/// A message, whose topic, user and payload follow each other in a second buffer. It has no padding.
#[repr(C)]
pub struct Row {
    pub seq: u64,
    pub time_ns: i64,
    pub reply_to: u64,
    pub session: u32,
    /// The index among the subscription's topics, or -1.
    pub topic_index: i32,
    pub topic_start: u32,
    pub user_start: u32,
    pub payload_start: u32,
    pub end: u32,
}

impl Row {
    /// Copies a message's bytes into `data` from `start` on, and returns its row.
    #[inline]
    pub fn write(message: &Message, topic_index: i32, data: &mut [u8], start: u32) -> Self {
        let mut end = start;
        let [topic_start, user_start, payload_start] =
            [message.topic.as_bytes(), message.user.as_bytes(), &message.payload].map(|part| {
                data[end as usize..][..part.len()].copy_from_slice(part);
                end += part.len() as u32;
                end - part.len() as u32
            });
        let &Message { seq, time_ns, reply_to, session, .. } = message;
        Self { seq, time_ns, reply_to, session, topic_index, topic_start, user_start, payload_start, end }
    }
}

/// Writes one message as its row and its data.
pub fn encode(message: &Message) -> Writer {
    let mut data = vec![0; message.topic.len() + message.user.len() + message.payload.len()];
    let (row, mut out) = (Row::write(message, -1, &mut data, 0), Writer::default());
    // SAFETY: a row has only integers, and no padding.
    out.bytes(unsafe { std::slice::from_raw_parts((&raw const row).cast::<u8>(), size_of::<Row>()) }).bytes(data);
    out
}
