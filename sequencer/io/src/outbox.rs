//! An outbound queue of frames for one receiver, over an Aeron publication.

use aeron_io::publication_waker::PublicationWaker;
use aeron_io::sender_parking::SenderWaker;
use aeron_io::sys::{
    AERON_PUBLICATION_ADMIN_ACTION, AERON_PUBLICATION_BACK_PRESSURED, AERON_PUBLICATION_NOT_CONNECTED,
    aeron_exclusive_publication_constants, aeron_exclusive_publication_offer, aeron_exclusive_publication_t,
    aeron_publication_constants_t, aeron_t,
};
use aeron_tls::tunnel::{Tunnel, batch_bytes};
use messages::durability::Durability;
use prefetch::{LINE_BYTES, prefetch_address_to_write};
use sequencer::client::FrameOutput;
use sequencer::egress::envelope::Envelope;
use sequencer::egress::long_frame::{LongFrame, PendingEvent};
use sequencer::egress::outbox;
use sequencer::log::frame::CommandFields;
use sequencer::node::responses::FlushState;
use std::cell::RefCell;
use std::ffi::c_void;
use std::ptr;
use std::rc::Rc;

/// Aeron's result of an offer to a closed publication.
const AERON_PUBLICATION_CLOSED: i64 = -4;

/// Bytes of long frames written per receiver and duty cycle. This bounds the delay for others to about 0.1 ms.
const LONG_FRAME_BYTES_PER_CYCLE: usize = 128 * 1024;

/// Maximum length of a fragmented Aeron message. Over UDP its datagrams are equally long, so the driver can
/// pass them to the kernel as one buffer.
const FRAGMENTED_BYTES_MAX: usize = 32 * 1024;

/// A tunnel that an outbox shares with the reader of the opposite direction. Only [`Outbox::flush`] borrows it, so
/// frames can be pushed while a message is being received.
pub type SharedTunnel = Rc<RefCell<Tunnel>>;

/// The unsent frames for one receiver, and the publication that carries them.
pub struct Outbox {
    publication: *mut aeron_exclusive_publication_t,
    waker: PublicationWaker,
    frames: outbox::Outbox,
    tunnel: Option<SharedTunnel>,
    packet_bytes_max: usize,
    /// Encrypted bytes that the last flush has left in the tunnel.
    encrypted_bytes: usize,
    /// Address at which the last message ended in the term buffer. The next one follows there unless the term ends. It
    /// is only a prefetch hint, and never dereferenced.
    stream_end: *const u8,
    is_abandoned: bool,
}

impl Outbox {
    /// Sends on a publication of `client`, through the `tunnel` if there is one. `sender` wakes that client's driver.
    ///
    /// # Safety
    /// The client and the publication stay open while the outbox is flushed.
    pub unsafe fn new(
        client: *mut aeron_t,
        publication: *mut aeron_exclusive_publication_t,
        tunnel: Option<SharedTunnel>,
        sender: Option<SenderWaker>,
    ) -> Self {
        // SAFETY: all-zero bytes are valid for this struct of integers and a pointer.
        let mut constants: aeron_publication_constants_t = unsafe { std::mem::zeroed() };
        // SAFETY: the publication is open.
        unsafe { aeron_exclusive_publication_constants(publication, &raw mut constants) };
        let fragments = FRAGMENTED_BYTES_MAX.min(constants.max_message_length) / constants.max_payload_length;
        let packet_bytes_max = fragments.max(1) * constants.max_payload_length;
        let frames =
            outbox::Outbox::new(if tunnel.is_some() { batch_bytes(packet_bytes_max) } else { packet_bytes_max });
        // SAFETY: the client and the publication are open, and stay so while the outbox is flushed.
        let mut waker = unsafe { PublicationWaker::new(client, &constants, sender) };
        waker.expects_new_subscribers = false;
        Self {
            publication,
            waker,
            frames,
            tunnel,
            packet_bytes_max,
            encrypted_bytes: 0,
            stream_end: ptr::null(),
            is_abandoned: false,
        }
    }

    /// Also wakes receivers that subscribe after the first send, as a restarted server does.
    pub fn expect_new_receivers(&mut self) {
        self.waker.expects_new_subscribers = true;
    }

    /// Adapts events to the receiver's schema version.
    pub fn set_schema_version(&mut self, version: u16) {
        self.frames.schema_version = version;
    }

    /// Sets whether the receiver reads short frames.
    pub fn allow_short_frames(&mut self, is_allowed: bool) {
        self.frames.allows_short_frames = is_allowed;
    }

    /// Queues an engine event. `write` writes its body.
    #[inline(always)]
    pub fn push_engine_event(
        &mut self,
        envelope: &Envelope,
        durability: Durability,
        write: impl FnOnce(&mut [u8]) -> usize,
    ) {
        self.prefetch_stream();
        self.frames.push_engine_event(envelope, durability, write);
    }

    /// Prefetches the next frame's place in the term buffer, which the driver zeroed on another core. That overlaps the
    /// cache misses with other work; without it, `flush` would stall on each cache line.
    #[inline(always)]
    fn prefetch_stream(&self) {
        let next = self.stream_end.wrapping_add(self.frames.open_bytes());
        prefetch_address_to_write(next.wrapping_add(LINE_BYTES));
        prefetch_address_to_write(next.wrapping_add(2 * LINE_BYTES));
    }

    /// Makes the next frame start a new Aeron message.
    pub fn end_message(&mut self) {
        self.frames.end_message();
    }

    /// Queues an Aeron message of its own, without padding.
    pub fn push_message(&mut self, message: &[u8]) {
        self.frames.push_message(message);
    }

    /// Queues one event of a long frame, after everything already queued.
    pub fn push_event(&mut self, frame: &Rc<LongFrame>, event: PendingEvent) {
        self.frames.push_event(frame, event);
    }

    /// Returns the number of unsent bytes.
    #[inline]
    pub fn queued_bytes(&self) -> usize {
        self.frames.queued_bytes() + self.encrypted_bytes
    }

    /// Abandons the receiver if events of this long frame are still unsent.
    pub fn drop_events(&mut self, frame: &Rc<LongFrame>) {
        self.is_abandoned |= self.frames.has_events_of(frame);
    }

    /// Sends as much as possible and wakes the receiver. A back-pressured receiver is lost if more than `bytes_max` are
    /// queued.
    #[inline]
    pub fn flush(&mut self, bytes_max: usize) -> FlushState {
        let mut has_sent = false;
        let state = self.send(bytes_max, &mut has_sent);
        if has_sent {
            self.waker.wake();
        }
        if matches!(state, FlushState::BackPressured) {
            self.waker.wake_for_limit();
        }
        state
    }

    #[inline]
    fn send(&mut self, bytes_max: usize, has_sent: &mut bool) -> FlushState {
        let mut written_bytes = 0;
        loop {
            match self.offer_messages(has_sent) {
                Ok(()) => {}
                Err(
                    AERON_PUBLICATION_BACK_PRESSURED | AERON_PUBLICATION_ADMIN_ACTION | AERON_PUBLICATION_NOT_CONNECTED,
                ) if self.queued_bytes() <= bytes_max && !self.is_abandoned => {
                    return FlushState::BackPressured;
                }
                Err(_) => return FlushState::Lost,
            }
            if written_bytes >= LONG_FRAME_BYTES_PER_CYCLE {
                return FlushState::Partial;
            }
            match self.frames.write_events() {
                0 => return FlushState::Sent,
                bytes => written_bytes += bytes,
            }
        }
    }

    /// Offers all encoded messages, or returns the result of the offer that failed.
    #[inline]
    fn offer_messages(&mut self, has_sent: &mut bool) -> Result<(), i64> {
        let (publication, end) = (self.publication, &raw mut self.stream_end);
        let mut offer = |bytes: &[u8]| {
            // SAFETY: the publication is open, and the bytes and `stream_end`, which `record_frame_end` writes, outlive
            // the call.
            let position = unsafe {
                let (data, length) = (bytes.as_ptr(), bytes.len());
                aeron_exclusive_publication_offer(publication, data, length, Some(record_frame_end), end.cast())
            };
            *has_sent |= position >= 0;
            if position >= 0 { Ok(()) } else { Err(position) }
        };
        let Some(tunnel) = &self.tunnel else {
            while let Some(message) = self.frames.first() {
                offer(message)?;
                self.frames.sent();
            }
            return Ok(());
        };
        let mut tunnel = tunnel.borrow_mut();
        if tunnel.error().is_some() {
            return Err(AERON_PUBLICATION_CLOSED);
        }
        loop {
            // Under back pressure the frames stay in their batch: a TLS record for each would be slower.
            while self.encrypted_bytes == 0
                && self.frames.first().is_some_and(|message| tunnel.offer(message, self.packet_bytes_max))
            {
                self.frames.sent();
            }
            let Some(packet) = tunnel.packet(self.packet_bytes_max) else { return Ok(()) };
            self.encrypted_bytes = packet.len();
            offer(packet)?;
            tunnel.sent();
            self.encrypted_bytes = 0;
        }
    }
}

impl FrameOutput for Outbox {
    #[inline(always)]
    fn push(&mut self, bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) {
        self.prefetch_stream();
        self.frames.push(bytes_max, write);
    }

    #[inline(always)]
    fn push_command(&mut self, fields: &CommandFields, body: &[u8]) {
        self.prefetch_stream();
        self.frames.push_command(fields, body);
    }
}

/// Aeron's reserved value supplier, used here to learn where each written frame ends.
unsafe extern "C" fn record_frame_end(end: *mut c_void, frame: *mut u8, length: usize) -> i64 {
    // SAFETY: `offer_messages` passes the address of its `stream_end`.
    unsafe { *end.cast::<*const u8>() = frame.wrapping_add(length) };
    0
}
