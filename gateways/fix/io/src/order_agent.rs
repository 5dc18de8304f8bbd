//! The event loop for order entry: clients' sockets, the link to the venue, and the conductor's messages.

use crate::conductor::{ClientId, ConductorProxy, ConductorRequest, IDLE_TICK_NS, OrderMessage, STOP_NS, TICK_NS};
use crate::lookups::InstrumentLookups;
use crate::message_log::MessageLog;
use crate::order_connection::{OrderConnection, SharedState};
use crate::renumbering::RenumberingTask;
use crate::timing::{PublishedLatencies, StageLatencies};
use crate::venue::VenueLink;
use client::config::Config;
use client::link::Slot;
use client_io::transport::Channels;
use fix::session::dictionary::Dictionary;
use fix::trading::instruments::Instruments;
use gateways_io::acceptor::{AcceptedConnection, Acceptor};
use gateways_io::connection::READ_BYTES;
use sequencer::replica::generation::FIRST_GENERATION;
use sequencer_io::clock::Clock;
use sequencer_io::error::{Code, Error};
use std::collections::{HashMap, VecDeque};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::Receiver;

/// Interval between the steps of an operator's renumbering.
const RENUMBERING_STEP_NS: i64 = 5_000_000;

/// The settings of the order entry loop.
pub struct OrderSettings {
    /// The settings of the link to the venue.
    pub link: Config,
    /// The venue's channels.
    pub channels: Channels,
    /// The port for market data, or 0 if there is none.
    pub market_port: u16,
    /// True if the message log is enabled.
    pub logs_messages: bool,
}

/// The order entry event loop.
pub struct OrderAgent {
    acceptor: Acceptor,
    ready: Vec<ClientId>,
    accepted: Vec<AcceptedConnection>,
    connections: HashMap<ClientId, OrderConnection>,
    /// Clients by their session's slot in the link.
    by_slot: HashMap<Slot, ClientId>,
    ready_queue: VecDeque<ClientId>,
    renumberings: Vec<RenumberingTask>,
    shared: SharedState,
    inbox: Receiver<OrderMessage>,
    last_tick_ns: i64,
    /// The shutdown deadline; `None` until a stop is requested.
    stop_deadline_ns: Option<i64>,
    latencies: Arc<PublishedLatencies>,
}

impl OrderAgent {
    /// Creates a loop for the clients of `acceptor`, and begins to connect to the venue.
    pub fn new(
        acceptor: Acceptor,
        settings: OrderSettings,
        dictionaries: Vec<Rc<Dictionary>>,
        requests: ConductorProxy,
        inbox: Receiver<OrderMessage>,
        latencies: Arc<PublishedLatencies>,
    ) -> Self {
        let (OrderSettings { link, channels, market_port, logs_messages }, clock) = (settings, Clock::start(0));
        let shared = SharedState {
            instruments: Instruments::default(),
            lookups: InstrumentLookups::default(),
            requests,
            venue: VenueLink::open(link, &channels, clock.now_ns()),
            saved_states: HashMap::new(),
            generation: FIRST_GENERATION,
            buffer: vec![0; READ_BYTES],
            log: MessageLog::new(logs_messages),
            dictionaries,
            market_port,
            clock,
            stages: StageLatencies::default(),
        };
        Self {
            acceptor,
            ready: Vec::new(),
            accepted: Vec::new(),
            connections: HashMap::new(),
            by_slot: HashMap::new(),
            ready_queue: VecDeque::new(),
            renumberings: Vec::new(),
            shared,
            inbox,
            last_tick_ns: 0,
            stop_deadline_ns: None,
            latencies,
        }
    }

    /// Runs until stopped.
    pub fn run(&mut self) -> Result<(), Error> {
        let descriptor = self.shared.venue.link.transport.fd();
        self.acceptor.watch(descriptor.map_err(|error| Error::new(Code::InvalidArgument, error.to_string()))?)?;
        let mut timeout_ns = 0;
        loop {
            self.ready.clear();
            self.acceptor.poll(timeout_ns, &mut self.ready, &mut self.accepted)?;
            let now_ns = self.shared.clock.now_ns();
            self.schedule_sockets(now_ns);
            self.poll_venue(now_ns);
            while let Ok(message) = self.inbox.try_recv() {
                self.on_message(message, now_ns);
            }
            self.serve(now_ns);
            self.renumberings.retain_mut(|task| !task.poll(&mut self.shared, now_ns));
            if self.stop_deadline_ns.is_some_and(|deadline_ns| self.connections.is_empty() || now_ns >= deadline_ns) {
                self.close_all();
                return Ok(());
            }
            if self.shared.log.is_full() || self.connections.is_empty() {
                self.write_log();
            }
            if now_ns - self.last_tick_ns >= TICK_NS {
                self.last_tick_ns = now_ns;
                self.shared.clock.follow_wall();
                self.write_log();
                self.tick(now_ns);
                self.latencies.publish(&self.shared.stages);
            }
            timeout_ns = self.prepare_to_wait();
        }
    }

    /// Asks the venue for a wake-up unless there is work, and returns how long the loop may wait.
    fn prepare_to_wait(&mut self) -> i64 {
        if !self.ready_queue.is_empty() {
            return 0;
        }
        let now_ns = self.shared.clock.now_ns();
        self.shared.venue.announce_wait(now_ns);
        if self.poll_venue(now_ns) || !self.ready_queue.is_empty() {
            return 0;
        }
        let tick_ns = if self.connections.is_empty() { IDLE_TICK_NS } else { TICK_NS };
        let timeout_ns = self.shared.venue.wait_limit_ns(now_ns).min(self.last_tick_ns + tick_ns - now_ns);
        if self.renumberings.is_empty() { timeout_ns } else { timeout_ns.min(RENUMBERING_STEP_NS) }
    }

    fn schedule_sockets(&mut self, now_ns: i64) {
        for index in 0..self.ready.len() {
            let id = self.ready[index];
            if let Some(connection) = self.connections.get_mut(&id) {
                connection.transport.on_ready();
                self.schedule(id);
            }
        }
        while let Some(peer) = self.accepted.pop() {
            let (id, mut connection) = (peer.id, OrderConnection::new(peer, now_ns));
            if self.stop_deadline_ns.is_some() {
                connection.stop(&self.shared, now_ns);
            }
            self.connections.insert(id, connection);
            self.schedule(id);
        }
    }

    fn poll_venue(&mut self, now_ns: i64) -> bool {
        let is_ready = self.shared.venue.poll(&self.shared.requests, now_ns);
        while let Some(slot) = self.shared.venue.link.take_ready() {
            if let Some(id) = self.by_slot.get(&slot).copied() {
                self.schedule(id);
            }
        }
        is_ready
    }

    fn on_message(&mut self, message: OrderMessage, now_ns: i64) {
        match message {
            OrderMessage::Serve(connection) => {
                self.shared.venue.release(connection);
                for (id, connection) in &mut self.connections {
                    schedule(&mut self.ready_queue, *id, connection);
                }
            }
            OrderMessage::Channels(channels, config) => self.shared.venue.set_channels(&channels, config),
            OrderMessage::LogOn { client, admission, claim } => {
                if let Some(connection) = self.connections.get_mut(&client)
                    && let Some(slot) = connection.log_on(&mut self.shared, &admission, *claim, now_ns)
                {
                    self.by_slot.insert(slot, client);
                }
            }
            OrderMessage::LogOut { client, reason } => {
                if let Some(connection) = self.connections.get_mut(&client) {
                    match connection.client() {
                        Some(client) => client.log_out(&reason, &self.shared.instruments, now_ns),
                        None => connection.close_with(reason), // its logon still waits for the venue
                    }
                }
                self.schedule(client);
            }
            OrderMessage::Refuse { client, reason } => {
                if let Some(connection) = self.connections.get_mut(&client) {
                    connection.close_with(reason);
                    self.schedule(client);
                }
            }
            OrderMessage::Recorded { client, session, result } => {
                if let Some(connection) = self.connections.get_mut(&client) {
                    connection.deliver(session, result, &self.shared, now_ns);
                    self.schedule(client);
                }
            }
            OrderMessage::Sources(client, list) => {
                if let Some(copier) =
                    self.connections.get_mut(&client).and_then(|connection| connection.client()?.copier())
                {
                    copier.on_sources(list);
                    self.schedule(client);
                }
            }
            OrderMessage::Renumber(claim, numbers) => {
                self.renumberings.push(RenumberingTask::new(*claim, numbers, &mut self.shared, now_ns));
            }
            OrderMessage::Dictionary(dictionary) => self.shared.dictionaries.push(dictionary.into()),
            OrderMessage::Retired(ids) => ids.into_iter().for_each(|id| _ = self.shared.instruments.retire(id)),
            OrderMessage::Instruments(instruments) => {
                for (instrument, phase) in instruments {
                    self.shared.instruments.define(instrument);
                    self.shared.instruments.set_phase(instrument.id, phase);
                }
                self.finish_lookup();
            }
            OrderMessage::Stop => {
                self.stop_deadline_ns = Some(now_ns + STOP_NS);
                for (id, connection) in &mut self.connections {
                    connection.stop(&self.shared, now_ns);
                    schedule(&mut self.ready_queue, *id, connection);
                }
            }
        }
    }

    /// Resumes the clients that have waited for the instruments.
    fn finish_lookup(&mut self) {
        let (served, needs_another_lookup) = self.shared.lookups.finish();
        if needs_another_lookup {
            self.shared.send(ConductorRequest::Instruments);
        }
        for id in served {
            if let Some(client) = self.connections.get_mut(&id).and_then(OrderConnection::client) {
                client.on_instruments();
            }
            self.schedule(id);
        }
    }

    /// Gives each queued client one turn.
    fn serve(&mut self, now_ns: i64) {
        let count = self.ready_queue.len();
        for _ in 0..count {
            let Some(id) = self.ready_queue.pop_front() else { break };
            let Some(connection) = self.connections.get_mut(&id) else { continue };
            connection.is_scheduled = false;
            if connection.serve(&mut self.shared, now_ns) {
                self.schedule(id);
            } else if connection.close_reason().is_some() {
                self.remove_client(id);
            }
        }
        if count > 0 {
            self.shared.venue.link.flush();
        }
    }

    fn tick(&mut self, now_ns: i64) {
        for (id, connection) in &mut self.connections {
            connection.tick(&mut self.shared, now_ns);
            schedule(&mut self.ready_queue, *id, connection);
        }
    }

    fn write_log(&mut self) {
        let lines = self.shared.log.take();
        if !lines.is_empty() {
            self.shared.send(ConductorRequest::LogLines(lines));
        }
    }

    fn schedule(&mut self, id: ClientId) {
        if let Some(connection) = self.connections.get_mut(&id) {
            schedule(&mut self.ready_queue, id, connection);
        }
    }

    fn remove_client(&mut self, id: ClientId) {
        let Some(mut connection) = self.connections.remove(&id) else { return };
        self.acceptor.deregister(&mut connection.transport);
        if let Some(slot) = connection.slot() {
            self.by_slot.remove(&slot);
        }
        connection.close(&mut self.shared);
    }

    fn close_all(&mut self) {
        let ids: Vec<_> = self.connections.keys().copied().collect();
        ids.into_iter().for_each(|id| self.remove_client(id));
        self.write_log();
        self.shared.venue.link.close();
    }
}

/// Queues a client for service, unless it is already queued.
fn schedule(ready_queue: &mut VecDeque<ClientId>, id: ClientId, connection: &mut OrderConnection) {
    if !std::mem::replace(&mut connection.is_scheduled, true) {
        ready_queue.push_back(id);
    }
}
