//! All gateways of a venue and the clients' ends of their connections, as a guest of the simulated world.

use crate::history::History;
use crate::process::Process;
use crate::tcp::TcpConnection;
use fix_io::conductor::ClientId;
use simulator::context::Context;
use simulator::guest::Guest;
use simulator::host::FIRST_STREAM;
use std::cell::{RefCell, RefMut};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The gateways of a venue.
#[derive(Default)]
pub struct Gateways {
    /// The gateways that are running, by their numbers.
    pub processes: BTreeMap<usize, Process>,
    /// The recorder's data.
    pub history: History,
    /// The number and the seed of each fault that the caller has yet to inject.
    pub faults: Vec<(u64, u64)>,
    /// Time of the conductors' next timer.
    pub alarm_ns: Option<i64>,
    /// True while a conductor has a recorder query.
    pub has_queries: bool,
    /// The descriptors for which a client waits. Each is reported once.
    pub armed: BTreeSet<i64>,
    /// The connections that their clients have not closed, by descriptor.
    connections: BTreeMap<i64, Rc<RefCell<TcpConnection>>>,
    last_id: ClientId,
}

impl Gateways {
    /// Connects a client, and returns its descriptor; `None` if the gateway is not running.
    pub fn connect(&mut self, gateway: usize, now_ns: i64) -> Option<i64> {
        let process = self.processes.get_mut(&gateway)?;
        self.last_id += 1;
        let descriptor = FIRST_STREAM + i64::from(self.last_id);
        self.connections.insert(descriptor, process.accept(self.last_id, now_ns));
        Some(descriptor)
    }

    /// Returns the connection of an open descriptor.
    pub fn connection(&self, descriptor: i64) -> RefMut<'_, TcpConnection> {
        self.connections[&descriptor].borrow_mut()
    }

    /// Closes a descriptor. The bytes that it has sent still arrive.
    pub fn close(&mut self, descriptor: i64, now_ns: i64) {
        self.connection(descriptor).up.close(now_ns);
        self.connections.remove(&descriptor);
        self.armed.remove(&descriptor);
    }
}

impl Guest for Gateways {
    fn step(&mut self, context: &mut Context) {
        for process in self.processes.values_mut() {
            if process.due_ns(context) <= context.now_ns {
                process.step(context);
            }
        }
    }

    fn due_ns(&self, context: &Context) -> i64 {
        let arrivals = self.armed.iter().map(|descriptor| self.connection(*descriptor).down.due_ns());
        let wake_ups = arrivals.chain(self.alarm_ns).filter(|due_ns| *due_ns > context.now_ns);
        self.processes.values().map(|process| process.due_ns(context)).chain(wake_ups).min().unwrap_or(i64::MAX)
    }

    fn on_fault(&mut self, number: u64, seed: u64) {
        self.faults.push((number, seed));
    }

    fn is_alarm_due(&self, now_ns: i64) -> bool {
        self.alarm_ns.is_some_and(|alarm_ns| now_ns >= alarm_ns)
            || !self.faults.is_empty()
            || self.processes.values().any(Process::has_requests)
    }

    fn take_ready(&mut self, now_ns: i64, ready: &mut Vec<i64>) {
        self.armed.retain(|descriptor| {
            let is_ready = self.connections[descriptor].borrow().down.due_ns() <= now_ns;
            ready.extend(is_ready.then_some(*descriptor));
            !is_ready
        });
    }

    fn unsettled(&self) -> Option<&'static str> {
        let is_settled = !self.has_queries && self.processes.values().all(Process::is_settled);
        (!is_settled).then_some("a FIX gateway awaits the venue or a recorder")
    }
}
