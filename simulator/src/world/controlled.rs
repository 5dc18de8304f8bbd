//! A world whose clients the caller controls, as the Python `SimulatedVenue` does.
//!
//! Its faults are numbered, and drawn from a generator of their own. Leaving some out does not move the others, so a
//! failing test can be reduced to the faults that it needs.

mod production;
pub mod publishers;

use super::fault_schedule::FaultSchedule;
use super::scheduler::{Actor, Scheduler};
use super::{TICK_INTERVAL_NS, World, WorldConfig};
use crate::actors::link_client::LinkClient;
use crate::actors::recorder::Outage;
use crate::context::{Context, NODE_WEIGHT, STEP_NS};
use crate::environment::random::Random;
use crate::environment::transport::SimulatedLink;
use crate::faults::Fault;
use crate::guest::Guest;
use crate::host::Host;
use crate::servers::Servers;
use crate::servers::cluster::hold::HeldFault;
use crate::servers::profile::Profile;
use crate::servers::single::FAULT_ONE_IN;
use crate::timeline::{Entry, Timeline};
use crate::timing::Timing;
use client::config::{Claim, Config};
use client::link::Slot;
use production::Production;
use publishers::PublisherView;
use sequencer::client::missed::LastEvent;
use sequencer::limits::TIME_JUMP_NS_MAX;
use std::collections::BTreeSet;

/// A node's default: sessions are kept for seven days.
const SESSION_EXPIRY_NS: i64 = 7 * 24 * 3_600 * 1_000_000_000;
/// Number of the caller's clients that a cluster's timeouts are sized for. With more, steps become shorter.
const PLANNED_CLIENTS: usize = 3;
/// Average interval between a cluster's faults, in election timeouts. Most of the time there is a leader.
const FAULT_INTERVAL_TIMEOUTS: i64 = 2;
/// A fault of a service is injected once in this many steps, on average. Most takeovers complete in between.
const SERVICE_FAULT_ONE_IN: u64 = 800;
/// The same for a fault of the guest. Most FIX logons and resends complete in between.
const GUEST_FAULT_ONE_IN: u64 = 1_500;
/// Under production timing, the longest step for which the caller sets no limit.
const STEP_NS_MAX: i64 = 1_000_000;

/// The condition under which the caller's services need their next turn.
#[derive(Clone, Copy, Debug)]
pub struct Alarm {
    /// It is due at this time.
    pub at_ns: i64,
    /// It is also due once the log has more blocks than this.
    pub blocks: usize,
}

/// A single node or a cluster, and the caller's clients.
pub struct ControlledWorld {
    /// The servers, the network and all clients.
    pub world: World,
    /// An additional actor.
    pub guest: Option<Box<dyn Guest>>,
    /// The recent history.
    pub timeline: Timeline,
    /// The number and the kind of each fault that was injected.
    pub injected: Vec<(u64, Fault)>,
    /// `None` unless the caller is running services.
    alarm: Option<Alarm>,
    /// A fault that the caller has yet to inject into a service: its number, and the seed of its details.
    pub service_fault: Option<(u64, u64)>,
    /// The numbers of the faults to inject; `None` for all.
    selection: Option<BTreeSet<u64>>,
    schedule: Random,
    scheduled: u64,
    /// For each client: its newest session, the number of its events already in the timeline, and its logon's epoch.
    observed: Vec<(Slot, u64, Option<u32>)>,
    /// End times of the caller's own faults, which also apply to new clients.
    udp_blocked_until_ns: i64,
    recorder_absent_until_ns: i64,
    held: Vec<HeldFault>,
    /// The term of the last leader that the timeline has.
    observed_term: u64,
    /// `None` under fast timing.
    production: Option<Production>,
    /// Empty until the caller first asks for them.
    publishers: Vec<PublisherView>,
}

impl ControlledWorld {
    /// Creates a world that injects only the faults in `selection`, if there is one.
    pub fn new(config: WorldConfig, selection: Option<BTreeSet<u64>>) -> Self {
        let config =
            WorldConfig { session_expiry_ns: SESSION_EXPIRY_NS, real_clients: false, is_funded: false, ..config };
        let profile =
            || Profile::controlled(config.seed, config.nodes, config.clients + PLANNED_CLIENTS, TICK_INTERVAL_NS);
        let world = match config.timing {
            _ if config.nodes == 1 => World::new(config),
            Timing::Fast => World::with_profile(config, profile()),
            Timing::Production(timeouts) => World::with_profile(config, profile().with_timeouts(timeouts)),
        };
        let production = match config.timing {
            Timing::Fast => None,
            Timing::Production(timeouts) => {
                Some(Production { scheduler: Scheduler::new(&world), faults: FaultSchedule::new(&config, timeouts) })
            }
        };
        Self {
            world,
            production,
            publishers: Vec::new(),
            guest: None,
            timeline: Timeline::default(),
            injected: Vec::new(),
            alarm: None,
            service_fault: None,
            selection,
            schedule: Random::new(!config.seed),
            scheduled: 0,
            observed: Vec::new(),
            udp_blocked_until_ns: 0,
            recorder_absent_until_ns: 0,
            held: Vec::new(),
            observed_term: 0,
        }
    }

    /// Advances time without a step, as if all machines were suspended.
    pub fn skip(&mut self, duration_ns: i64) {
        let context = &mut self.world.context;
        let end_ns = context.now_ns + duration_ns;
        // A single node would stop at a long jump of its clock. A leader steps down instead.
        while let Servers::Single(host) = &mut self.world.servers
            && context.now_ns < end_ns
        {
            context.now_ns = end_ns.min(context.now_ns + TIME_JUMP_NS_MAX / 2);
            host.step(context);
        }
        if let Servers::Cluster(cluster) = &mut self.world.servers {
            // A member that adopted the time in such an old message would undo the skip.
            (0..self.world.config.nodes).for_each(|member| cluster.network.discard(member, end_ns));
        }
        context.now_ns = end_ns;
        context.skipped_ns += duration_ns;
    }

    /// Sets the alarm of the caller's services, or suspends them.
    pub fn set_alarm(&mut self, alarm: Option<Alarm>) {
        self.alarm = alarm;
        if let Servers::Single(host) = &mut self.world.servers {
            host.continues_log_time |= alarm.is_some();
        }
    }

    /// Returns a random number determined by the seed.
    pub fn random(&mut self) -> u64 {
        self.world.context.random.next_u64()
    }

    /// Returns the settings of a link that acts as the operator.
    pub fn link_config(&self, has_fallback: bool, timeout_ns: i64, reconnect_ns: i64) -> Config {
        let nodes = self.world.config.nodes;
        Config {
            members: match nodes {
                1 => vec!["the simulated network".into()],
                _ => (1..=nodes).map(|id| format!("simulated member {id}")).collect(),
            },
            is_cluster: nodes > 1,
            recorders: nodes,
            has_fallback,
            timeout_ns,
            reconnect_ns,
            ..Config::default()
        }
    }

    /// Returns the state that all actors share.
    pub fn context(&mut self) -> &mut Context {
        &mut self.world.context
    }

    /// Describes the outstanding work, or returns `None` once the world and its guest have settled.
    pub fn unsettled(&self) -> Option<String> {
        if !self.world.is_settled() {
            return Some(self.world.unsettled());
        }
        self.guest.as_ref()?.unsettled().map(String::from)
    }

    /// Runs one step.
    pub fn step(&mut self, has_faults: bool) {
        if self.production.is_some() {
            return self.step_to(self.world.now_ns() + STEP_NS_MAX, has_faults);
        }
        if has_faults && self.schedule.one_in(self.fault_one_in()) {
            self.inject_next();
        }
        if has_faults && self.alarm.is_some() && self.schedule.one_in(SERVICE_FAULT_ONE_IN) {
            let seed = self.schedule.next_u64();
            self.service_fault = self.number_fault().then_some((self.scheduled, seed));
        }
        if has_faults && self.guest.is_some() && self.schedule.one_in(GUEST_FAULT_ONE_IN) {
            let seed = self.schedule.next_u64();
            if self.number_fault()
                && let Some(guest) = &mut self.guest
            {
                guest.on_fault(self.scheduled, seed);
            }
        }
        self.renew_held();
        self.world.servers.show_journals(&mut self.world.context);
        self.world.step_actor(has_faults);
        self.guest.iter_mut().for_each(|guest| guest.step(&mut self.world.context));
        self.observe_leader();
        self.observe_publishers();
        (0..self.clients()).for_each(|client| self.observe(client));
    }

    /// Returns the view of each machine's market data publisher.
    pub fn publishers(&mut self) -> &[PublisherView] {
        self.publishers.resize(self.world.config.nodes, PublisherView::default());
        self.observe_publishers();
        &self.publishers
    }

    fn observe_publishers(&mut self) {
        self.publishers.iter_mut().enumerate().for_each(|(index, view)| view.observe(index, &self.world));
    }

    fn observe_leader(&mut self) {
        if let Some((index, term)) = self.leader().filter(|(_, term)| *term > self.observed_term) {
            self.observed_term = term;
            self.timeline.push(self.world.now_ns(), Entry::Leader(index, term));
        }
    }

    fn fault_one_in(&self) -> u64 {
        let Servers::Cluster(cluster) = &self.world.servers else { return FAULT_ONE_IN };
        let interval_ns = FAULT_INTERVAL_TIMEOUTS * cluster.profile.election_timeout_ns;
        (interval_ns * self.world.step_divisor / STEP_NS.0.midpoint(STEP_NS.1)) as u64
    }

    fn inject_next(&mut self) {
        let Some(fault) = self.schedule.pick(&self.world.config.faults.injectable()) else { return };
        let (shortest_ns, longest_ns) = self.world.fault_duration_ns();
        let (duration_ns, target) = (self.schedule.between(shortest_ns, longest_ns), self.choose_member(fault));
        if self.number_fault() {
            self.injected.push((self.scheduled, fault));
            self.timeline.push(self.world.now_ns(), Entry::Fault(self.scheduled, fault, target));
            self.world.inject_for((fault, target), duration_ns);
        }
    }

    /// Counts a scheduled fault, and returns true if it is to be injected.
    fn number_fault(&mut self) -> bool {
        self.scheduled += 1;
        self.is_selected(self.scheduled)
    }

    fn is_selected(&self, number: u64) -> bool {
        self.selection.as_ref().is_none_or(|selection| selection.contains(&number))
    }

    /// Chooses the member that a fault hits: the leader at least half of the time.
    fn choose_member(&mut self, fault: Fault) -> Option<usize> {
        use Fault::{Corrupt, Cut, DuplicateCommand, PowerCut, Reconnect, SlowConsumer, Takeover};
        let nodes = self.world.config.nodes as u64;
        let cluster = self.world.cluster()?;
        let (hits_leader, any) = (self.schedule.one_in(2), self.schedule.below(nodes) as usize);
        let has_target =
            !matches!(fault, Cut | Reconnect | Corrupt | DuplicateCommand | SlowConsumer | Takeover | PowerCut);
        has_target.then(|| cluster.leader().filter(|_| hits_leader).unwrap_or(any))
    }

    /// Returns the index and the term of a cluster's leader, if it is serving clients.
    pub fn leader(&self) -> Option<(usize, u64)> {
        let Servers::Cluster(cluster) = &self.world.servers else { return None };
        cluster.active_leader(self.world.now_ns())
    }

    /// Starts a fault of a cluster that lasts until [`ControlledWorld::clear_faults`].
    pub fn hold(&mut self, held: HeldFault) {
        self.note(held);
        if !self.held.contains(&held) {
            self.held.push(held);
        }
        self.renew_held();
        self.wake_servers();
    }

    fn renew_held(&mut self) {
        if let Servers::Cluster(cluster) = &mut self.world.servers {
            self.held.iter().for_each(|held| cluster.hold(*held, &mut self.world.context));
        }
    }

    /// Returns true if the node is running, or if a leader is running and the other members have caught up with it.
    pub fn has_converged(&self) -> bool {
        self.world.servers.node().is_some()
    }

    /// Crashes the node, or the leader.
    pub fn crash(&mut self) {
        self.interrupt(Fault::Crash, "crashes");
    }

    /// Restarts the node, or the leader, gracefully: it first finishes everything that it has stamped.
    pub fn restart(&mut self) {
        self.interrupt(Fault::Restart, "restarts");
    }

    fn interrupt(&mut self, fault: Fault, verb: &str) {
        let target = self.leader().map(|(index, _)| index);
        self.note(target.map_or(format!("{verb} the node"), |index| format!("{verb} member {}", index + 1)));
        self.world.inject_for((fault, target), 0);
        self.wake_servers();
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

    /// Leaves out all further faults of the seed.
    pub fn end_faults(&mut self) {
        self.selection = Some(BTreeSet::new());
    }

    /// Clears the lasting faults, the caller's included.
    pub fn clear_faults(&mut self) {
        self.note("clears the faults");
        (self.udp_blocked_until_ns, self.recorder_absent_until_ns) = (0, 0);
        self.held.clear();
        self.world.clear_faults();
        if let Servers::Cluster(cluster) = &mut self.world.servers {
            (0..self.world.config.nodes).for_each(|member| cluster.delay_start(member, &mut self.world.context));
        }
        self.wake_servers();
    }

    fn note(&mut self, action: impl ToString) {
        self.timeline.push(self.world.now_ns(), Entry::Action(action.to_string()));
    }

    fn apply_outages(&mut self) {
        for client in &mut self.world.links {
            client.wire.blocked_until_ns = self.udp_blocked_until_ns;
            client.wire.recorders.fill((Outage::Absent, self.recorder_absent_until_ns));
        }
    }

    /// Returns false while the caller has stopped the recorders.
    pub fn has_recorder(&self) -> bool {
        self.recorder_absent_until_ns == 0
    }

    /// Like [`Host::add_client`], for a link that only reads.
    pub fn add_reader(&mut self, timeout_ns: i64, reconnect_ns: i64) -> usize {
        let config = self.link_config(false, timeout_ns, reconnect_ns);
        self.add_link(Config { is_shared: true, connects_on_demand: true, ..config })
    }

    fn add_link(&mut self, config: Config) -> usize {
        let WorldConfig { nodes, clients, .. } = self.world.config;
        let mut client = LinkClient::new(Random::new(self.random()), config);
        client.wire.detects_corruption = true;
        self.world.links.push(client);
        self.observed.push((0, 0, None));
        self.apply_outages();
        if nodes > 1 {
            let others = NODE_WEIGHT as usize * nodes + clients;
            self.world.step_divisor = (others + self.clients()).div_ceil(others + PLANNED_CLIENTS) as i64;
        }
        self.observed.len() - 1
    }

    /// Returns the committed blocks; the first has index 1.
    pub fn blocks(&self) -> &[Vec<u8>] {
        self.world.servers.log()
    }
}

impl Host for ControlledWorld {
    fn now_ns(&self) -> i64 {
        self.world.now_ns()
    }

    fn clock_rate(&self) -> i64 {
        self.world.config.timing.clock_rate()
    }

    fn client_clock_ns(&self) -> i64 {
        self.world.context.client_clock_ns()
    }

    fn add_client(&mut self, has_fallback: bool, timeout_ns: i64, reconnect_ns: i64) -> usize {
        self.add_link(self.link_config(has_fallback, timeout_ns, reconnect_ns))
    }

    fn clients(&self) -> usize {
        self.observed.len()
    }

    /// The session replaces the previous one in the timeline.
    fn add_session(&mut self, client: usize, claim: Claim, last_event: Option<LastEvent>) -> Slot {
        let slot = self.link_mut(client).add_session(claim, last_event);
        self.observed[client] = (slot, 0, None);
        slot
    }

    fn link(&self, client: usize) -> &SimulatedLink {
        &self.world.links[client].link
    }

    fn link_mut(&mut self, client: usize) -> &mut SimulatedLink {
        if let Some(production) = &mut self.production {
            production.scheduler.add(Actor::Link(client));
        }
        &mut self.world.links[client].link
    }

    /// Adds a client's new commands, logons and events to the timeline.
    fn observe(&mut self, client: usize) {
        let (now_ns, (newest, received, epoch)) = (self.world.now_ns(), &mut self.observed[client]);
        let LinkClient { link, sent, .. } = &mut self.world.links[client];
        let mut push = |entry| self.timeline.push(now_ns, entry);
        sent.drain(..).for_each(|(number, body)| push(Entry::Command(client, number, body)));
        let Some(session) = link.slots().find(|slot| slot == newest).map(|slot| link.session(slot)) else { return };
        let logon = session.logon().ok().filter(|_| session.is_logged_on());
        if std::mem::replace(epoch, logon.map(|logon| logon.epoch)) != *epoch {
            push(logon.map_or(Entry::LoggedOff(client), |logon| Entry::LoggedOn(client, logon.session)));
        }
        let first = std::mem::replace(received, session.events().received());
        session.events().since(first).for_each(|row| push(Entry::Event(client, *row)));
    }

    fn take_ready(&mut self, ready: &mut Vec<i64>) {
        self.guest.iter_mut().for_each(|guest| guest.take_ready(self.world.now_ns(), ready));
    }

    fn is_alarm_due(&self) -> bool {
        self.guest.as_ref().is_some_and(|guest| guest.is_alarm_due(self.world.now_ns()))
            || self.alarm.is_some_and(|alarm| {
                self.world.now_ns() >= alarm.at_ns || self.blocks().len() > alarm.blocks || self.service_fault.is_some()
            })
    }

    fn step_until(&mut self, limit_ns: i64) {
        self.step_to(limit_ns, true);
    }

    fn violation(&self) -> Option<&str> {
        self.world.violation()
    }

    fn block_count(&self) -> usize {
        self.blocks().len()
    }

    fn block(&mut self, index: usize) -> &[u8] {
        &self.blocks()[index]
    }
}
