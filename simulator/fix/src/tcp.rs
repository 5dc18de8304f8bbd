//! A simulated TCP connection: it delays and fragments bytes, and loses those in flight when it is cut.

use simulator::environment::random::Random;
use std::collections::VecDeque;

const DELAY_NS: (i64, i64) = (1_000, 300_000);
const SEGMENT_BYTES_MAX: usize = 1_460;
/// One in this many segments is cut short, and one in this many reads stops after a segment.
const FRAGMENT_ONE_IN: u64 = 3;

/// How a stream has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// The sender has closed it, and all its bytes have arrived.
    Closed,
    /// It was cut.
    Reset,
}

/// One direction of a connection.
pub struct Flow {
    random: Random,
    /// The unread segments, each with its arrival time.
    segments: VecDeque<(i64, Vec<u8>)>,
    /// The receiver sees the end after the last segment, and not before this time.
    end: Option<(i64, End)>,
    unread_bytes: usize,
}

impl Flow {
    fn new(seed: u64) -> Self {
        Self { random: Random::new(seed), segments: VecDeque::new(), end: None, unread_bytes: 0 }
    }

    /// Sends bytes. They are lost if the flow has ended.
    pub fn send(&mut self, mut bytes: &[u8], now_ns: i64) {
        while !bytes.is_empty() && self.end.is_none() {
            let mut length = bytes.len().min(SEGMENT_BYTES_MAX);
            if self.random.one_in(FRAGMENT_ONE_IN) {
                length -= self.random.below(length as u64) as usize;
            }
            let arrival_ns = self.next_arrival_ns(now_ns);
            self.segments.push_back((arrival_ns, bytes[..length].to_vec()));
            self.unread_bytes += length;
            bytes = &bytes[length..];
        }
    }

    /// Ends the flow after the bytes in flight.
    pub fn close(&mut self, now_ns: i64) {
        let arrival_ns = self.next_arrival_ns(now_ns);
        self.end.get_or_insert((arrival_ns, End::Closed));
    }

    /// Drops the bytes in flight. The receiver notices after `delay_ns`.
    pub fn cut(&mut self, now_ns: i64, delay_ns: i64) {
        self.segments.retain(|(arrival_ns, _)| *arrival_ns <= now_ns);
        self.unread_bytes = self.segments.iter().map(|(_, bytes)| bytes.len()).sum();
        let noticed_ns = self.next_arrival_ns(now_ns + delay_ns);
        self.end = Some((self.end.map_or(noticed_ns, |(end_ns, _)| end_ns.min(noticed_ns)), End::Reset));
    }

    /// Appends some of the bytes that have arrived to `input`. Returns false if there were none.
    pub fn receive(&mut self, input: &mut Vec<u8>, now_ns: i64) -> Result<bool, End> {
        if self.due_ns() > now_ns {
            return Ok(false);
        }
        if let (true, Some((_, end))) = (self.segments.is_empty(), self.end) {
            return Err(end);
        }
        while let Some((_, bytes)) = self.segments.pop_front() {
            self.unread_bytes -= bytes.len();
            input.extend_from_slice(&bytes);
            if self.due_ns() > now_ns || self.random.one_in(FRAGMENT_ONE_IN) {
                break;
            }
        }
        Ok(true)
    }

    /// Returns the time from which the receiver can read bytes or the end.
    pub fn due_ns(&self) -> i64 {
        self.segments.front().map(|(arrival_ns, _)| *arrival_ns).or(self.end.map(|end| end.0)).unwrap_or(i64::MAX)
    }

    /// Returns true once a reset has reached the receiver.
    pub fn is_reset(&self, now_ns: i64) -> bool {
        self.end.is_some_and(|(end_ns, end)| end == End::Reset && end_ns <= now_ns)
    }

    /// Returns the number of bytes that were sent and not yet read.
    pub fn unread_bytes(&self) -> usize {
        self.unread_bytes
    }

    fn next_arrival_ns(&mut self, now_ns: i64) -> i64 {
        let arrival_ns = now_ns + self.random.between(DELAY_NS.0, DELAY_NS.1);
        self.segments.back().map_or(arrival_ns, |(last_ns, _)| arrival_ns.max(*last_ns))
    }
}

/// A connection between a FIX client and a gateway.
pub struct TcpConnection {
    /// Client to gateway.
    pub up: Flow,
    /// Gateway to client.
    pub down: Flow,
    /// True once the gateway has read the end of `up`.
    pub is_read_to_end: bool,
}

impl TcpConnection {
    /// Creates an established connection.
    pub fn new(seed: u64) -> Self {
        Self { up: Flow::new(seed), down: Flow::new(!seed), is_read_to_end: false }
    }

    /// Drops the bytes in flight. The connection stays half open until each side notices, after its delay.
    pub fn cut(&mut self, now_ns: i64, gateway_delay_ns: i64, client_delay_ns: i64) {
        self.up.cut(now_ns, gateway_delay_ns);
        self.down.cut(now_ns, client_delay_ns);
    }

    /// Ends the connection of a killed gateway. The kernel closes an idle one without a reset.
    pub fn abandon(&mut self, now_ns: i64) {
        if self.up.unread_bytes + self.down.unread_bytes == 0 {
            self.up.cut(now_ns, 0);
            self.down.close(now_ns);
        } else {
            self.cut(now_ns, 0, 0);
        }
    }

    /// Sends the client's bytes. An abandoned connection responds with a reset.
    pub fn send_up(&mut self, bytes: &[u8], now_ns: i64) {
        self.up.send(bytes, now_ns);
        if let (Some((_, End::Reset)), Some((_, End::Closed))) = (self.up.end, self.down.end) {
            self.down.cut(now_ns, 0);
        }
    }

    /// Returns the time at which the gateway has something to read.
    pub fn gateway_due_ns(&self) -> i64 {
        if self.is_read_to_end { i64::MAX } else { self.up.due_ns() }
    }
}
