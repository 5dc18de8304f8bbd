//! A client's connection to a node, over two Aeron streams. [`sequencer::client::link`] routes its messages to
//! sessions.

use super::wakeup::WakeupFd;
use crate::error::{Code, Error};
use crate::outbox::Outbox;
use aeron_io::idle::IdleStrategy;
use aeron_io::parking::Parker;
use aeron_io::sys::{
    AERON_ACTION_ABORT, AERON_ACTION_CONTINUE, aeron_controlled_fragment_assembler_create,
    aeron_controlled_fragment_assembler_delete, aeron_controlled_fragment_assembler_handler,
    aeron_controlled_fragment_assembler_t, aeron_exclusive_publication_is_connected, aeron_exclusive_publication_t,
    aeron_header_t, aeron_is_closed, aeron_subscription_controlled_poll, aeron_subscription_is_connected,
    aeron_subscription_t, aeron_t,
};
use engine::rows::EventRow;
use sequencer::client::link::{self, LogonResponse, SessionSlot};
use sequencer::client::rows::RowSink;
use sequencer::client::{EGRESS_FRAME_BYTES_MIN, FrameOutput};
use sequencer::node::responses::FlushState;
use std::ffi::{c_int, c_void};
use std::os::fd::RawFd;
use std::ptr;
use std::sync::atomic::AtomicI64;
use std::time::{Duration, Instant};

const FRAGMENTS_PER_POLL: usize = 64;

/// Unsent bytes after which a node that does not read counts as disconnected.
const BACKLOG_BYTES_MAX: usize = 64 * 1024 * 1024;

/// The longest park of a waiting client, because not every node can wake it.
const PARK_MAX: Duration = Duration::from_millis(1);

/// The Aeron resources of a link: `seriatim_streams_t`.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct Streams {
    client: *mut aeron_t,
    publication: *mut aeron_exclusive_publication_t,
    subscription: *mut aeron_subscription_t,
    futex_word: *const AtomicI64,
}

impl Streams {
    fn outbox(&self) -> Outbox {
        // SAFETY: the link's owner keeps the streams open until `disconnect`, after which it does not flush.
        unsafe { Outbox::new(self.client, self.publication) }
    }

    fn idle(&self) -> IdleStrategy {
        IdleStrategy::new(false, PARK_MAX, Parker::new(self.futex_word))
    }
}

/// A connection to a node, shared by several sessions or dedicated to one.
pub struct Link {
    /// The sessions' protocol state.
    pub core: link::Link,
    /// Frames not yet sent to the node.
    pub outbox: Outbox,
    idle: IdleStrategy,
    streams: Streams,
    assembler: *mut aeron_controlled_fragment_assembler_t,
    /// Points to the `Reader` of the current poll. The assembler passes this box's address to [`on_message`].
    reader: Box<*mut c_void>,
    is_shared: bool,
    has_received: bool,
    /// True once the streams may have been closed.
    is_disconnected: bool,
    /// Created on demand, for callers with an event loop of their own.
    wakeup: Option<WakeupFd>,
}

impl Link {
    /// Creates a link for many sessions.
    pub fn shared(streams: &Streams) -> Result<Self, Error> {
        Self::new(streams, true)
    }

    /// Creates a link for one session that is already logged on, and that receives every message.
    pub fn dedicated(streams: &Streams) -> Result<Self, Error> {
        Self::new(streams, false)
    }

    /// The caller owns the streams and keeps them open.
    fn new(streams: &Streams, is_shared: bool) -> Result<Self, Error> {
        let mut reader = Box::new(ptr::null_mut::<c_void>());
        let mut assembler = ptr::null_mut();
        let clientd = (&raw mut *reader).cast();
        // SAFETY: the box that `clientd` points into lives as long as the assembler.
        if unsafe { aeron_controlled_fragment_assembler_create(&raw mut assembler, on_message, clientd) } < 0 {
            return Err(Error::aeron("create a fragment assembler"));
        }
        let (core, outbox, idle) = (link::Link::default(), streams.outbox(), streams.idle());
        Ok(Self {
            core,
            outbox,
            idle,
            streams: *streams,
            assembler,
            reader,
            is_shared,
            has_received: false,
            is_disconnected: false,
            wakeup: None,
        })
    }

    /// Returns true if the link is for many sessions.
    pub fn is_shared(&self) -> bool {
        self.is_shared
    }

    /// Switches to a new connection, on which no session is logged on yet.
    pub fn reconnect(&mut self, streams: &Streams) {
        (self.outbox, self.idle, self.streams) = (streams.outbox(), streams.idle(), *streams);
        self.is_disconnected = false;
        if self.is_shared {
            self.core.reconnect();
        }
    }

    /// Stops using the streams. Call this before closing them.
    pub fn disconnect(&mut self) {
        self.is_disconnected = true;
        if let Some(wakeup) = &mut self.wakeup {
            wakeup.disarm();
        }
    }

    /// Returns a descriptor that becomes readable when [`Link::ready_now`] may find something. After the first call,
    /// `ready_now` arms the descriptor whenever it finds nothing.
    pub fn fd(&mut self) -> Result<RawFd, Error> {
        let wakeup = match self.wakeup.take() {
            Some(wakeup) => wakeup,
            None => WakeupFd::new()?,
        };
        Ok(self.wakeup.insert(wakeup).fd())
    }

    /// Fails if the node or the driver is gone.
    pub fn check_connected(&self) -> Result<(), Error> {
        if self.is_disconnected {
            return Err(disconnected());
        }
        // SAFETY: the owner keeps the client and both streams open until `disconnect`, which was checked above.
        let is_connected = unsafe {
            !aeron_is_closed(self.streams.client)
                && aeron_exclusive_publication_is_connected(self.streams.publication)
                && aeron_subscription_is_connected(self.streams.subscription)
        };
        if is_connected && !self.core.is_lost() { Ok(()) } else { Err(disconnected()) }
    }

    /// Returns true if anything, if only a heartbeat, has been read since the last call.
    pub fn take_has_received(&mut self) -> bool {
        std::mem::take(&mut self.has_received)
    }

    /// Sends a logon with this correlation id. `slot` identifies the session if it was logged on before.
    pub fn log_on(&mut self, message: &[u8], correlation_id: u64, slot: Option<SessionSlot>) -> Result<(), Error> {
        self.core.expect(correlation_id, slot);
        self.send_alone(message);
        self.flush().map(|_| ())
    }

    /// Waits up to `timeout` for the node's response to a logon.
    pub fn await_response(&mut self, correlation_id: u64, timeout: Duration) -> Result<Option<LogonResponse>, Error> {
        self.wait_for(timeout, |core| core.take_response(correlation_id))
    }

    /// Waits up to `timeout` for sessions with something to read, and lists them in `slots`, longest waiting first.
    /// Also resends commands that are due.
    pub fn ready(&mut self, slots: &mut [u32], now_ns: i64, timeout: Duration) -> Result<usize, Error> {
        self.tick(now_ns)?;
        let first = self.wait_for(timeout, link::Link::take_ready)?;
        Ok(self.take_ready(first, slots))
    }

    /// Like [`Link::ready`], but never waits.
    pub fn ready_now(&mut self, slots: &mut [u32], now_ns: i64) -> Result<usize, Error> {
        self.tick(now_ns)?;
        if let Some(wakeup) = &self.wakeup {
            wakeup.clear();
        }
        let count = self.poll_ready(slots)?;
        let Some(wakeup) = &mut self.wakeup else { return Ok(count) };
        if count > 0 {
            wakeup.reset_timeout();
            return Ok(count);
        }
        wakeup.arm(self.streams.futex_word);
        self.poll_ready(slots)
    }

    fn poll_ready(&mut self, slots: &mut [u32]) -> Result<usize, Error> {
        self.read(None, RowBuffer { rows: &mut [], count: 0 }, 0)?;
        Ok(self.take_ready(None, slots))
    }

    fn tick(&mut self, now_ns: i64) -> Result<(), Error> {
        if self.core.tick(now_ns, &mut self.outbox) {
            self.flush()?;
        }
        Ok(())
    }

    fn take_ready(&mut self, first: Option<SessionSlot>, slots: &mut [u32]) -> usize {
        let mut count = 0;
        for entry in slots {
            let next = if count == 0 { first } else { None };
            let Some(slot) = next.or_else(|| self.core.take_ready()) else { break };
            *entry = slot as u32;
            count += 1;
        }
        count
    }

    /// Queues a frame as an Aeron message of its own.
    pub fn send_alone(&mut self, message: &[u8]) {
        self.outbox.end_message();
        self.outbox.push(message.len(), |buffer| {
            buffer[..message.len()].copy_from_slice(message);
            message.len()
        });
        self.outbox.end_message();
    }

    /// Sends queued frames. Returns false while back pressure holds some up.
    #[inline]
    pub fn flush(&mut self) -> Result<bool, Error> {
        if self.is_disconnected {
            return Err(disconnected());
        }
        match self.outbox.flush(BACKLOG_BYTES_MAX) {
            FlushState::Sent => Ok(true),
            FlushState::Waiting | FlushState::Partial => Ok(false),
            FlushState::Lost => Err(disconnected()),
        }
    }

    /// Polls the node's messages. Events for the session at `slot` go to `rows`, and all others to their sessions'
    /// inboxes. Returns the number of rows.
    pub fn poll(&mut self, slot: SessionSlot, rows: &mut [EventRow], now_ns: i64) -> Result<usize, Error> {
        let mut rows = RowBuffer { rows, count: 0 };
        if self.is_shared {
            self.core.read_inbox(slot, now_ns, &mut rows);
            if rows.count > 0 {
                return Ok(rows.count);
            }
        }
        let count = self.read(Some(slot), rows, now_ns)?;
        if count > 0 {
            self.idle.after(count);
        }
        if !self.core.has_unread(slot) && self.core.core_mut(slot).tick(now_ns, &mut self.outbox) {
            self.flush()?;
        }
        Ok(count)
    }

    /// Waits up to `timeout` until the session at `slot` has something to read. Returns true if it has.
    pub fn wait(&mut self, slot: SessionSlot, timeout: Duration) -> Result<bool, Error> {
        if self.is_shared {
            let has_data = |core: &mut link::Link| core.has_unread(slot).then_some(());
            return Ok(self.wait_for(timeout, has_data)?.is_some());
        }
        let deadline = Instant::now() + timeout;
        loop {
            let (has_data, time_left) = (self.has_data()?, deadline.saturating_duration_since(Instant::now()));
            if has_data || time_left.is_zero() {
                return Ok(has_data);
            }
            self.idle.idle_up_to(time_left);
        }
    }

    /// Polls for all sessions until `condition` returns something or `timeout` passes.
    fn wait_for<T>(
        &mut self,
        timeout: Duration,
        mut condition: impl FnMut(&mut link::Link) -> Option<T>,
    ) -> Result<Option<T>, Error> {
        let deadline = Instant::now() + timeout;
        loop {
            self.read(None, RowBuffer { rows: &mut [], count: 0 }, 0)?;
            let (result, time_left) = (condition(&mut self.core), deadline.saturating_duration_since(Instant::now()));
            if result.is_some() || time_left.is_zero() {
                self.idle.after(usize::from(result.is_some()));
                return Ok(result);
            }
            self.check_connected()?;
            self.idle.idle_up_to(time_left);
        }
    }

    fn read(&mut self, slot: Option<SessionSlot>, rows: RowBuffer, now_ns: i64) -> Result<usize, Error> {
        self.flush()?;
        let subscription = self.streams.subscription;
        let assembler = self.assembler;
        let mut reader = Reader { core: &mut self.core, slot, rows, now_ns, is_shared: self.is_shared };
        *self.reader = (&raw mut reader).cast();
        // SAFETY: the subscription is open, and `reader`, which the handler reaches through the box, outlives the call.
        let polled = unsafe {
            let handler = aeron_controlled_fragment_assembler_handler;
            aeron_subscription_controlled_poll(subscription, handler, assembler.cast(), FRAGMENTS_PER_POLL)
        };
        self.has_received |= polled > 0;
        if polled < 0 { Err(Error::aeron("poll for events")) } else { Ok(reader.rows.count) }
    }

    /// Returns true if a poll would return something.
    fn has_data(&self) -> Result<bool, Error> {
        let mut has_data = false;
        // SAFETY: the subscription is open, and the handler writes to `has_data` only during the call.
        let polled = unsafe {
            aeron_subscription_controlled_poll(self.streams.subscription, peek, (&raw mut has_data).cast(), 1)
        };
        if polled < 0 { Err(Error::aeron("check for events")) } else { Ok(has_data) }
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        // SAFETY: the link owns the assembler and deletes it only here.
        unsafe { aeron_controlled_fragment_assembler_delete(self.assembler) };
    }
}

/// Returns the error for a lost connection.
pub fn disconnected() -> Error {
    Error::new(Code::Disconnected, "the node is gone; log on again")
}

/// Records that a message is available, without consuming it.
unsafe extern "C" fn peek(has_data: *mut c_void, _: *const u8, _: usize, _: *mut aeron_header_t) -> c_int {
    // SAFETY: `Link::has_data` passes a pointer to its local flag.
    unsafe { *has_data.cast::<bool>() = true };
    AERON_ACTION_ABORT
}

struct Reader<'a> {
    core: &'a mut link::Link,
    slot: Option<SessionSlot>,
    rows: RowBuffer<'a>,
    now_ns: i64,
    is_shared: bool,
}

/// The caller's rows, of which `count` are filled.
struct RowBuffer<'a> {
    rows: &'a mut [EventRow],
    count: usize,
}

impl RowSink for RowBuffer<'_> {
    #[inline]
    fn next_row(&mut self) -> &mut EventRow {
        &mut self.rows[self.count]
    }

    #[inline]
    fn commit(&mut self) {
        self.count += 1;
    }

    #[inline]
    fn remaining(&self) -> usize {
        self.rows.len() - self.count
    }
}

/// Aeron's callback for each reassembled message.
unsafe extern "C" fn on_message(
    clientd: *mut c_void,
    buffer: *const u8,
    length: usize,
    _: *mut aeron_header_t,
) -> c_int {
    // SAFETY: `Link::read` has pointed the box at a live `Reader`, and Aeron's buffer is valid during the callback.
    let (reader, bytes) = unsafe { (&mut **clientd.cast::<*mut Reader>(), std::slice::from_raw_parts(buffer, length)) };
    let Reader { core, slot, rows, now_ns, is_shared } = reader;
    match *slot {
        Some(_) if !*is_shared && rows.remaining() < length / EGRESS_FRAME_BYTES_MIN => return AERON_ACTION_ABORT,
        Some(slot) if !*is_shared => core.core_mut(slot).read(bytes, *now_ns, rows),
        slot => core.read(bytes, *now_ns, slot, rows),
    }
    AERON_ACTION_CONTINUE
}
