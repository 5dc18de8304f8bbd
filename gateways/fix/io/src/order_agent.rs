//! The event loop for order entry: clients' sockets, the link to the venue, and the conductor's messages.

use crate::conductor::{ClientId, ConductorRequest, OrderMessage, STOP_NS};
use crate::idle::SocketIdleStrategy;
use crate::lookups::Lookups;
use crate::message_log::MessageLog;
use crate::order_connection::{OrderConnection, SharedState};
use crate::timing::{PublishedLatencies, StageLatencies};
use engine::rows::EventRow;
use fix::session::dictionary::Dictionary;
use fix::trading::instruments::Instruments;
use gateways_io::acceptor::{AcceptedConnection, Acceptor};
use gateways_io::connection::READ_BYTES;
use sequencer_io::client::link::{Link, Streams};
use sequencer_io::clock::Clock;
use sequencer_io::error::Error;
use std::cell::RefCell;
use std::collections::{HashMap, VecDeque};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender};

/// Rows per poll: enough for a whole message from the node.
const ROWS: usize = 4_096;
const READY_PER_POLL: usize = 1_024;
/// Interval of the clients' timers.
const TICK_NS: i64 = 50_000_000;
/// Duty cycles between two checks of the link.
const CHECK_INTERVAL_CYCLES: u32 = 64;

/// The order entry event loop.
pub struct OrderAgent {
    acceptor: Acceptor,
    ready: Vec<ClientId>,
    accepted: Vec<AcceptedConnection>,
    connections: HashMap<ClientId, OrderConnection>,
    /// Clients by their session's slot in the link.
    by_slot: HashMap<u32, ClientId>,
    /// Clients whose logon awaits the venue's response.
    logging_on: Vec<ClientId>,
    ready_queue: VecDeque<ClientId>,
    shared: SharedState,
    inbox: Receiver<OrderMessage>,
    ready_slots: Vec<u32>,
    last_tick_ns: i64,
    /// Silence after which the venue counts as lost: a killed or paused leader closes no stream.
    silence_ns: i64,
    /// Time since the venue's last message. It grows by `TICK_NS` per timer run, so that a pause of this process does
    /// not add to it.
    silent_ns: i64,
    /// Time at which the loop ends at the latest, once it is stopping.
    stop_deadline_ns: Option<i64>,
    cycles: u32,
    idle: SocketIdleStrategy,
    latencies: Arc<PublishedLatencies>,
}

impl OrderAgent {
    /// Creates a loop for the clients of `acceptor`. `market_port` is the port for market data, or 0 if there is none.
    pub fn new(
        acceptor: Acceptor,
        market_port: u16,
        dictionaries: Vec<Rc<Dictionary>>,
        logs_messages: bool,
        requests: Sender<ConductorRequest>,
        inbox: Receiver<OrderMessage>,
        latencies: Arc<PublishedLatencies>,
    ) -> Self {
        let shared = SharedState {
            instruments: Instruments::default(),
            lookups: Lookups::default(),
            requests,
            link: None,
            is_linked: false,
            saved_states: HashMap::new(),
            rows: vec![EventRow::default(); ROWS],
            buffer: vec![0; READ_BYTES],
            log: MessageLog::new(logs_messages),
            abandoned: Vec::new(),
            dictionaries,
            market_port,
            clock: Clock::start(0),
            stages: StageLatencies::default(),
        };
        Self {
            acceptor,
            ready: Vec::new(),
            accepted: Vec::new(),
            connections: HashMap::new(),
            by_slot: HashMap::new(),
            logging_on: Vec::new(),
            ready_queue: VecDeque::new(),
            shared,
            inbox,
            ready_slots: vec![0; READY_PER_POLL],
            last_tick_ns: 0,
            silence_ns: i64::MAX,
            silent_ns: 0,
            stop_deadline_ns: None,
            cycles: 0,
            idle: SocketIdleStrategy::default(),
            latencies,
        }
    }

    /// Runs until stopped.
    pub fn run(&mut self) -> Result<(), Error> {
        self.shared.send(ConductorRequest::Connect);
        loop {
            let now_ns = self.shared.clock.now_ns();
            let has_input = self.poll_sockets(now_ns)? | self.poll_venue(now_ns);
            let mut has_worked = has_input;
            while let Ok(message) = self.inbox.try_recv() {
                has_worked = true;
                self.on_message(message, now_ns);
            }
            has_worked |= self.serve(now_ns);
            if self.stop_deadline_ns.is_some_and(|deadline_ns| self.connections.is_empty() || now_ns >= deadline_ns) {
                self.close_all();
                return Ok(());
            }
            if self.shared.log.is_full() {
                self.write_log();
            }
            if now_ns - self.last_tick_ns >= TICK_NS {
                self.last_tick_ns = now_ns;
                self.shared.clock.follow_wall();
                self.write_log();
                self.tick(now_ns);
                self.latencies.publish(&self.shared.stages);
            }
            self.idle.after(has_worked, now_ns, self.acceptor.poll_fd());
        }
    }

    fn poll_sockets(&mut self, now_ns: i64) -> Result<bool, Error> {
        self.ready.clear();
        let has_input = self.acceptor.poll(&mut self.ready, &mut self.accepted)?;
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
        Ok(has_input)
    }

    fn poll_venue(&mut self, now_ns: i64) -> bool {
        let Some(link) = self.shared.link.clone().filter(|_| self.shared.is_linked) else { return false };
        self.cycles = self.cycles.wrapping_add(1);
        let ready_count = link.borrow_mut().ready_now(&mut self.ready_slots, now_ns);
        let is_lost = self.cycles.is_multiple_of(CHECK_INTERVAL_CYCLES) && link.borrow().check_connected().is_err();
        let Some(count) = ready_count.ok().filter(|_| !is_lost) else {
            self.on_venue_lost(&mut link.borrow_mut());
            return true;
        };
        for index in 0..count {
            if let Some(id) = self.by_slot.get(&self.ready_slots[index]).copied() {
                self.schedule(id);
            }
        }
        self.shared.end_abandoned();
        self.poll_logon_responses(now_ns) || count > 0
    }

    /// Collects the venue's responses to logons.
    fn poll_logon_responses(&mut self, now_ns: i64) -> bool {
        let pending_count = self.logging_on.len();
        for index in (0..pending_count).rev() {
            let id = self.logging_on[index];
            let has_response = match self.connections.get_mut(&id) {
                Some(connection) => connection.poll_logon_response(&mut self.shared, now_ns),
                None => true,
            };
            if has_response {
                self.logging_on.swap_remove(index);
                if let Some(slot) = self.connections.get(&id).and_then(OrderConnection::slot) {
                    self.by_slot.insert(slot as u32, id);
                }
                self.schedule(id);
            }
        }
        self.logging_on.len() < pending_count
    }

    /// Drops the link and requests a new one. Clients stay connected, because the venue may be back before they time
    /// out.
    fn on_venue_lost(&mut self, link: &mut Link) {
        link.disconnect();
        self.shared.is_linked = false;
        self.shared.abandoned.clear();
        self.logging_on.clear();
        self.shared.send(ConductorRequest::Connect);
    }

    fn on_message(&mut self, message: OrderMessage, now_ns: i64) {
        match message {
            OrderMessage::Connected { streams, silence_ns } => {
                (self.silence_ns, self.silent_ns) = (silence_ns, 0);
                self.connect(&streams.0);
            }
            OrderMessage::LogOn { client, admission, message, correlation_id } => {
                let connection = self.connections.get_mut(&client);
                if connection
                    .is_some_and(|connection| connection.log_on(&self.shared, &admission, &message, correlation_id))
                {
                    self.logging_on.push(client);
                }
            }
            OrderMessage::LogOut { client, reason } => {
                if let Some(client) = self.connections.get_mut(&client).and_then(OrderConnection::client) {
                    client.log_out(&reason, &self.shared.instruments, now_ns);
                }
                self.schedule(client);
            }
            OrderMessage::Refuse { client, reason } => {
                if let Some(connection) = self.connections.get_mut(&client) {
                    connection.close_with(reason);
                    self.schedule(client);
                }
            }
            OrderMessage::Events { client, events } => {
                if let Some(client) = self.connections.get_mut(&client).and_then(OrderConnection::client) {
                    client.on_recorded_events(events);
                    client.poll(&self.shared.instruments, now_ns);
                }
                self.schedule(client);
            }
            OrderMessage::Instruments(instruments) => {
                for (instrument, phase) in instruments {
                    self.shared.instruments.define(instrument);
                    self.shared.instruments.set_phase(instrument.id, phase);
                }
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
            OrderMessage::Stop => {
                self.stop_deadline_ns = Some(now_ns + STOP_NS);
                for (id, connection) in &mut self.connections {
                    connection.stop(&self.shared, now_ns);
                    schedule(&mut self.ready_queue, *id, connection);
                }
            }
        }
    }

    fn connect(&mut self, streams: &Streams) {
        match &self.shared.link {
            Some(link) => link.borrow_mut().reconnect(streams),
            None => match Link::shared(streams) {
                Ok(link) => self.shared.link = Some(Rc::new(RefCell::new(link))),
                Err(_) => return self.shared.send(ConductorRequest::Connect),
            },
        }
        self.shared.is_linked = true;
        for (id, connection) in &mut self.connections {
            connection.restart_logon(&self.shared);
            schedule(&mut self.ready_queue, *id, connection);
        }
    }

    /// Serves each client that has work once.
    fn serve(&mut self, now_ns: i64) -> bool {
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
        if count > 0
            && let Some(link) = self.shared.link.as_ref().filter(|_| self.shared.is_linked)
        {
            link.borrow_mut().flush().ok(); // the next poll of the link detects the error
        }
        count > 0
    }

    fn check_silence(&mut self) {
        let Some(link) = self.shared.link.clone().filter(|_| self.shared.is_linked) else { return };
        let link = &mut *link.borrow_mut();
        self.silent_ns = if link.take_has_received() { 0 } else { self.silent_ns + TICK_NS };
        if self.silent_ns > self.silence_ns {
            self.on_venue_lost(link);
        }
    }

    fn tick(&mut self, now_ns: i64) {
        self.check_silence();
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
            self.by_slot.remove(&(slot as u32));
        }
        connection.close(&mut self.shared);
    }

    fn close_all(&mut self) {
        let ids: Vec<_> = self.connections.keys().copied().collect();
        ids.into_iter().for_each(|id| self.remove_client(id));
        self.write_log();
        if let Some(link) = self.shared.link.as_ref().filter(|_| self.shared.is_linked) {
            link.borrow_mut().flush().ok();
        }
    }
}

/// Queues a client for service, unless it is already queued.
fn schedule(ready_queue: &mut VecDeque<ClientId>, id: ClientId, connection: &mut OrderConnection) {
    if !std::mem::replace(&mut connection.is_scheduled, true) {
        ready_queue.push_back(id);
    }
}
