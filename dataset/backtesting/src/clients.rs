//! The program's links, and their connections. A link runs only when it has something to do.

use crate::network::DelayLine;
use client::config::Config;
use client::link::Link;
use client::transport::{Endpoint, Status};
use simulator::actors::recorder::replay::Replay;
use simulator::environment::network::ChannelId;
use simulator::environment::random::Random;
use simulator::environment::transport::{SimulatedLink, SimulatedTransport, Socket};
use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

struct Connection {
    client: usize,
    socket: Rc<RefCell<Socket>>,
    /// `None` for a connection to the node.
    replay: Option<Replay>,
}

#[derive(Default)]
pub struct Clients {
    pub links: Vec<SimulatedLink>,
    /// Messages to the node.
    pub up: DelayLine,
    down: DelayLine,
    latency_ns: i64,
    connections: BTreeMap<ChannelId, Connection>,
    last_channel: ChannelId,
    /// The time at which a link must run next, by client. An idle link has no entry.
    due_ns: BTreeMap<usize, i64>,
    /// The clients whose links the program has used since the last step.
    used: VecDeque<usize>,
}

impl Clients {
    pub fn new(latency_ns: i64) -> Self {
        Self { latency_ns, ..Self::default() }
    }

    pub fn add(&mut self, timeout_ns: i64, reconnect_ns: i64) -> usize {
        let members = vec!["the backtest's network".into()];
        let config = Config { members, recorders: 1, timeout_ns, reconnect_ns, ..Config::default() };
        self.links.push(Link::new(config, SimulatedTransport::new(Random::new(self.links.len() as u64))));
        self.links.len() - 1
    }

    pub fn link_mut(&mut self, client: usize) -> &mut SimulatedLink {
        if self.used.back() != Some(&client) {
            self.used.push_back(client);
        }
        &mut self.links[client]
    }

    /// Sends what the program has queued, and schedules the links on which it has begun a logon.
    pub fn flush_used(&mut self, now_ns: i64) {
        while let Some(client) = self.used.pop_front() {
            self.links[client].flush();
            self.send(client, now_ns);
            if is_busy(&self.links[client]) {
                self.due_ns.entry(client).or_insert(now_ns);
            }
        }
    }

    fn wake(&mut self, client: usize, now_ns: i64) {
        self.due_ns.insert(client, now_ns);
    }

    pub fn due_ns(&self) -> i64 {
        self.due_ns.values().copied().fold(self.up.due_ns().min(self.down.due_ns()), i64::min)
    }

    /// Takes a client's new connections, and puts all flushed messages and all disconnects in transit.
    pub fn send(&mut self, client: usize, now_ns: i64) {
        while let Some(socket) = self.links[client].transport.opened.pop() {
            self.last_channel += 1;
            socket.borrow_mut().channel = self.last_channel.to_string();
            socket.borrow_mut().status = Status::Sending;
            let replay = matches!(socket.borrow().endpoint, Endpoint::Recorder(_)).then(Replay::default);
            self.connections.insert(self.last_channel, Connection { client, socket, replay });
            self.wake(client, now_ns);
        }
        self.connections.retain(|channel, connection| {
            let is_open = Rc::strong_count(&connection.socket) > 1;
            if connection.replay.is_none() {
                let socket = &mut *connection.socket.borrow_mut();
                let due_ns = now_ns + delay_ns(socket, self.latency_ns);
                while let Some(message) = socket.outbound.pop_front() {
                    self.up.send(due_ns, *channel, Some(message));
                }
                if !is_open {
                    self.up.send(due_ns, *channel, None);
                }
            }
            is_open
        });
    }

    /// Puts a message of the node in transit.
    pub fn respond(&mut self, channel: ChannelId, message: Vec<u8>, now_ns: i64) {
        if let Some(connection) = self.connections.get(&channel) {
            self.down.send(now_ns + delay_ns(&connection.socket.borrow(), self.latency_ns), channel, Some(message));
        }
    }

    /// Delivers the messages that have arrived, and runs the links that are due. `serve` is the recorder.
    pub fn run(&mut self, now_ns: i64, clock_ns: i64, mut serve: impl FnMut(&mut Replay, &mut Socket)) {
        while let Some(transit) = self.down.receive(now_ns) {
            if let Some(connection) = self.connections.get(&transit.channel) {
                let socket = &mut *connection.socket.borrow_mut();
                socket.status = Status::Connected;
                socket.inbound.extend(transit.message);
                self.due_ns.insert(connection.client, now_ns);
            }
        }
        while let Some((&client, _)) = self.due_ns.iter().find(|(_, due_ns)| **due_ns <= now_ns) {
            for connection in self.connections.values_mut().filter(|connection| connection.client == client) {
                connection.replay.iter_mut().for_each(|replay| serve(replay, &mut connection.socket.borrow_mut()));
            }
            let unread = self.unread(client);
            match run_link(&mut self.links[client], clock_ns) {
                _ if (1..unread).contains(&self.unread(client)) => {} // a poll reads only a few messages
                Some(interval_ns) => self.wake(client, now_ns + interval_ns),
                None => _ = self.due_ns.remove(&client),
            }
            self.send(client, now_ns);
        }
    }

    fn unread(&self, client: usize) -> usize {
        let own = self.connections.values().filter(|connection| connection.client == client);
        own.map(|connection| connection.socket.borrow().inbound.len()).sum()
    }
}

/// Returns the time that a message takes. Opening a connection takes none, so a logon is one round trip.
fn delay_ns(socket: &Socket, latency_ns: i64) -> i64 {
    if socket.status == Status::Connected { latency_ns } else { 0 }
}

/// Returns true if a link needs its periodic work. No message is ever lost, so only a logon or a catch-up does.
fn is_busy(link: &SimulatedLink) -> bool {
    let mut sessions = link.slots().map(|slot| link.session(slot));
    link.is_open() && (!link.is_connected() || sessions.any(|it| it.is_logging_on() || it.is_catching_up()))
}

/// Lets a link read and write. Returns the time after which it must run again, if no message wakes it.
fn run_link(link: &mut SimulatedLink, clock_ns: i64) -> Option<i64> {
    for slot in Vec::from_iter(link.slots()) {
        link.receive(slot, usize::MAX, clock_ns);
    }
    link.notices.clear();
    is_busy(link).then(|| link.do_work(clock_ns))
}
