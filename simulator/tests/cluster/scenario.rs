//! A cluster under load whose faults the test injects. Durations are in election timeouts.

use cluster::config::MemberId;
use cluster::consensus::Consensus;
use cluster::request::{Refusal, Request};
use messages::session_end::SessionEnd;
use sequencer::replica::{Applied, Replica};
use simulator::faults::{Fault, Faults};
use simulator::report::Count;
use simulator::servers::cluster::Cluster;
use simulator::servers::profile::Profile;
use simulator::world::{World, WorldConfig};

/// A duration that outlasts every scenario.
pub const FOR_EVER: i64 = 10_000;
/// Time within which a majority has a leader again.
pub const FAILOVER: i64 = 5;

/// Returns the id of the member that initially runs on the machine with this index.
pub fn id(member: usize) -> MemberId {
    member as MemberId + 1
}

pub struct Scenario {
    pub world: World,
    nodes: usize,
    pub timeout_ns: i64,
}

impl Scenario {
    /// Starts a cluster, and runs it until it has served clients for a while.
    pub fn new(nodes: usize) -> Self {
        Self::with(nodes, 0, |_| {})
    }

    pub fn with(nodes: usize, seed: u64, adjust: impl FnOnce(&mut Profile)) -> Self {
        let mut scenario = Self::unstarted(nodes, seed, adjust);
        scenario.expect_progress();
        scenario.run(1);
        scenario
    }

    /// Creates a cluster whose members have never run.
    pub fn unstarted(nodes: usize, seed: u64, adjust: impl FnOnce(&mut Profile)) -> Self {
        let config = WorldConfig { faults: Faults(0), is_funded: false, ..WorldConfig::standard(nodes, seed) };
        let mut profile = Profile::new(seed, nodes, config.clients, config.faults);
        (profile.election_timeout_ns, profile.tick_interval_ns, profile.commands_one_in) = (8_000_000, 10_000_000, 16);
        (profile.wal_bytes, profile.block_bytes, profile.retained_bytes) = (65 * 4096, 4_000, 1 << 20);
        profile.checkpoint_lag_ns = 1_000_000;
        adjust(&mut profile);
        let timeout_ns = profile.election_timeout_ns;
        Self { world: World::with_profile(config, profile), nodes, timeout_ns }
    }

    pub fn cluster(&mut self) -> &mut Cluster {
        self.world.cluster().expect("a cluster")
    }

    pub fn consensus(&mut self, member: usize) -> &Consensus {
        &self.cluster().member(member).expect("the member is running").consensus
    }

    pub fn count(&self, counter: Count) -> u64 {
        self.world.report().get(counter)
    }

    /// Returns the leader, followed by the other members.
    pub fn roles<const N: usize>(&mut self) -> [usize; N] {
        let leader = self.cluster().leader().expect("a leader");
        std::array::from_fn(|offset| (leader + offset) % self.nodes)
    }

    /// Returns the number of committed blocks.
    pub fn committed(&self) -> u64 {
        self.world.log_position().index
    }

    pub fn inject(&mut self, fault: Fault, member: usize, timeouts: i64) {
        self.world.inject_for((fault, Some(member)), timeouts * self.timeout_ns);
    }

    /// Blocks one direction between two members.
    pub fn block(&mut self, from: usize, to: usize, timeouts: i64) {
        let until_ns = self.world.now_ns() + timeouts * self.timeout_ns;
        self.cluster().network.links[from][to].blocked_until_ns = until_ns;
    }

    /// Blocks both directions between two members for good.
    pub fn cut(&mut self, first: usize, second: usize) {
        self.block(first, second, FOR_EVER);
        self.block(second, first, FOR_EVER);
    }

    pub fn try_request(&mut self, leader: usize, request: Request) -> Result<(), Refusal> {
        self.cluster().member_mut(leader).expect("the member is running").request(request)
    }

    /// Repeats an operator's request until it is accepted.
    #[track_caller]
    pub fn request(&mut self, leader: usize, request: Request) {
        self.until(FAILOVER, |scenario| scenario.try_request(leader, request).is_ok());
    }

    /// Returns the number of election timeouts for which a new leader keeps an inherited logon.
    pub fn resume_logon_timeouts(&mut self) -> i64 {
        let [leader] = self.roles();
        let node = self.cluster().member(leader).and_then(|member| member.node()).expect("the leader has a node");
        node.resume_timeout_ns / self.timeout_ns + 1
    }

    /// Returns the number of logons, less one for each logoff: the workload logs off at random, and then on again.
    pub fn net_logons(&mut self) -> u64 {
        self.count(Count::Logons) - self.logoffs()
    }

    fn logoffs(&mut self) -> u64 {
        let (mut replica, mut logoffs) = (Replica::default(), 0);
        for block in self.cluster().checker.log() {
            let applied = replica.apply_block(block, |_, applied, _| {
                logoffs += u64::from(matches!(applied, Applied::SessionClosed { end: SessionEnd::Logoff, .. }));
            });
            applied.expect("the checker has executed the block");
        }
        logoffs
    }

    /// Runs under load until every client is logged on and knows it. Only such a client resumes its logon.
    pub fn await_logons(&mut self) {
        loop {
            self.settle();
            let logoffs = self.logoffs();
            self.expect_progress();
            if self.logoffs() == logoffs {
                return;
            }
        }
    }

    pub fn run(&mut self, timeouts: i64) {
        self.try_until(timeouts, World::step, |_| false);
    }

    #[track_caller]
    pub fn until(&mut self, timeouts: i64, condition: impl FnMut(&mut Self) -> bool) {
        assert!(self.try_until(timeouts, World::step, condition), "timed out: {}", self.world.unsettled());
    }

    /// Runs until a member other than `old` serves clients, and returns it.
    #[track_caller]
    pub fn expect_successor(&mut self, old: usize, timeouts: i64) -> usize {
        self.until(timeouts, |scenario| scenario.cluster().leader().is_some_and(|leader| leader != old));
        self.roles::<1>()[0]
    }

    /// Runs until more client commands have been executed.
    #[track_caller]
    pub fn expect_progress(&mut self) {
        let executed = self.count(Count::Executed);
        self.until(4 * FAILOVER, |scenario| scenario.count(Count::Executed) > executed + 20);
    }

    /// Runs without new commands until every member and client has caught up.
    #[track_caller]
    pub fn settle(&mut self) {
        let has_settled = self.try_until(30, World::step_without_faults, |scenario| scenario.world.is_settled());
        assert!(has_settled, "not settled: {}", self.world.unsettled());
    }

    /// Ends the faults, and checks that the members converge on a log with every acknowledged command.
    #[track_caller]
    pub fn finish(mut self) {
        self.world.clear_faults();
        self.settle();
        self.world.check_end();
        assert_eq!(self.world.violation(), None);
    }

    /// Runs until `done` holds. Returns false on a timeout.
    pub fn try_until(&mut self, timeouts: i64, step: fn(&mut World), mut done: impl FnMut(&mut Self) -> bool) -> bool {
        let end_ns = self.world.now_ns() + timeouts * self.timeout_ns;
        while self.world.now_ns() < end_ns {
            step(&mut self.world);
            assert_eq!(self.world.violation(), None);
            if done(self) {
                return true;
            }
        }
        false
    }
}
