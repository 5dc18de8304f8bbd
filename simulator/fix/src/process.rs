//! One run of a gateway, from its start until it is killed.

use crate::tcp::{End, TcpConnection};
use client::config::Config;
use client_io::transport::Channels;
use engine::index::Secret;
use fix::session::dictionary::Dictionary;
use fix_io::conductor::{ClientId, ConductorRequest, OrderMessage};
use fix_io::environment::{ClientStream, Environment};
use fix_io::order_entry::OrderEntry;
use fix_io::venue::VenueLink;
use simulator::context::Context;
use simulator::environment::random::Random;
use simulator::environment::transport::SimulatedTransport;
use simulator::environment::wire::Wire;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::rc::Rc;

/// Unread bytes at which the gateway's writes block: about what the socket buffers of both sides hold.
const WINDOW_BYTES: usize = 4 << 20;
/// Duration of a duty cycle.
const CYCLE_NS: i64 = 20_000;

/// The state that a process shares with its environment and its sockets.
#[derive(Default)]
struct Machine {
    now_ns: Cell<i64>,
    link_ns: Cell<i64>,
    requests: RefCell<Vec<ConductorRequest>>,
    connections: RefCell<BTreeMap<ClientId, Rc<RefCell<TcpConnection>>>>,
}

/// A running gateway.
pub struct Process {
    entry: OrderEntry<Simulated>,
    machine: Rc<Machine>,
    wire: Wire,
    inbox: Vec<OrderMessage>,
    /// Time of the next duty cycle, unless something arrives earlier.
    wake_ns: i64,
    /// End of the last duty cycle.
    busy_until_ns: i64,
    /// True if it had work, or a command without a response, after the last duty cycle.
    is_busy: bool,
}

impl Process {
    /// Starts a gateway, which begins to connect to the venue.
    pub fn start(link: Config, dictionaries: Vec<Rc<Dictionary>>, seed: u64, context: &Context) -> Self {
        let (mut random, machine) = (Random::new(seed), Rc::<Machine>::default());
        let mut wire = Wire::new(Random::new(random.next_u64()), link.recorders);
        wire.detects_corruption = true;
        let transport = SimulatedTransport::new(Random::new(random.next_u64()));
        let venue = VenueLink::open(link, transport, context.client_clock_ns());
        let entry = OrderEntry::new(Simulated { machine: Rc::clone(&machine), random }, venue, dictionaries, 0, true);
        Self { entry, machine, wire, inbox: Vec::new(), wake_ns: 0, busy_until_ns: 0, is_busy: false }
    }

    /// Ends the process without a logout or a logoff. Commands in transit may still reach the venue.
    pub fn kill(mut self, context: &mut Context) {
        for connection in self.machine.connections.borrow().values() {
            connection.borrow_mut().abandon(context.now_ns);
        }
        drop(self.entry);
        self.wire.is_held = true; // so the venue notices only the silence
        self.wire.carry(&mut SimulatedTransport::new(Random::new(0)), context, |_, _| {});
    }

    /// Cuts all clients' connections; see [`TcpConnection::cut`].
    pub fn cut(&mut self, now_ns: i64, gateway_delay_ns: i64, client_delay_ns: i64) {
        for connection in self.machine.connections.borrow().values() {
            connection.borrow_mut().cut(now_ns, gateway_delay_ns, client_delay_ns);
        }
    }

    /// Accepts a client's connection.
    pub fn accept(&mut self, id: ClientId, now_ns: i64) -> Rc<RefCell<TcpConnection>> {
        let connection = Rc::new(RefCell::new(TcpConnection::new(self.entry.environment().random.next_u64())));
        self.machine.connections.borrow_mut().insert(id, Rc::clone(&connection));
        let machine = Rc::clone(&self.machine);
        let socket = GatewaySocket { id, machine, connection: Rc::clone(&connection), input: Vec::new(), end: None };
        self.entry.accept(id, socket, SocketAddr::from((Ipv4Addr::LOCALHOST, id as u16)), now_ns);
        self.wake_ns = 0;
        connection
    }

    /// Queues a message from the conductor.
    pub fn send(&mut self, message: OrderMessage) {
        self.inbox.push(message);
        (self.wake_ns, self.is_busy) = (0, true);
    }

    /// Returns true if requests wait for the conductor.
    pub fn has_requests(&self) -> bool {
        !self.machine.requests.borrow().is_empty()
    }

    /// Takes those requests.
    pub fn take_requests(&mut self) -> Vec<ConductorRequest> {
        self.machine.requests.take()
    }

    /// Returns true if no bytes are on their way to the gateway, and all its commands have their responses.
    pub fn is_settled(&self) -> bool {
        let connections = self.machine.connections.borrow();
        !self.is_busy && !self.has_requests() && connections.values().all(|it| it.borrow().up.unread_bytes() == 0)
    }

    /// Returns the time of the next duty cycle.
    pub fn due_ns(&self, context: &Context) -> i64 {
        let connections = self.machine.connections.borrow();
        let arrivals = connections.values().map(|connection| connection.borrow().gateway_due_ns());
        arrivals.fold(self.wake_ns.min(self.wire.due_ns(context)), i64::min).max(self.busy_until_ns)
    }

    /// Runs one duty cycle.
    pub fn step(&mut self, context: &mut Context) {
        let (now_ns, link_ns) = (context.now_ns, context.client_clock_ns());
        self.machine.now_ns.set(now_ns);
        self.machine.link_ns.set(link_ns);
        self.carry(context);
        for (id, connection) in self.machine.connections.borrow().iter() {
            if connection.borrow().gateway_due_ns() <= now_ns {
                self.entry.on_ready(*id);
            }
        }
        self.entry.do_work(self.inbox.drain(..), now_ns);
        self.entry.tick(now_ns);
        self.entry.write_log();
        let is_idle = !self.entry.has_work() && self.entry.before_park(now_ns);
        self.carry(context);
        let link_wait_ns = self.entry.venue().wait_limit_ns(link_ns) / context.timing.clock_rate();
        let wait_ns = if is_idle { link_wait_ns.min(self.entry.wait_limit_ns(now_ns)) } else { 0 };
        (self.wake_ns, self.busy_until_ns) = (now_ns + wait_ns, now_ns + CYCLE_NS);
        self.is_busy = !is_idle || self.awaits_venue();
    }

    fn awaits_venue(&mut self) -> bool {
        let link = &self.entry.venue().link;
        link.slots().map(|slot| link.session(slot)).any(|it| {
            it.is_logging_on() || it.is_logged_on() && it.acked_through().map(|number| number + 1) != it.next_number()
        })
    }

    fn carry(&mut self, context: &mut Context) {
        self.wire.carry(&mut self.entry.venue().link.transport, context, |command, context| {
            context.checker.pending_discarded(command.session); // a new connection reuses lost commands' numbers
            context.checker.submitted((command.session, command.number), command.body);
        });
    }
}

struct Simulated {
    machine: Rc<Machine>,
    random: Random,
}

impl Environment for Simulated {
    type Transport = SimulatedTransport;
    type Stream = GatewaySocket;

    fn send(&self, request: ConductorRequest) {
        self.machine.requests.borrow_mut().push(request);
    }

    fn now_ns(&self) -> i64 {
        self.machine.now_ns.get()
    }

    fn link_ns(&self, _: i64) -> i64 {
        self.machine.link_ns.get() // no time passes within a duty cycle
    }

    fn secret(&mut self) -> Secret {
        self.random.next_u64()
    }

    fn deregister(&mut self, socket: &mut GatewaySocket) {
        socket.connection.borrow_mut().down.close(self.now_ns());
        self.machine.connections.borrow_mut().remove(&socket.id);
    }

    fn set_channels(_: &mut SimulatedTransport, _: &Channels) {} // it addresses members by their indices
}

/// The gateway's end of a connection.
struct GatewaySocket {
    id: ClientId,
    machine: Rc<Machine>,
    connection: Rc<RefCell<TcpConnection>>,
    input: Vec<u8>,
    end: Option<End>,
}

impl ClientStream for GatewaySocket {
    fn on_ready(&mut self) {} // readiness is level-triggered

    fn read(&mut self, _: &mut [u8]) -> bool {
        let mut connection = self.connection.borrow_mut();
        let result = connection.up.receive(&mut self.input, self.machine.now_ns.get());
        (self.end, connection.is_read_to_end) = (result.err(), result.is_err());
        result == Ok(true)
    }

    fn input(&self) -> &[u8] {
        &self.input
    }

    fn consume(&mut self, length: usize) {
        self.input.drain(..length);
    }

    fn write(&mut self, bytes: &[u8]) -> usize {
        let down = &mut self.connection.borrow_mut().down;
        let length = bytes.len().min(WINDOW_BYTES - down.unread_bytes());
        down.send(&bytes[..length], self.machine.now_ns.get());
        length
    }

    fn has_pending_output(&self) -> bool {
        false
    }

    fn close_reason(&self) -> Option<&str> {
        self.end.map(|end| match end {
            End::Closed => "the client has closed the connection",
            End::Reset => "the connection is lost",
        })
    }
}
