//! The simulated network: connections that delay messages, keep their order, and may break.

use crate::timing::due_or_retry_ns;
use sequencer::node::ingress::{Ingress, PollAction};
use std::collections::{BTreeMap, VecDeque};

/// Message size limit; small, so that clients see many messages.
pub const MESSAGE_BYTES: usize = 512;
/// The network's id of a connection. The node assigns its own ids, and reuses them.
pub type ChannelId = u32;

/// Messages that a node reads from one connection per duty cycle.
const MESSAGES_PER_POLL: usize = 8;

/// Returns an upper bound of the bytes that a node reads from one connection per duty cycle. A message exceeds
/// [`MESSAGE_BYTES`] by at most one frame.
pub fn poll_bytes_max(longest_frame_bytes: usize) -> usize {
    MESSAGES_PER_POLL * (MESSAGE_BYTES + longest_frame_bytes.max(MESSAGE_BYTES))
}

/// Messages in transit in one direction.
#[derive(Debug, Default)]
pub struct Pipe {
    messages: VecDeque<(i64, Vec<u8>)>,
}

impl Pipe {
    /// Sends a message. It arrives at `due_ns`, but not before earlier messages.
    pub fn send(&mut self, due_ns: i64, message: Vec<u8>) {
        let last_ns = self.messages.back().map_or(due_ns, |last| last.0);
        self.messages.push_back((due_ns.max(last_ns), message));
    }

    /// Takes the next message, if it has arrived.
    pub fn receive(&mut self, now_ns: i64) -> Option<Vec<u8>> {
        self.first(now_ns)?;
        self.messages.pop_front().map(|(_, message)| message)
    }

    /// Returns the next message without taking it, if it has arrived.
    pub fn first(&self, now_ns: i64) -> Option<&[u8]> {
        self.messages.front().filter(|(due_ns, _)| *due_ns <= now_ns).map(|(_, message)| message.as_slice())
    }

    /// Returns the time at which the next message arrives.
    pub fn due_ns(&self) -> Option<i64> {
        self.messages.front().map(|(due_ns, _)| *due_ns)
    }

    /// Returns true if no message is in transit.
    pub fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    /// Iterates over the messages in transit, oldest first.
    pub fn in_transit(&mut self) -> impl Iterator<Item = &mut Vec<u8>> {
        self.messages.iter_mut().map(|(_, message)| message)
    }
}

/// A connection between one client and a node.
#[derive(Debug, Default)]
pub struct Channel {
    /// Index of the node.
    node: usize,
    /// Client to node.
    pub up: Pipe,
    /// Node to client.
    pub down: Pipe,
    /// Messages of `up` that a node has read. The stream keeps them for as long as its client lives.
    read: Vec<Vec<u8>>,
    /// Set once the client has closed: the time at which the node notices, after reading what is in transit.
    pub closed_ns: Option<i64>,
    /// True once the node has closed its response stream. It still reads the client's.
    pub is_cut_off: bool,
}

impl Channel {
    /// Returns true if the client has read a closed response stream to its end.
    pub fn has_ended(&self) -> bool {
        self.is_cut_off && self.down.is_empty()
    }

    /// Rewinds the stream, so that the next reader starts with its first message.
    pub fn rewind(&mut self) {
        for message in self.read.drain(..).rev() {
            self.up.messages.push_front((0, message));
        }
    }
}

/// The connections between clients and nodes.
#[derive(Default)]
pub struct Network {
    channels: BTreeMap<ChannelId, Channel>,
    last: ChannelId,
    /// The time until which a node receives nothing from clients, by its index.
    pub unreachable_until_ns: BTreeMap<usize, i64>,
}

impl Network {
    /// Opens a connection to the node with this index. Ids only increase.
    pub fn connect(&mut self, node: usize) -> ChannelId {
        self.last += 1;
        self.channels.insert(self.last, Channel { node, ..Channel::default() });
        self.last
    }

    /// Returns the id of the newest connection.
    pub fn last_id(&self) -> ChannelId {
        self.last
    }

    /// Returns a connection, unless it is gone.
    pub fn get_mut(&mut self, id: ChannelId) -> Option<&mut Channel> {
        self.channels.get_mut(&id)
    }

    /// Returns the time at which a node that last ran at `ran_ns` has a message to read, or loses a connection.
    pub fn due_ns(&self, node: usize, ran_ns: i64) -> i64 {
        let own = self.channels.values().filter(|channel| channel.node == node);
        own.filter_map(|channel| channel.up.due_ns().or(channel.closed_ns))
            .fold(i64::MAX, |first_ns, due_ns| first_ns.min(due_or_retry_ns(due_ns, ran_ns)))
    }

    /// Returns the time at which a client that reads from `from_ns` on has a message, or 0 if its connection has ended.
    pub fn client_due_ns(&self, id: ChannelId, from_ns: i64) -> i64 {
        let channel = self.channels.get(&id).filter(|channel| !channel.has_ended());
        channel.map_or(0, |channel| channel.down.due_ns().unwrap_or(i64::MAX).max(from_ns))
    }

    /// Returns the ids of all connections.
    pub fn ids(&self) -> Vec<ChannelId> {
        self.channels.keys().copied().collect()
    }

    /// Returns the number of connections.
    pub fn count(&self) -> usize {
        self.channels.len()
    }

    /// Iterates over all connections.
    pub fn channels(&mut self) -> impl Iterator<Item = &mut Channel> {
        self.channels.values_mut()
    }

    /// Breaks a connection and drops its messages. Returns false if it was already gone.
    pub fn cut(&mut self, id: ChannelId) -> bool {
        self.channels.remove(&id).is_some()
    }

    /// Removes closed connections once the node has read their last message.
    pub fn remove_closed(&mut self, now_ns: i64) {
        self.channels.retain(|_, channel| {
            channel.closed_ns.is_none_or(|closed_ns| closed_ns > now_ns) || !channel.up.is_empty()
        });
    }

    /// Breaks all connections to a node, as when it dies.
    pub fn cut_all(&mut self, node: usize) {
        self.channels.retain(|_, channel| channel.node != node);
    }
}

/// The network as the node's [`Ingress`] for one duty cycle.
pub struct NetworkIngress<'a> {
    network: &'a mut Network,
    node: usize,
    ids: Vec<ChannelId>,
    now_ns: i64,
    budget_bytes: usize,
}

impl<'a> NetworkIngress<'a> {
    /// Creates the ingress of a node for a duty cycle at `now_ns`. Messages after the first `budget_bytes` are delayed.
    pub fn new(network: &'a mut Network, node: usize, now_ns: i64, budget_bytes: usize) -> Self {
        let is_reachable = network.unreachable_until_ns.get(&node).is_none_or(|until_ns| now_ns >= *until_ns);
        Self { network, node, ids: Vec::new(), now_ns, budget_bytes: if is_reachable { budget_bytes } else { 0 } }
    }
}

impl Ingress for NetworkIngress<'_> {
    fn refresh(&mut self) -> usize {
        let own = self.network.channels.iter().filter(|(_, channel)| channel.node == self.node);
        self.ids = own.map(|(id, _)| *id).collect();
        self.ids.len()
    }

    fn stream_id(&self, index: usize) -> i64 {
        i64::from(self.ids[index])
    }

    fn receive(&mut self, index: usize, on_message: &mut dyn FnMut(&[u8]) -> PollAction) -> Result<usize, String> {
        let Some(channel) = self.network.get_mut(self.ids[index]) else { return Ok(0) };
        for count in 0..MESSAGES_PER_POLL {
            let Some(message) = channel.up.first(self.now_ns).filter(|_| self.budget_bytes > 0) else {
                return Ok(count);
            };
            self.budget_bytes = self.budget_bytes.saturating_sub(message.len());
            let action = on_message(message);
            if action == PollAction::Abort {
                return Ok(count);
            }
            channel.read.extend(channel.up.receive(self.now_ns));
            if action == PollAction::Break {
                return Ok(count + 1);
            }
        }
        Ok(MESSAGES_PER_POLL)
    }
}
