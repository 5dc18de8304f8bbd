//! A FIX initiator that sends orders and times their reports. It works with any acceptor.

use crate::session::LoadResult;
use fix::trading::order_tags::*;
use fix::wire::fields::field;
use fix::wire::frames::{ScanResult, find};
use fix::wire::tags::{ENCRYPT_METHOD, HEART_BT_INT, HEARTBEAT, LOGON, LOGOUT, RESET_SEQ_NUM, TEST_REQ_ID, Tag};
use fix::wire::time::write_time;
use fix::wire::write::{CompIds, Header, Writer};
use gateways::decimal::Decimal;
use gateways_io::park::wait_readable;
use sequencer_io::clock::Clock;
use sequencer_io::error::{Code, Error};
use std::collections::VecDeque;
use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::os::fd::AsRawFd;
use std::time::{Duration, Instant};

/// Orders written between two reads.
const BATCH: u64 = 256;
const READ_BYTES: usize = 256 * 1024;
/// HandlInst (21), which FIX 4.2 requires.
const HANDL_INST: Tag = 21;
/// Bounds the wait for space in the socket's buffer. A report ends a park at once.
const PARK: Duration = Duration::from_millis(10);
const TIMEOUT: Duration = Duration::from_secs(10);
/// `ExecType` (150) New.
const ACCEPTED: &[u8] = b"\x01150=0\x01";

/// Parameters of a FIX load.
pub struct FixLoad<'a> {
    /// The session's CompIDs.
    pub comp_ids: CompIds,
    /// The instrument. Each order buys one lot at price 1, so that all of them rest.
    pub symbol: &'a [u8],
    /// Maximum number of orders without a report.
    pub window: u64,
    /// Time for which orders are sent.
    pub duration: Duration,
}

struct Initiator<'a> {
    socket: TcpStream,
    load: &'a FixLoad<'a>,
    clock: Clock,
    writer: Writer,
    written: usize,
    number: u64,
    /// `ClOrdID` (11) of the next order. Seeded from the clock, because an earlier run's orders may still rest.
    next_id: u64,
    sent_at: VecDeque<Instant>,
    input: Vec<u8>,
    /// Reused for reads, because zeroing a new buffer would cost more than most reads.
    buffer: Vec<u8>,
    is_logged_on: bool,
    result: LoadResult,
}

/// Logs on with a sequence reset, sends orders, and waits for the last report. The latency of order n is written to
/// `latencies_ns[n % len]`.
pub fn run(socket: TcpStream, load: &FixLoad, latencies_ns: &mut [u32]) -> Result<LoadResult, Error> {
    socket.set_nonblocking(true).and_then(|()| socket.set_nodelay(true)).map_err(|error| disconnected(&error))?;
    let clock = Clock::start(0);
    let mut client = Initiator {
        socket,
        load,
        next_id: clock.now_ns() as u64,
        clock,
        writer: Writer::default(),
        written: 0,
        number: 0,
        sent_at: VecDeque::new(),
        input: Vec::new(),
        buffer: vec![0; READ_BYTES],
        is_logged_on: false,
        result: LoadResult::default(),
    };
    client.log_on(latencies_ns)?;
    let start = Instant::now();
    let mut now = start;
    while now < start + load.duration {
        let has_space = client.writer.bytes().len() < READ_BYTES;
        let orders = (load.window - client.sent_at.len() as u64).min(if has_space { BATCH } else { 0 });
        (0..orders).for_each(|_| client.order(now));
        if !client.poll_socket(latencies_ns)? && orders < BATCH {
            wait_readable(client.socket.as_raw_fd(), PARK); // the acceptor may be waiting for this core
        }
        now = Instant::now();
    }
    let deadline = now + TIMEOUT;
    while !client.sent_at.is_empty() && now < deadline {
        if !client.poll_socket(latencies_ns)? {
            wait_readable(client.socket.as_raw_fd(), PARK);
        }
        now = Instant::now();
    }
    client.result.elapsed_ns = start.elapsed().as_nanos() as u64;
    client.result.latencies = client.result.commands.min(latencies_ns.len() as u64);
    client.log_out(latencies_ns);
    Ok(client.result)
}

impl Initiator<'_> {
    fn log_on(&mut self, latencies_ns: &mut [u32]) -> Result<(), Error> {
        self.send(LOGON, |body| {
            body.field(ENCRYPT_METHOD, b"0");
            body.field(HEART_BT_INT, b"30");
            body.field(RESET_SEQ_NUM, b"Y");
        });
        let deadline = Instant::now() + TIMEOUT;
        while !self.is_logged_on {
            self.poll_socket(latencies_ns)?;
            if Instant::now() > deadline {
                return Err(Error::new(Code::Disconnected, "the acceptor did not respond to the Logon"));
            }
            std::thread::yield_now();
        }
        Ok(())
    }

    /// Logs out. That confirms the reports; otherwise the gateway would resend them after the next load's logon.
    fn log_out(&mut self, latencies_ns: &mut [u32]) {
        self.send(LOGOUT, |_| {});
        let deadline = Instant::now() + TIMEOUT;
        while self.is_logged_on && Instant::now() < deadline && self.poll_socket(latencies_ns).is_ok() {
            wait_readable(self.socket.as_raw_fd(), PARK);
        }
    }

    fn order(&mut self, now: Instant) {
        let (id, symbol) = (self.next_id, self.load.symbol);
        self.next_id += 1;
        let time = write_time(self.clock.now_ns());
        self.send(NEW_ORDER, |body| {
            body.number(CL_ORD_ID, id);
            body.field(HANDL_INST, b"1");
            body.field(ORDER_QTY, b"1");
            body.field(ORD_TYPE, b"2");
            body.decimal(PRICE, Decimal { mantissa: 1, exponent: 0 });
            body.field(SIDE, b"1");
            body.field(SYMBOL, symbol);
            body.field(TIME_IN_FORCE, b"0");
            body.field(TRANSACT_TIME, &time);
        });
        self.sent_at.push_back(now);
    }

    fn send(&mut self, kind: &[u8], fill: impl FnOnce(&mut fix::wire::write::Body)) {
        self.number += 1;
        let (number, sending_ns) = (self.number, self.clock.now_ns());
        let header = Header { kind, number, sending_ns, original_ns: None, route: &[] };
        self.writer.message(&self.load.comp_ids, &header, fill);
    }

    /// Writes and reads without blocking. Returns true if anything was received.
    fn poll_socket(&mut self, latencies_ns: &mut [u32]) -> Result<bool, Error> {
        let unsent = &self.writer.bytes()[self.written..];
        if !unsent.is_empty() {
            self.written += transferred(self.socket.write(unsent))?;
            if self.written == self.writer.bytes().len() {
                self.writer.clear();
                self.written = 0;
            }
        }
        let read = self.socket.read(&mut self.buffer);
        if matches!(read, Ok(0)) {
            return Err(Error::new(Code::Disconnected, "the acceptor closed the connection; see its log"));
        }
        let length = transferred(read)?;
        self.input.extend_from_slice(&self.buffer[..length]);
        let (now, has_read) = (Instant::now(), length > 0);
        let (input, mut consumed) = (std::mem::take(&mut self.input), 0);
        while let ScanResult::Message(message) = find(&input[consumed..]) {
            consumed += message.len();
            self.process(message, now, latencies_ns);
        }
        self.input = input;
        self.input.drain(..consumed);
        Ok(has_read)
    }

    fn process(&mut self, message: &[u8], now: Instant, latencies_ns: &mut [u32]) {
        let contains = |pattern: &[u8]| message.windows(pattern.len()).any(|bytes| bytes == pattern);
        self.result.events += 1;
        if !self.is_logged_on {
            self.is_logged_on = contains(b"\x0135=A\x01");
        } else if contains(b"\x0135=1\x01") {
            let id = field(message, TEST_REQ_ID).unwrap_or_default();
            self.send(HEARTBEAT, |body| body.field(TEST_REQ_ID, id));
        } else if contains(ACCEPTED)
            && let Some(sent_at) = self.sent_at.pop_front()
        {
            let latency = now.duration_since(sent_at).as_nanos().min(u128::from(u32::MAX)) as u32;
            latencies_ns[self.result.commands as usize % latencies_ns.len()] = latency;
            self.result.commands += 1;
        } else if contains(b"\x0135=5\x01") {
            self.is_logged_on = false;
        }
    }
}

/// Returns the number of bytes transferred, which is 0 if the socket is not ready.
fn transferred(result: std::io::Result<usize>) -> Result<usize, Error> {
    match result {
        Err(error) if [ErrorKind::WouldBlock, ErrorKind::Interrupted].contains(&error.kind()) => Ok(0),
        other => other.map_err(|error| disconnected(&error)),
    }
}

fn disconnected(error: &std::io::Error) -> Error {
    Error::new(Code::Disconnected, format!("the connection to the acceptor was lost: {error}"))
}
