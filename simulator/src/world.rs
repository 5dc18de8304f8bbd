//! The simulated world: a node or a cluster, its clients, the network and the clock. Each step advances time, runs one
//! actor, and may inject a fault.

use crate::actors::client::SimulatedClient;
use crate::actors::link_client::LinkClient;
use crate::actors::member_list::MemberList;
use crate::actors::reading::ReadingClient;
use crate::actors::recorder::state::Recorders;
use crate::actors::users::{treasurer, user};
use crate::actors::workload::{AdminRole, Workload};
use crate::checkers::checker::Checker;
use crate::context::{Context, NODE_WEIGHT, START_NS, STEP_NS};
use crate::environment::network::Network;
use crate::environment::random::Random;
use crate::faults::{Fault, Faults};
use crate::report::RunReport;
use crate::servers::Servers;
use crate::servers::cluster::Cluster;
use crate::servers::profile::Profile;
use crate::servers::single::SingleHost;
use crate::timing::Timing;
use client::config::{MEMBER_SILENCE_NS, NODE_SILENCE_NS};
use messages::durability::Durability;
use sequencer::replica::LogPosition;
use sequencer::sequencer::{KeyLimits, SequencerConfig};

pub mod controlled;
mod end;
mod fault_schedule;
mod inject;
mod scheduler;
pub mod trial;

use inject::TakeoverClient;

const TICK_INTERVAL_NS: i64 = 10_000_000;
/// Range of the duration of a lasting fault on a single node.
const FAULT_DURATION_NS: (i64, i64) = (1_000_000, 60_000_000);
/// With production clients, only one in N faults is injected, and the seed picks N from these. The clients' slower
/// decisions, such as a return to UDP, need a stable connection.
const FAULTS_KEPT_ONE_IN: [u64; 3] = [1, 4, 32];

/// One seed in this many is funded. The number is coprime to those that choose the durability and the rate of faults.
const FUNDED_EVERY: u64 = 5;
/// With production clients, this many seeds of each period also have readers, which double the cost of a run. The
/// period is coprime to the others.
const READING_SEEDS: u64 = 3;
const READING_PERIOD: u64 = 7;

/// [`WorldConfig::session_expiry_ns`] of complete runs. Most reconnects take less time, so abandoned sessions expire
/// but live sessions rarely do.
pub const SESSION_EXPIRY_NS: i64 = 60_000_000;

/// Parameters of a world.
#[derive(Clone, Copy, Debug)]
pub struct WorldConfig {
    /// Determines every random choice.
    pub seed: u64,
    /// 1 for a single node; otherwise the number of members.
    pub nodes: usize,
    /// `Quorum` if and only if this is a cluster.
    pub durability: Durability,
    /// Time without a logon after which a session expires.
    pub session_expiry_ns: i64,
    /// Number of clients that generate their own commands.
    pub clients: usize,
    /// True if those clients run the production client, instead of driving the session protocol directly.
    pub real_clients: bool,
    /// True if those clients trade funded instruments, with scarce funds.
    pub is_funded: bool,
    /// The faults that may be injected, a subset of [`Faults::all`].
    pub faults: Faults,
    /// The time scale. Only a controlled world supports production timing.
    pub timing: Timing,
}

impl WorldConfig {
    /// Returns the parameters with which `seriatim sim --nodes` runs a seed.
    pub fn standard(nodes: usize, seed: u64) -> Self {
        let durability = match (nodes, seed % 4) {
            (1, 3) => Durability::Relaxed,
            (1, _) => Durability::Fsync,
            _ => Durability::Quorum,
        };
        let (session_expiry_ns, faults) = (SESSION_EXPIRY_NS, Faults::all(nodes));
        Self {
            seed,
            nodes,
            durability,
            session_expiry_ns,
            clients: 3,
            real_clients: false,
            is_funded: seed % FUNDED_EVERY == 2,
            faults,
            timing: Timing::Fast,
        }
    }

    fn sequencer(&self) -> SequencerConfig {
        let Self { durability, session_expiry_ns, .. } = *self;
        let logic_version = engine::LOGIC_VERSION;
        let tick_interval_ns =
            if let Timing::Production(timeouts) = self.timing { timeouts.tick_ns } else { TICK_INTERVAL_NS };
        SequencerConfig {
            durability,
            tick_interval_ns,
            session_expiry_ns,
            key_limits: KeyLimits::DEFAULT,
            logic_version,
        }
    }
}

/// Creates the clients that generate their own commands: protocol-level ones, or production clients.
fn new_clients(
    config: &WorldConfig,
    servers: &Servers,
    random: &mut Random,
) -> (Vec<SimulatedClient>, Vec<LinkClient>) {
    let has_operator = config.faults.has(Fault::Operator);
    let (mut clients, mut links) = (Vec::new(), Vec::new());
    for index in 0..config.clients {
        let mut random = Random::new(random.next_u64());
        let user = if config.is_funded && index == 2 { treasurer() } else { user(index) };
        let role = AdminRole::of(&user, has_operator);
        if config.real_clients {
            links.push(LinkClient::with_workload(random, user, role, config.nodes, config.durability));
            continue;
        }
        let workload = Workload::new(&mut random, user.roles, role);
        let mut client = SimulatedClient::new(random, user, workload);
        if let Servers::Cluster(cluster) = servers {
            client.members = MemberList::new(config.nodes, cluster.profile.election_timeout_ns);
        }
        if config.timing.is_production() {
            client.use_production_timing(if config.nodes == 1 { NODE_SILENCE_NS } else { MEMBER_SILENCE_NS });
        }
        clients.push(client);
    }
    (clients, links)
}

/// Creates the programs that read beside production clients: two with a session, and one without.
fn new_readers(config: &WorldConfig, random: &mut Random) -> Vec<ReadingClient> {
    let has_readers = config.real_clients && config.clients > 0 && config.seed % READING_PERIOD < READING_SEEDS;
    let has_sessions = [true, true, false].into_iter().filter(|_| has_readers);
    has_sessions
        .map(|has_session| ReadingClient::new(Random::new(random.next_u64()), config.nodes, has_session))
        .collect()
}

/// The servers, their clients, the network and the clock.
pub struct World {
    config: WorldConfig,
    context: Context,
    servers: Servers,
    clients: Vec<SimulatedClient>,
    links: Vec<LinkClient>,
    /// They share the steps of `links`, so that they do not slow the nodes.
    readers: Vec<ReadingClient>,
    takeover_clients: Vec<TakeoverClient>,
    /// Divides the time of each step, so that clients added later do not slow the members' duty cycles.
    step_divisor: i64,
}

impl World {
    /// Creates a world whose nodes are about to start on empty disks.
    pub fn new(config: WorldConfig) -> Self {
        match config.nodes {
            1 => Self::with_servers(config, Servers::Single(SingleHost::new(config.sequencer(), config.faults).into())),
            _ => Self::with_profile(config, Profile::new(config.seed, config.nodes, config.clients, config.faults)),
        }
    }

    /// Creates a world with a cluster that has these settings.
    pub fn with_profile(config: WorldConfig, profile: Profile) -> Self {
        let cluster = Cluster::new(config.nodes, profile, config.sequencer(), &mut Random::new(config.seed));
        Self::with_servers(config, Servers::Cluster(cluster.into()))
    }

    fn with_servers(config: WorldConfig, servers: Servers) -> Self {
        let mut random = Random::new(config.seed);
        let (clients, links) = new_clients(&config, &servers, &mut random);
        let (network, checker, report) = (Network::default(), Checker::new(config.durability), RunReport::default());
        let (timing, treasury) = (config.timing, config.is_funded.then(Default::default));
        let (readers, recorders) =
            (new_readers(&config, &mut random), Recorders::new(config.nodes, config.real_clients));
        let context =
            Context { now_ns: START_NS, skipped_ns: 0, timing, random, network, checker, recorders, treasury, report };
        Self { config, context, servers, clients, links, readers, takeover_clients: Vec::new(), step_divisor: 1 }
    }

    /// Returns virtual time, in nanoseconds since the Unix epoch.
    pub fn now_ns(&self) -> i64 {
        self.context.now_ns
    }

    /// Returns the statistics so far.
    pub fn report(&self) -> &RunReport {
        &self.context.report
    }

    /// Returns the first violated invariant.
    pub fn violation(&self) -> Option<&str> {
        self.context.checker.violation()
    }

    /// Returns the replica of the committed log.
    pub fn committed(&self) -> &sequencer::replica::Replica {
        self.context.checker.follower()
    }

    /// Returns the end of the committed log.
    pub fn log_position(&self) -> LogPosition {
        LogPosition { index: self.servers.log().len() as u64, hash: self.context.checker.last_header_hash() }
    }

    /// Returns the cluster, unless this world has a single node.
    pub fn cluster(&mut self) -> Option<&mut Cluster> {
        if let Servers::Cluster(cluster) = &mut self.servers { Some(cluster) } else { None }
    }

    /// Runs one step, which may inject a fault.
    pub fn step(&mut self) {
        if let Some(fault) = self.servers.next_fault(&mut self.context)
            && self.keeps_fault()
        {
            self.inject((fault, None));
        }
        self.step_actor(true);
    }

    /// Runs one step without faults and without new generated commands.
    pub fn step_without_faults(&mut self) {
        self.step_actor(false);
    }

    fn keeps_fault(&mut self) -> bool {
        !self.config.real_clients || self.context.random.one_in(FAULTS_KEPT_ONE_IN[(self.config.seed % 3) as usize])
    }

    fn step_link(&mut self, index: usize, is_active: bool, skips_commands: bool) {
        let context = &mut self.context;
        self.servers.show_journals(context);
        let has_faults = is_active && self.config.real_clients && self.config.faults.has(Fault::Cut);
        if has_faults {
            self.links[index].disturb(context);
        }
        self.links[index].step(context, is_active && !skips_commands);
        if !self.readers.is_empty() {
            let index = context.random.below(self.readers.len() as u64) as usize;
            if has_faults {
                self.readers[index].client.disturb(context);
            }
            self.readers[index].step(context, is_active);
        }
    }

    fn step_actor(&mut self, is_active: bool) {
        let (context, servers_weight) = (&mut self.context, NODE_WEIGHT * self.config.nodes as u64);
        context.report.steps += 1;
        context.now_ns += context.random.between(STEP_NS.0, STEP_NS.1) / self.step_divisor;
        let actor = context.random.below(servers_weight + (self.clients.len() + self.links.len()) as u64);
        context.report.mix_into_trace(context.now_ns as u64 ^ actor);
        if let Some(index) = actor.checked_sub(servers_weight) {
            let skips_commands = match &self.servers {
                Servers::Single(_) => false,
                Servers::Cluster(cluster) => !context.random.one_in(cluster.profile.commands_one_in),
            };
            match (index as usize).checked_sub(self.clients.len()) {
                None => self.clients[index as usize].step(context, is_active && !skips_commands),
                Some(index) => self.step_link(index, is_active, skips_commands),
            }
        } else if let Some(aimed) = self.servers.step((actor / NODE_WEIGHT) as usize, context)
            && is_active
            && self.keeps_fault()
        {
            self.inject(aimed);
        }
        self.step_takeover_clients();
        self.context.network.remove_closed(self.context.now_ns);
    }
}
