//! The simulated node's response streams. Each takes a while to set up, as with a media driver.

use crate::actors::logon::{Nonce, authenticate, parse_channel};
use crate::actors::users::find_user;
use crate::environment::network::{ChannelId, MESSAGE_BYTES};
use crate::environment::random::Random;
use messages::durability::Durability;
use messages::logon_codec::LogonDecoder;
use sequencer::client::FrameOutput;
use sequencer::egress::Outboxes;
use sequencer::egress::envelope::Envelope;
use sequencer::egress::long_frame::{LongFrame, PendingEvent};
use sequencer::egress::outbox::Outbox;
use sequencer::ingress::intake::ConnectionId;
use sequencer::node::responses::Connect;
use sequencer::node::responses::{FlushState, ResponseStreams, greet, redirect};
use sequencer::session::users::{User, UserName};
use std::collections::BTreeMap;
use std::rc::Rc;

/// Range of the time to set up a response stream.
const SETUP_NS: (i64, i64) = (100_000, 1_500_000);

/// The response streams of a simulated node.
pub struct Outbound {
    streams: BTreeMap<ConnectionId, StreamState>,
    random: Random,
    /// The network's virtual time.
    now_ns: i64,
    /// Messages sent in this duty cycle, each with the node's and the network's id of its connection.
    pub sent: Vec<(ConnectionId, ChannelId, Vec<u8>)>,
    /// Connections removed in this duty cycle.
    pub removed: Vec<ConnectionId>,
    /// Connections whose response streams were closed in this duty cycle.
    pub cut_off: Vec<ChannelId>,
}

enum StreamState {
    Unconnected,
    Opening { until_ns: i64, channel_id: ChannelId, correlation_id: u64, leader: Option<u64>, is_short: bool },
    Open { channel_id: ChannelId, nonce: Nonce, outbox: Outbox },
}

/// Returns an outbox that batches frames into short messages.
pub fn outbox() -> Outbox {
    Outbox::new(MESSAGE_BYTES)
}

/// Takes all queued messages.
pub fn take(outbox: &mut Outbox) -> Vec<Vec<u8>> {
    let mut messages = Vec::new();
    loop {
        while let Some(message) = outbox.first() {
            messages.push(message.to_vec());
            outbox.sent();
        }
        if outbox.write_events() == 0 {
            return messages;
        }
    }
}

impl Outbound {
    /// Creates the state of a starting node, without streams.
    pub fn new(random: Random) -> Self {
        Self { streams: BTreeMap::new(), random, now_ns: 0, sent: Vec::new(), removed: Vec::new(), cut_off: Vec::new() }
    }

    /// Advances time, and opens the streams whose setup has finished.
    pub fn advance(&mut self, now_ns: i64) {
        self.now_ns = now_ns;
        for stream in self.streams.values_mut() {
            let StreamState::Opening { until_ns, channel_id, correlation_id, leader, is_short } = *stream else {
                continue;
            };
            if until_ns <= now_ns {
                let (mut outbox, mut nonce) = (outbox(), Nonce::default());
                outbox.allows_short_frames = is_short;
                nonce[..8].copy_from_slice(&self.random.next_u64().to_le_bytes());
                // Only the production client has a correlation id here; the others learn of the leader at their logon.
                if let Some(leader) = leader.filter(|_| correlation_id != 0) {
                    redirect(&mut outbox, correlation_id, leader);
                }
                greet(&mut outbox, correlation_id, true, &nonce);
                *stream = StreamState::Open { channel_id, nonce, outbox };
            }
        }
    }

    /// Returns the time at which the next stream opens.
    pub fn due_ns(&self) -> i64 {
        let due_ns = |stream: &_| if let StreamState::Opening { until_ns, .. } = stream { *until_ns } else { i64::MAX };
        self.streams.values().map(due_ns).fold(i64::MAX, i64::min)
    }

    fn outbox(&mut self, connection: ConnectionId) -> Option<&mut Outbox> {
        match self.streams.get_mut(&connection)? {
            StreamState::Open { outbox, .. } => Some(outbox),
            _ => None,
        }
    }
}

impl ResponseStreams for Outbound {
    fn add(&mut self, connection: ConnectionId, _: i64) {
        self.streams.insert(connection, StreamState::Unconnected);
    }

    fn connect(&mut self, connection: ConnectionId, request: &Connect) -> bool {
        let Some(channel_id) = parse_channel(request.channel) else { return false };
        let until_ns = self.now_ns + self.random.between(SETUP_NS.0, SETUP_NS.1);
        let (correlation_id, leader, is_short) = (request.correlation_id, request.redirect, request.reads_short_frames);
        self.streams
            .insert(connection, StreamState::Opening { until_ns, channel_id, correlation_id, leader, is_short });
        true
    }

    fn authenticate(&mut self, connection: ConnectionId, logon: &LogonDecoder, claim: &[u8]) -> Option<User> {
        match self.streams.get(&connection)? {
            StreamState::Open { nonce, .. } => authenticate(nonce, logon, claim),
            _ => None,
        }
    }

    fn user(&self, name: UserName) -> Option<User> {
        find_user(name)
    }

    fn flush(&mut self, _: &mut Vec<ConnectionId>) -> FlushState {
        for (connection, stream) in &mut self.streams {
            if let StreamState::Open { channel_id, outbox, .. } = stream {
                self.sent.extend(take(outbox).into_iter().map(|message| (*connection, *channel_id, message)));
            }
        }
        FlushState::Sent
    }

    fn cut(&mut self, connection: ConnectionId) {
        if let Some(StreamState::Opening { channel_id, .. } | StreamState::Open { channel_id, .. }) =
            self.streams.insert(connection, StreamState::Unconnected)
        {
            self.cut_off.push(channel_id);
        }
    }

    fn remove(&mut self, connection: ConnectionId) {
        self.streams.remove(&connection);
        self.removed.push(connection);
    }
}

impl Outboxes for Outbound {
    fn push(&mut self, id: ConnectionId, bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) -> bool {
        let Some(outbox) = self.outbox(id) else { return false };
        outbox.push(bytes_max, write);
        true
    }

    fn push_engine_event(
        &mut self,
        id: ConnectionId,
        envelope: &Envelope,
        durability: Durability,
        write: impl FnOnce(&mut [u8]) -> usize,
    ) -> bool {
        let Some(outbox) = self.outbox(id) else { return false };
        outbox.push_engine_event(envelope, durability, write);
        true
    }

    fn push_event(&mut self, id: ConnectionId, frame: &Rc<LongFrame>, event: PendingEvent) -> bool {
        let Some(outbox) = self.outbox(id) else { return false };
        outbox.push_event(frame, event);
        true
    }

    fn drop_events(&mut self, _: &Rc<LongFrame>) {
        unreachable!("every flush sends all queued output");
    }

    fn push_to_all(&mut self, bytes_max: usize, write: impl Fn(&mut [u8]) -> usize) {
        for stream in self.streams.values_mut() {
            if let StreamState::Open { outbox, .. } = stream {
                outbox.push(bytes_max, &write);
            }
        }
    }

    fn end_message(&mut self, id: ConnectionId) {
        if let Some(outbox) = self.outbox(id) {
            outbox.end_message();
        }
    }
}
