//! A transport of queues in memory. Its owner plays the publishers and the network, as the simulator does.

use super::books::Batch;
use super::transport::{Lookup, LookupStatus, Requests, Status, Stream, Subscription, Transport};
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::rc::{Rc, Weak};

/// Opens queues to the publishers' [`Port`]s.
#[derive(Debug)]
pub struct QueueTransport {
    /// The value of [`Transport::driver`].
    pub driver: Option<u64>,
    /// The value of [`Transport::overruns`].
    pub overruns: u64,
    ports: BTreeMap<String, Rc<Port>>,
    last_id: u64,
}

/// The publisher's side of one channel. A message without a subscriber is lost.
#[derive(Debug, Default)]
pub struct Port {
    /// True while the publisher is unreachable.
    pub is_down: Cell<bool>,
    subscribers: RefCell<BTreeMap<i32, Weak<Queue>>>,
    requests: RefCell<Vec<Vec<u8>>>,
}

#[derive(Debug, Default)]
struct Queue {
    /// Each with its session.
    messages: RefCell<VecDeque<(i32, Vec<u8>)>>,
    is_evicted: Cell<bool>,
}

/// The reader's side of one stream.
#[derive(Debug)]
pub struct QueueStream {
    port: Rc<Port>,
    queue: Rc<Queue>,
}

/// The stream id of responses.
const RESPONSES: i32 = 1_000;

impl Default for QueueTransport {
    fn default() -> Self {
        Self { driver: Some(1), overruns: 0, ports: BTreeMap::new(), last_id: 0 }
    }
}

impl QueueTransport {
    /// Returns the publisher's side of a channel.
    pub fn port(&mut self, channel: &str) -> Rc<Port> {
        Rc::clone(self.ports.entry(channel.into()).or_default())
    }
}

impl Port {
    /// Returns true if the reader is subscribed to a stream.
    pub fn has_subscriber(&self, stream: Stream) -> bool {
        self.queue(stream as i32).is_some()
    }

    /// Sends a message. A publisher's session changes when it restarts.
    pub fn send(&self, stream: Stream, session_id: i32, message: &[u8]) {
        self.queue(stream as i32).inspect(|queue| queue.messages.borrow_mut().push_back((session_id, message.into())));
    }

    /// Takes the requests so far.
    pub fn take_requests(&self) -> Vec<Vec<u8>> {
        self.requests.take()
    }

    /// Sends a response.
    pub fn respond(&self, message: &[u8]) {
        self.queue(RESPONSES).inspect(|queue| queue.messages.borrow_mut().push_back((0, message.into())));
    }

    /// Evicts the subscriptions to the feed, which lose their unread messages.
    pub fn evict(&self) {
        let streams = [Stream::Messages, Stream::Snapshots, Stream::History];
        streams.into_iter().filter_map(|stream| self.queue(stream as i32)).for_each(|queue| queue.is_evicted.set(true));
    }

    fn queue(&self, stream_id: i32) -> Option<Rc<Queue>> {
        self.subscribers.borrow().get(&stream_id)?.upgrade().filter(|queue| !queue.is_evicted.get())
    }
}

impl QueueStream {
    fn new(port: &Rc<Port>, stream_id: i32) -> Self {
        let queue = Rc::default();
        port.subscribers.borrow_mut().insert(stream_id, Rc::downgrade(&queue));
        Self { port: Rc::clone(port), queue }
    }
}

impl Transport for QueueTransport {
    type Lookup = Rc<Port>;
    type Subscription = QueueStream;
    type Requests = QueueStream;

    fn driver(&self) -> Option<u64> {
        self.driver
    }

    fn look_up(&mut self, channel: &str) -> Rc<Port> {
        self.port(channel)
    }

    fn subscribe(&mut self, feed: &Rc<Port>, stream: Stream) -> QueueStream {
        QueueStream::new(feed, stream as i32)
    }

    fn open_requests(&mut self, requests: &Rc<Port>, _: Option<&str>) -> QueueStream {
        QueueStream::new(requests, RESPONSES)
    }

    fn overruns(&self) -> u64 {
        self.overruns
    }

    /// A port has one reader, so the numbers need only differ from each other.
    fn random(&mut self) -> u64 {
        self.last_id += 2;
        self.last_id
    }
}

impl Lookup for Rc<Port> {
    fn status(&mut self) -> LookupStatus {
        LookupStatus::Done
    }

    fn confirm(&mut self) {}

    fn has_changed(&mut self) -> bool {
        false
    }
}

impl Subscription for QueueStream {
    fn status(&mut self) -> Status {
        match (self.queue.is_evicted.get(), self.port.is_down.get()) {
            (true, _) => Status::Evicted,
            (_, true) => Status::Unconnected,
            _ => Status::Connected,
        }
    }

    fn poll(&mut self, batch: &mut Batch) -> bool {
        let (is_open, mut messages) = (!self.queue.is_evicted.get(), self.queue.messages.borrow_mut());
        while is_open
            && !batch.is_full()
            && let Some((session_id, message)) = messages.pop_front()
        {
            batch.push(session_id, &message);
        }
        is_open
    }
}

impl Requests for QueueStream {
    fn offer(&mut self, encode: impl FnOnce(&str, i32) -> Vec<u8>) -> bool {
        let is_connected = self.status() == Status::Connected;
        if is_connected {
            self.port.requests.borrow_mut().push(encode("", RESPONSES));
        }
        is_connected
    }
}
