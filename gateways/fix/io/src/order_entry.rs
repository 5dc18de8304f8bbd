//! The duty cycle of order entry. All its I/O goes through an [`Environment`], so the simulator runs it too.

use crate::conductor::{ClientId, ConductorRequest, IDLE_TICK_NS, OrderMessage, STOP_NS, TICK_NS};
use crate::environment::{ClientStream, Environment};
use crate::lookups::InstrumentLookups;
use crate::message_log::MessageLog;
use crate::order_connection::{OrderConnection, SharedState};
use crate::renumbering::RenumberingTask;
use crate::timing::StageLatencies;
use crate::venue::VenueLink;
use client::link::Slot;
use fix::session::dictionary::Dictionary;
use gateways::instruments::Instruments;
use gateways_io::connection::READ_BYTES;
use sequencer::replica::generation::FIRST_GENERATION;
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::net::SocketAddr;
use std::rc::Rc;

/// Interval between the steps of an operator's renumbering.
const RENUMBERING_STEP_NS: i64 = 5_000_000;

/// The order entry connections of a gateway, and their link to the venue.
pub struct OrderEntry<E: Environment> {
    /// Ordered, so that a simulation repeats.
    connections: BTreeMap<ClientId, Box<OrderConnection<E>>>,
    /// Clients by their session's slot in the link.
    by_slot: HashMap<Slot, ClientId>,
    ready_queue: VecDeque<ClientId>,
    renumberings: Vec<RenumberingTask>,
    pub(crate) shared: SharedState<E>,
    last_tick_ns: i64,
    /// The shutdown deadline; `None` until a stop is requested.
    stop_deadline_ns: Option<i64>,
}

impl<E: Environment> OrderEntry<E> {
    /// Starts without clients. `market_port` is 0 if the gateway serves no market data.
    pub fn new(
        environment: E,
        venue: VenueLink<E::Transport>,
        dictionaries: Vec<Rc<Dictionary>>,
        market_port: u16,
        logs_messages: bool,
    ) -> Self {
        let shared = SharedState {
            instruments: Instruments::default(),
            lookups: InstrumentLookups::default(),
            environment,
            venue,
            saved_states: HashMap::new(),
            generation: FIRST_GENERATION,
            buffer: vec![0; READ_BYTES],
            log: MessageLog::new(logs_messages),
            dictionaries,
            market_port,
            stages: StageLatencies::default(),
        };
        let (connections, by_slot, ready_queue, renumberings) = Default::default();
        Self { connections, by_slot, ready_queue, renumberings, shared, last_tick_ns: 0, stop_deadline_ns: None }
    }

    /// Returns the environment.
    pub fn environment(&mut self) -> &mut E {
        &mut self.shared.environment
    }

    /// Returns the link to the venue.
    pub fn venue(&mut self) -> &mut VenueLink<E::Transport> {
        &mut self.shared.venue
    }

    /// Adds a new connection.
    pub fn accept(&mut self, id: ClientId, stream: E::Stream, address: SocketAddr, now_ns: i64) {
        let mut connection = OrderConnection::new(id, stream, address, now_ns);
        if self.stop_deadline_ns.is_some() {
            connection.stop(&self.shared, now_ns);
        }
        self.connections.insert(id, Box::new(connection));
        self.schedule(id);
    }

    /// Queues a connection that has become readable or writable.
    pub fn on_ready(&mut self, id: ClientId) {
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.transport.on_ready();
            schedule(&mut self.ready_queue, id, connection);
        }
    }

    /// Reads from the venue, applies the conductor's messages, and serves the queued clients. Returns false once it has
    /// stopped.
    pub fn do_work(&mut self, messages: impl Iterator<Item = OrderMessage>, now_ns: i64) -> bool {
        self.poll_venue(now_ns);
        messages.for_each(|message| self.on_message(message, now_ns));
        self.serve(now_ns);
        let link_ns = self.shared.link_ns(now_ns);
        self.renumberings.retain_mut(|task| !task.poll(&mut self.shared, link_ns));
        if self.stop_deadline_ns.is_some_and(|deadline_ns| self.connections.is_empty() || now_ns >= deadline_ns) {
            self.close_all();
            return false;
        }
        if self.shared.log.is_full() || self.connections.is_empty() {
            self.write_log();
        }
        true
    }

    /// Returns true if a client is queued for service.
    pub fn has_work(&self) -> bool {
        !self.ready_queue.is_empty()
    }

    /// Returns the time until the next timer, apart from the link's.
    pub fn wait_limit_ns(&self, now_ns: i64) -> i64 {
        let tick_ns = if self.connections.is_empty() { IDLE_TICK_NS } else { TICK_NS };
        let timeout_ns = self.last_tick_ns + tick_ns - now_ns;
        if self.renumberings.is_empty() { timeout_ns } else { timeout_ns.min(RENUMBERING_STEP_NS) }
    }

    /// Reads from the venue a last time before a wait. Returns false if that has found work.
    pub fn before_park(&mut self, now_ns: i64) -> bool {
        let link_ns = self.shared.link_ns(now_ns);
        self.shared.venue.before_park(link_ns);
        !(self.poll_venue(now_ns) || self.has_work())
    }

    fn poll_venue(&mut self, now_ns: i64) -> bool {
        let link_ns = self.shared.link_ns(now_ns);
        let is_ready = self.shared.venue.poll(&self.shared.environment, link_ns);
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
            OrderMessage::Channels(channels, config) => {
                E::set_channels(&mut self.shared.venue.link.transport, &channels);
                self.shared.venue.link.reconfigure(config);
            }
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
                let link_ns = self.shared.link_ns(now_ns);
                self.renumberings.push(RenumberingTask::new(*claim, numbers, &mut self.shared, link_ns));
            }
            OrderMessage::Dictionary(dictionary) => self.shared.dictionaries.push(dictionary.into()),
            OrderMessage::Instruments(rows, quote_assets) => {
                self.shared.instruments.update(&rows);
                self.shared.instruments.add_quote_assets(quote_assets);
            }
            OrderMessage::LookupFinished { has_failed } => {
                self.shared.instruments.is_unverified = has_failed;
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
            if let Some(client) = self.connections.get_mut(&id).and_then(|connection| connection.client()) {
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

    /// Runs the clients' timers if they are due. Returns true if they were.
    pub fn tick(&mut self, now_ns: i64) -> bool {
        if now_ns - self.last_tick_ns < TICK_NS {
            return false;
        }
        self.last_tick_ns = now_ns;
        self.write_log();
        for (id, connection) in &mut self.connections {
            connection.tick(&mut self.shared, now_ns);
            schedule(&mut self.ready_queue, *id, connection);
        }
        true
    }

    /// Sends the message log's new lines to the conductor.
    pub fn write_log(&mut self) {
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
        self.shared.environment.deregister(&mut connection.transport);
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
fn schedule(ready_queue: &mut VecDeque<ClientId>, id: ClientId, connection: &mut OrderConnection<impl Environment>) {
    if !std::mem::replace(&mut connection.is_scheduled, true) {
        ready_queue.push_back(id);
    }
}
