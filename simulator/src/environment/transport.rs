//! An in-memory [`Transport`] made of queues. The client's [`Wire`](super::wire::Wire) connects them to the network.

use crate::actors::outbound::{outbox, take};
use crate::context::START_NS;
use crate::environment::random::Random;
use crate::timing::CLOCK_RATE;
use client::link::Link;
use client::transport::{Connection, Endpoint, Status, Traffic, Transport};
use sequencer::client::FrameOutput;
use sequencer::egress::outbox::Outbox;
use sequencer::log::frame::CommandFields;
use sequencer::node::responses::FlushState;
use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

/// The production client over the simulated transport.
pub type SimulatedLink = Link<SimulatedTransport>;

/// Messages that one poll delivers.
const MESSAGES_PER_POLL: usize = 8;

/// Returns the time on a client's clock under fast timing.
pub fn clock_ns(virtual_ns: i64) -> i64 {
    (virtual_ns - START_NS) * CLOCK_RATE
}

/// The state that a connection shares with the wire.
pub struct Socket {
    /// The server.
    pub endpoint: Endpoint,
    /// The connection's status, which the wire sets.
    pub status: Status,
    /// Messages that the client has flushed.
    pub outbound: VecDeque<Vec<u8>>,
    /// Messages that the client has not polled.
    pub inbound: VecDeque<Vec<u8>>,
    /// True once a NAT has lost its mapping, so that nothing arrives.
    pub is_unmapped: bool,
    /// Traffic counters, which the wire updates.
    pub traffic: Traffic,
    /// The name under which the server finds the connection.
    pub channel: String,
}

/// A client's end of a connection.
pub struct SimulatedConnection {
    socket: Rc<RefCell<Socket>>,
    outbox: Outbox,
    /// A copy of the socket's channel, because a reference into its `RefCell` cannot be returned.
    channel: String,
}

/// Opens connections on a wire.
pub struct SimulatedTransport {
    random: Random,
    /// The sockets that the wire has not taken yet.
    pub opened: Vec<Rc<RefCell<Socket>>>,
}

impl SimulatedTransport {
    /// Creates a transport without connections.
    pub fn new(random: Random) -> Self {
        Self { random, opened: Vec::new() }
    }
}

impl Transport for SimulatedTransport {
    type Connection = SimulatedConnection;

    fn open(&mut self, endpoint: Endpoint) -> SimulatedConnection {
        let (outbound, inbound, is_unmapped, traffic, channel) = Default::default();
        let socket = Socket { endpoint, status: Status::Unconnected, outbound, inbound, is_unmapped, traffic, channel };
        let socket = Rc::new(RefCell::new(socket));
        self.opened.push(Rc::clone(&socket));
        SimulatedConnection { socket, outbox: outbox(), channel: String::new() }
    }

    fn random(&mut self) -> u64 {
        self.random.next_u64()
    }

    fn do_work(&mut self, _: i64) {}
}

impl FrameOutput for SimulatedConnection {
    fn push(&mut self, bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) {
        self.outbox.push(bytes_max, write);
    }

    fn push_command(&mut self, fields: &CommandFields, body: &[u8]) {
        self.outbox.push_command(fields, body);
    }
}

impl Connection for SimulatedConnection {
    fn status(&mut self) -> Status {
        let socket = self.socket.borrow();
        self.channel.clone_from(&socket.channel);
        socket.status.clone()
    }

    fn response_stream(&self) -> (&str, i32) {
        (&self.channel, 1)
    }

    fn allow_short_frames(&mut self, is_allowed: bool) {
        self.outbox.allows_short_frames = is_allowed;
    }

    fn push_message(&mut self, message: &[u8]) {
        self.outbox.push_message(message);
    }

    fn flush(&mut self) -> FlushState {
        let mut socket = self.socket.borrow_mut();
        socket.outbound.extend(take(&mut self.outbox));
        match socket.status {
            Status::Failed(_) if !socket.outbound.is_empty() => FlushState::Lost,
            _ => FlushState::Sent,
        }
    }

    fn queued_bytes(&self) -> usize {
        self.outbox.queued_bytes()
    }

    fn poll(&mut self, mut on_message: impl FnMut(&[u8]) -> bool) -> usize {
        let inbound = &mut self.socket.borrow_mut().inbound;
        let count = inbound.iter().take(MESSAGES_PER_POLL).take_while(|message| on_message(message)).count();
        inbound.drain(..count);
        count
    }

    fn traffic(&self) -> Traffic {
        self.socket.borrow().traffic
    }
}
