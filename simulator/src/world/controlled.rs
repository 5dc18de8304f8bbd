//! A world whose clients the caller controls, as the Python `SimulatedVenue` does.
//!
//! Its faults are numbered, and drawn from a generator of their own. Leaving some out does not move the others, so a
//! failing test can be reduced to the faults that it needs.

use super::{FAULT_DURATION_NS, World, WorldConfig};
use crate::actors::link_client::LinkClient;
use crate::actors::recorder::Outage;
use crate::actors::session_log::SessionLog;
use crate::environment::random::Random;
use crate::environment::transport::SimulatedLink;
use crate::faults::Fault;
use crate::servers::single::FAULT_ONE_IN;
use crate::timeline::{Entry, Timeline};
use client::config::Config;
use std::collections::BTreeSet;

/// A node's default: sessions are kept for seven days.
const SESSION_EXPIRY_NS: i64 = 7 * 24 * 3_600 * 1_000_000_000;

/// A single node, and the caller's clients.
pub struct ControlledWorld {
    /// The node, the network and all clients.
    pub world: World,
    /// The recent history.
    pub timeline: Timeline,
    /// The number and the kind of each fault that was injected.
    pub injected: Vec<(u64, Fault)>,
    /// The numbers of the faults to inject; `None` for all.
    selection: Option<BTreeSet<u64>>,
    schedule: Random,
    scheduled: u64,
    /// By the index of each client: the events that the timeline has, and the session epoch of its logon.
    observed: Vec<(u64, Option<u32>)>,
    /// The ends of the caller's own faults, which also apply to new clients.
    udp_blocked_until_ns: i64,
    recorder_absent_until_ns: i64,
}

impl ControlledWorld {
    /// Creates a world that injects only the faults in `selection`, if there is one.
    pub fn new(config: WorldConfig, selection: Option<BTreeSet<u64>>) -> Self {
        Self {
            world: World::new(WorldConfig { session_expiry_ns: SESSION_EXPIRY_NS, real_clients: false, ..config }),
            timeline: Timeline::default(),
            injected: Vec::new(),
            selection,
            schedule: Random::new(!config.seed),
            scheduled: 0,
            observed: Vec::new(),
            udp_blocked_until_ns: 0,
            recorder_absent_until_ns: 0,
        }
    }

    /// Adds a client of the operator, whose link is closed and has no session. Returns its index.
    pub fn add_client(&mut self, has_fallback: bool, timeout_ns: i64) -> usize {
        let (members, reconnect_ns) = (vec!["the simulated network".into()], timeout_ns);
        let config = Config { members, recorders: 1, has_fallback, timeout_ns, reconnect_ns, ..Config::default() };
        let mut client = LinkClient::new(Random::new(self.random()), config);
        client.wire.detects_corruption = true;
        self.world.links.push(client);
        self.observed.push((0, None));
        self.apply_outages();
        self.observed.len() - 1
    }

    /// Returns a number that follows from the seed.
    pub fn random(&mut self) -> u64 {
        self.world.context.random.next_u64()
    }

    /// Returns the number of the caller's clients.
    pub fn clients(&self) -> usize {
        self.observed.len()
    }

    /// Returns a client's link.
    pub fn link(&self, client: usize) -> &SimulatedLink {
        &self.world.links[client].link
    }

    /// Returns a client's link. Call [`ControlledWorld::observe`] between receiving events and taking them.
    pub fn link_mut(&mut self, client: usize) -> &mut SimulatedLink {
        &mut self.world.links[client].link
    }

    /// Runs one step.
    pub fn step(&mut self, has_faults: bool) {
        if has_faults && self.schedule.one_in(FAULT_ONE_IN) {
            self.inject_next();
        }
        self.world.step_actor(has_faults);
        (0..self.clients()).for_each(|client| self.observe(client));
    }

    fn inject_next(&mut self) {
        let Some(fault) = self.schedule.pick(&self.world.config.faults.injectable()) else { return };
        let duration_ns = self.schedule.between(FAULT_DURATION_NS.0, FAULT_DURATION_NS.1);
        self.scheduled += 1;
        if self.selection.as_ref().is_none_or(|selection| selection.contains(&self.scheduled)) {
            self.injected.push((self.scheduled, fault));
            self.timeline.push(self.world.now_ns(), Entry::Fault(self.scheduled, fault));
            self.world.inject_for((fault, None), duration_ns);
        }
    }

    /// Adds a client's new commands, logons and events to the timeline.
    pub fn observe(&mut self, client: usize) {
        let (now_ns, (received, epoch)) = (self.world.now_ns(), &mut self.observed[client]);
        let LinkClient { link, sent, .. } = &mut self.world.links[client];
        let mut push = |entry| self.timeline.push(now_ns, entry);
        sent.drain(..).for_each(|(number, body)| push(Entry::Command(client, number, body)));
        let Some(session) = link.slots().next().map(|slot| link.session(slot)) else { return };
        let logon = session.logon().ok().filter(|_| session.is_logged_on());
        if std::mem::replace(epoch, logon.map(|logon| logon.epoch)) != *epoch {
            push(logon.map_or(Entry::LoggedOff(client), |logon| Entry::LoggedOn(client, logon.session)));
        }
        let first = std::mem::replace(received, session.events().received());
        session.events().since(first).for_each(|row| push(Entry::Event(client, *row)));
    }

    /// Crashes the node.
    pub fn crash(&mut self) {
        self.note("crashes the node");
        self.world.inject_for((Fault::Crash, None), 0);
    }

    /// Restarts the node gracefully: it first finishes everything that it has stamped.
    pub fn restart(&mut self) {
        self.note("restarts the node");
        self.world.inject_for((Fault::Restart, None), 0);
    }

    /// Blocks UDP for the caller's clients, or lets it through again.
    pub fn set_udp_blocked(&mut self, is_blocked: bool) {
        self.note(if is_blocked { "blocks UDP" } else { "unblocks UDP" });
        self.udp_blocked_until_ns = if is_blocked { i64::MAX } else { 0 };
        self.apply_outages();
    }

    /// Stops the recorder, or starts it again.
    pub fn set_recorder_absent(&mut self, is_absent: bool) {
        self.note(if is_absent { "stops the recorder" } else { "starts the recorder" });
        self.recorder_absent_until_ns = if is_absent { i64::MAX } else { 0 };
        self.apply_outages();
    }

    /// Clears the lasting faults, the caller's included.
    pub fn clear_faults(&mut self) {
        self.note("clears the faults");
        (self.udp_blocked_until_ns, self.recorder_absent_until_ns) = (0, 0);
        self.world.clear_faults();
    }

    fn note(&mut self, action: &'static str) {
        self.timeline.push(self.world.now_ns(), Entry::Action(action));
    }

    fn apply_outages(&mut self) {
        for client in &mut self.world.links {
            client.wire.blocked_until_ns = self.udp_blocked_until_ns;
            client.wire.recorders.fill((Outage::Absent, self.recorder_absent_until_ns));
        }
    }

    /// Returns the events that the recorder has, while it runs.
    pub fn recorder(&self) -> Option<&SessionLog> {
        (self.recorder_absent_until_ns == 0).then(|| self.world.context.checker.session_log())
    }

    /// Returns the committed blocks; the first has index 1.
    pub fn blocks(&self) -> &[Vec<u8>] {
        self.world.servers.log()
    }
}
