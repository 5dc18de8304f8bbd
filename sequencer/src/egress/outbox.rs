//! Batches the frames for one receiver into messages. Under load one offer carries hundreds of events; when idle each
//! goes out at once. Events of a long frame are encoded when they reach the front of the queue.
//!
//! Every limit counts a [short frame](crate::short_frames) with its full length, so it means the same in both forms.

use crate::client::FrameOutput;
use crate::client::egress_frames::EgressFrame;
use crate::egress::envelope::{COPY_BYTES_MAX, EVENT_BYTES_MAX, EVENT_HEADER_BYTES, Envelope};
use crate::egress::long_frame::{LongFrame, PendingEvent, PendingEvents};
use crate::limits::FRAME_ALIGNMENT;
use crate::log::frame::{COMMAND_HEADER_BYTES, CommandFields, aligned, write_command};
use crate::short_frames::{commands, events};
use engine::downgrade::downgrade_body;
use messages::SBE_SCHEMA_VERSION;
use messages::durability::Durability;
use std::collections::VecDeque;
use std::rc::Rc;

/// Queue of frames for one receiver.
pub struct Outbox {
    message_bytes_max: usize,
    queue: VecDeque<Queued>,
    queued_bytes: usize,
    /// The message being filled; it follows all queued ones.
    open: Message,
    spare: Vec<Message>,
    /// The receiver's schema version. It gets only the reasons that this version has.
    pub schema_version: u16,
    /// Number of bytes of the first message that are adapted to that version.
    downgraded_bytes: usize,
    /// True if the receiver reads short frames. It gets short events only if they need no downgrade.
    pub allows_short_frames: bool,
    run: Run,
}

/// The header that the next frame of the open message may omit.
enum Run {
    None,
    /// The fields of the next command.
    Commands(CommandFields),
    /// The last full event.
    Events(Envelope),
}

enum Queued {
    Message(Message),
    Events(Rc<LongFrame>, PendingEvents),
}

/// Frames followed by free space, plus `FRAME_ALIGNMENT` bytes for padding.
#[derive(Default)]
struct Message {
    bytes: Vec<u8>,
    length: usize,
    /// Length of the headers that its short frames omit.
    omitted_bytes: usize,
}

impl Outbox {
    /// Creates an outbox that fills messages up to `message_bytes_max`.
    pub fn new(message_bytes_max: usize) -> Self {
        Self {
            message_bytes_max,
            queue: VecDeque::new(),
            queued_bytes: 0,
            open: Message::default(),
            spare: Vec::new(),
            schema_version: SBE_SCHEMA_VERSION,
            downgraded_bytes: 0,
            allows_short_frames: false,
            run: Run::None,
        }
    }

    /// Makes the next frame start a new message.
    pub fn end_message(&mut self) {
        if self.open.length > 0 {
            self.queued_bytes += self.open.full_length();
            self.queue.push_back(Queued::Message(self.open.take()));
            self.reopen();
        }
    }

    /// Queues a message of its own, without padding.
    pub fn push_message(&mut self, message: &[u8]) {
        self.end_message();
        self.queued_bytes += message.len();
        self.queue.push_back(Queued::Message(Message {
            bytes: message.into(),
            length: message.len(),
            omitted_bytes: 0,
        }));
    }

    /// Returns the queued bytes, excluding the events of long frames, which all outboxes share.
    #[inline]
    pub fn queued_bytes(&self) -> usize {
        self.queued_bytes + self.open.full_length()
    }

    /// Returns the length of the message being filled.
    #[inline]
    pub fn open_bytes(&self) -> usize {
        self.open.length
    }

    /// Returns the next message to send, if it is already encoded.
    #[inline]
    pub fn first(&mut self) -> Option<&[u8]> {
        let message = match self.queue.front_mut() {
            Some(Queued::Message(message)) => &mut message.bytes[..message.length],
            None if self.open.length > 0 => &mut self.open.bytes[..self.open.length],
            _ => return None,
        };
        if self.schema_version < SBE_SCHEMA_VERSION {
            let start = std::mem::replace(&mut self.downgraded_bytes, message.len());
            downgrade_frames(&mut message[start..], self.schema_version);
        }
        Some(message)
    }

    /// Removes the first message after it has been sent.
    #[inline]
    pub fn sent(&mut self) {
        self.downgraded_bytes = 0;
        if let Some(Queued::Message(mut message)) = self.queue.pop_front() {
            self.queued_bytes -= message.full_length();
            if message.bytes.len() > self.message_bytes_max {
                (message.length, message.omitted_bytes) = (0, 0);
                self.spare.push(message);
            }
        } else {
            self.reopen();
        }
    }

    /// Empties the open message and shrinks it to `message_bytes_max`.
    #[inline]
    fn reopen(&mut self) {
        (self.open.length, self.open.omitted_bytes, self.run) = (0, 0, Run::None);
        self.open.bytes.truncate(self.message_bytes_max + FRAME_ALIGNMENT);
    }

    /// Queues an engine event, as a short frame if possible. `write` writes its body.
    #[inline(always)]
    pub fn push_engine_event(
        &mut self,
        envelope: &Envelope,
        durability: Durability,
        write: impl FnOnce(&mut [u8]) -> usize,
    ) {
        self.reserve(EVENT_BYTES_MAX);
        if let Run::Events(base) = &self.run
            && let Some(step) = events::step(base, envelope)
        {
            self.open.omitted_bytes = self.open.omitted_bytes.wrapping_add(EVENT_HEADER_BYTES);
            return self.open.append(
                EVENT_BYTES_MAX,
                #[inline(always)]
                |frame| events::write(frame, step, envelope, write),
            );
        }
        if self.allows_short_frames && self.schema_version >= SBE_SCHEMA_VERSION {
            self.run = Run::Events(*envelope);
        }
        self.open.append(
            EVENT_BYTES_MAX,
            #[inline(always)]
            |frame| envelope.write(durability, frame, write),
        );
    }

    /// Starts a new message unless the open one has space for a frame of `bytes_max`.
    #[inline(always)]
    fn reserve(&mut self, bytes_max: usize) {
        if self.open.full_length().wrapping_add(bytes_max + FRAME_ALIGNMENT) > self.open.bytes.len() {
            self.start_message(bytes_max);
        }
    }

    /// Queues one event of a long frame.
    pub fn push_event(&mut self, frame: &Rc<LongFrame>, event: PendingEvent) {
        self.end_message();
        if !matches!(self.queue.back(), Some(Queued::Events(last, _)) if Rc::ptr_eq(last, frame)) {
            self.queue.push_back(Queued::Events(Rc::clone(frame), PendingEvents::default()));
        }
        if let Some(Queued::Events(_, pending)) = self.queue.back_mut() {
            self.queued_bytes -= pending.bytes();
            pending.push(event);
            self.queued_bytes += pending.bytes();
        }
    }

    /// Returns true if events of this long frame are still queued.
    pub fn has_events_of(&self, frame: &Rc<LongFrame>) -> bool {
        self.queue.iter().any(|entry| matches!(entry, Queued::Events(other, _) if Rc::ptr_eq(other, frame)))
    }

    /// Encodes one message of long-frame events if such events are at the front of the queue. Returns its length, or 0.
    #[cold]
    pub fn write_events(&mut self) -> usize {
        if !matches!(self.queue.front(), Some(Queued::Events(..))) {
            return 0;
        }
        let Some(Queued::Events(frame, mut pending)) = self.queue.pop_front() else { return 0 };
        self.queued_bytes -= pending.bytes();
        let mut message = self.message(COPY_BYTES_MAX);
        while let Some(space) = message.space(COPY_BYTES_MAX)
            && let Some(event) = pending.pop()
        {
            message.length += write_padded(space, |bytes| frame.write(event, bytes));
        }
        let length = message.length;
        self.queued_bytes += length + pending.bytes();
        if !pending.is_empty() {
            self.queue.push_front(Queued::Events(frame, pending));
        }
        self.queue.push_front(Queued::Message(message));
        length
    }

    /// Returns an empty message. A frame above `message_bytes_max` gets a longer one.
    fn message(&mut self, bytes_max: usize) -> Message {
        let mut message = self.spare.pop().unwrap_or_default();
        message.bytes.resize(self.message_bytes_max.max(bytes_max) + FRAME_ALIGNMENT, 0);
        message
    }

    #[cold]
    fn start_message(&mut self, bytes_max: usize) {
        self.end_message();
        if !self.open.bytes.is_empty() {
            self.spare.push(std::mem::take(&mut self.open));
        }
        self.open = self.message(bytes_max);
    }
}

impl Message {
    /// Takes the buffer, or copies the frames if they fill less than half of it: the buffer would hold far more memory
    /// than `queued_bytes` counts.
    fn take(&mut self) -> Self {
        match self.full_length() < self.bytes.len() / 2 {
            true => Self { bytes: self.bytes[..self.length].to_vec(), ..*self },
            false => std::mem::take(self),
        }
    }

    #[inline(always)]
    fn full_length(&self) -> usize {
        self.length.wrapping_add(self.omitted_bytes)
    }

    /// Appends a frame for which space is reserved.
    #[inline(always)]
    fn append(&mut self, bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) {
        let start = self.length;
        self.length = start.wrapping_add(write_padded(self.space(bytes_max).expect("space is reserved"), write));
    }

    /// Returns space for exactly one frame and its padding, so that the compiler knows the length.
    #[inline(always)]
    fn space(&mut self, bytes_max: usize) -> Option<&mut [u8]> {
        self.bytes.get_mut(self.length..self.length.wrapping_add(bytes_max + FRAME_ALIGNMENT))
    }
}

/// Adapts the events among these frames to an earlier schema version. Every path to a client ends here, so the encoders
/// need not know their receiver.
#[inline(never)]
fn downgrade_frames(frames: &mut [u8], version: u16) {
    let mut start = 0;
    while let Some((kind, length)) = frames.get(start..).and_then(EgressFrame::read) {
        if let EgressFrame::Session(_) = kind {
            downgrade_body(&mut frames[start + EVENT_HEADER_BYTES..start + length], version);
        }
        start += aligned(length);
    }
}

/// Calls `write`, zeroes the padding and returns the padded length.
#[inline(always)]
fn write_padded(space: &mut [u8], write: impl FnOnce(&mut [u8]) -> usize) -> usize {
    let bytes_max = space.len() - FRAME_ALIGNMENT;
    let length = write(&mut space[..bytes_max]);
    space[length..length + FRAME_ALIGNMENT].fill(0);
    aligned(length)
}

impl FrameOutput for Outbox {
    #[inline(always)]
    fn push(&mut self, bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) {
        self.reserve(bytes_max);
        self.open.append(bytes_max, write);
        self.run = Run::None;
    }

    #[inline(always)]
    fn push_command(&mut self, fields: &CommandFields, body: &[u8]) {
        let bytes_max = aligned(COMMAND_HEADER_BYTES + body.len());
        self.reserve(bytes_max);
        match &mut self.run {
            Run::Commands(next) if next == fields && commands::fits(body) => {
                next.number += 1;
                self.open.omitted_bytes = self.open.omitted_bytes.wrapping_add(COMMAND_HEADER_BYTES);
                self.open.append(
                    body.len(),
                    #[inline(always)]
                    |frame| commands::write(frame, body),
                );
            }
            run => {
                *run =
                    commands::successor(fields).filter(|_| self.allows_short_frames).map_or(Run::None, Run::Commands);
                self.open.append(
                    bytes_max,
                    #[inline(always)]
                    |frame| write_command(frame, fields, body),
                );
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const MESSAGE_BYTES_MAX: usize = 96;

    fn allocated_bytes(outbox: &Outbox) -> usize {
        let queued = outbox.queue.iter().filter_map(|entry| match entry {
            Queued::Message(message) => Some(message),
            Queued::Events(..) => None,
        });
        queued.chain(&outbox.spare).chain([&outbox.open]).map(|message| message.bytes.capacity()).sum()
    }

    #[test]
    fn an_oversized_buffer_serves_only_one_message() {
        let mut outbox = Outbox::new(MESSAGE_BYTES_MAX);
        outbox.push(1_000, |_| 200);
        outbox.end_message();
        (0..10).for_each(|_| outbox.push(48, |_| 48));
        outbox.sent();
        assert_eq!(outbox.first().map(<[u8]>::len), Some(MESSAGE_BYTES_MAX));
    }

    #[test]
    fn a_message_of_its_own_keeps_its_length_and_its_place() {
        let mut outbox = Outbox::new(MESSAGE_BYTES_MAX);
        outbox.push(8, |_| 3);
        outbox.push_message(b"topic");
        outbox.push(16, |_| 16);
        for length in [8, 5, 16] {
            assert_eq!(outbox.first().map(<[u8]>::len), Some(length));
            outbox.sent();
        }
        assert_eq!(outbox.queued_bytes(), 0);
    }

    /// A gateway's logon responses have this pattern.
    #[test]
    fn short_messages_use_only_their_counted_memory_and_release_it() {
        const PAYLOAD_BYTES_MAX: usize = 64 * 1024;
        let mut outbox = Outbox::new(PAYLOAD_BYTES_MAX);
        for _ in 0..1_000 {
            outbox.push(100, |_| 100);
            outbox.end_message();
        }
        assert!(allocated_bytes(&outbox) < outbox.queued_bytes() + 2 * PAYLOAD_BYTES_MAX);
        for _ in 0..1_000 {
            assert_eq!(outbox.first().map(<[u8]>::len), Some(aligned(100)));
            outbox.sent();
        }
        assert!(outbox.first().is_none() && outbox.spare.is_empty());
    }

    proptest! {
        /// Also covers the reuse of a buffer that a longer frame has enlarged.
        #[test]
        fn frames_keep_their_order_and_only_an_oversized_frame_exceeds_the_limit(
            batches in prop::collection::vec(prop::collection::vec(1..200_usize, 1..5), 1..20),
        ) {
            let mut outbox = Outbox::new(MESSAGE_BYTES_MAX);
            for lengths in batches {
                let (mut pushed, mut sent) = (Vec::new(), Vec::new());
                for length in lengths {
                    outbox.push(length, |space| {
                        space.fill(length as u8);
                        length
                    });
                    pushed.extend((0..aligned(length)).map(|index| if index < length { length as u8 } else { 0 }));
                }
                prop_assert_eq!(outbox.queued_bytes(), pushed.len());
                while let Some(message) = outbox.first() {
                    prop_assert!(message.len() <= MESSAGE_BYTES_MAX.max(aligned(message[0].into())));
                    sent.extend_from_slice(message);
                    outbox.sent();
                }
                prop_assert_eq!(sent, pushed);
            }
        }
    }
}
