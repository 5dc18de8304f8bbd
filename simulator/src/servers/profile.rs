//! The settings of a simulated cluster and its mix of faults. Both vary by seed: a run with few kinds of fault
//! exercises each kind more deeply than a run with all kinds (swarm testing, Groce et al. 2012).

use crate::context::{NODE_WEIGHT, STEP_NS};
use crate::environment::random::Random;
use crate::faults::{Fault, Faults};
use crate::timing::Timeouts;
use journal::record::PAGE_BYTES;

/// Long enough for an election's two flushes and four messages.
const ELECTION_TIMEOUT_NS_MIN: i64 = 4_000_000;
/// Range of the election timeout, in duty cycles of one member.
const ELECTION_TIMEOUT_CYCLES: (i64, i64) = (25, 45);
/// Choices of the ring's size in pages, [`Profile::block_bytes`] and [`Profile::commands_one_in`]. Two blocks must fit
/// into one record, an eighth of the ring, and the clients must not outrun small blocks.
const SIZES: [(usize, usize, u64); 4] = [(16, 1_500, 16), (16, 1_500, 128), (32, 4_000, 8), (64, 10_000, 4)];
/// [`Profile::retained_bytes`] under production timing: a member that restarts need not copy segments.
const RETAINED_BYTES: usize = 64 << 20;

/// The settings of one run.
#[derive(Clone, Debug)]
pub struct Profile {
    /// The members' election timeout.
    pub election_timeout_ns: i64,
    /// Idle time after which a leader stamps a tick.
    pub tick_interval_ns: i64,
    /// Size of each write-ahead log.
    pub wal_bytes: usize,
    /// Size at which the open block counts as full: the leader then receives no more client messages.
    pub block_bytes: usize,
    /// A member's memory for recent blocks.
    pub retained_bytes: usize,
    /// Maximum duration of a checkpoint.
    pub checkpoint_lag_ns: i64,
    /// A client generates commands once in this many steps, on average.
    pub commands_one_in: u64,
    /// Range of the duration of a lasting fault.
    pub fault_duration_ns: (i64, i64),
    /// True if the cluster begins with one voter, and the other members as learners.
    pub begins_with_one_voter: bool,
    /// The highest logic version that the members support at first.
    pub initial_logic_version: u32,
    /// False if a torn write never keeps its record's header. With it, the cluster may need a member that a test has
    /// killed.
    pub keeps_torn_headers: bool,
    /// The faults that may be injected.
    pub faults: Faults,
    /// The seed's faults, each repeated in proportion to its weight. The list is independent of `faults`, so that
    /// removing one kind from a failing run does not change the schedule of the others.
    mix: Vec<Fault>,
    fault_one_in: u64,
    aimed_one_in: u64,
    random: Random,
}

impl Profile {
    /// Derives the settings of a world with `nodes` members and `clients` clients from its seed.
    pub fn new(seed: u64, nodes: usize, clients: usize, faults: Faults) -> Self {
        let mut random = Random::new(!seed);
        let actors = (NODE_WEIGHT * nodes as u64 + clients as u64) as i64;
        let cycle_ns = STEP_NS.0.midpoint(STEP_NS.1) * actors / NODE_WEIGHT as i64;
        let cycles = random.between(ELECTION_TIMEOUT_CYCLES.0, ELECTION_TIMEOUT_CYCLES.1);
        let election_timeout_ns = (cycles * cycle_ns).max(ELECTION_TIMEOUT_NS_MIN);
        let (pages, block_bytes, commands_one_in) = choose(&mut random, SIZES);
        let mut mix = Vec::new();
        for fault in Faults::all(nodes).injectable() {
            mix.extend(vec![fault; weight(fault) * choose(&mut random, [0, 0, 1, 1, 4])]);
        }
        let mut begins_with = |fault| random.one_in(3) && mix.contains(&fault) && faults.has(fault);
        let (begins_with_one_voter, is_older) = (begins_with(Fault::Reconfigure), begins_with(Fault::Upgrade));
        Self {
            begins_with_one_voter,
            initial_logic_version: engine::LOGIC_VERSION - u32::from(is_older),
            election_timeout_ns,
            tick_interval_ns: choose(&mut random, [10_000_000, 1_000_000_000]),
            wal_bytes: (1 + pages) * PAGE_BYTES,
            block_bytes,
            retained_bytes: block_bytes * choose(&mut random, [1, 4, 16, 1_000]),
            checkpoint_lag_ns: election_timeout_ns / choose(&mut random, [1, 4, 16]),
            commands_one_in,
            fault_duration_ns: (election_timeout_ns / 20, election_timeout_ns * choose(&mut random, [1, 2, 3, 6])),
            keeps_torn_headers: true,
            faults,
            mix,
            fault_one_in: choose(&mut random, [50, 100, 200, 400]),
            aimed_one_in: choose(&mut random, [3, 6, 12, 100]),
            random,
        }
    }

    /// Derives the settings of a cluster whose faults the caller injects. It has the largest blocks, because a user's
    /// program does not adapt its load.
    pub fn controlled(seed: u64, nodes: usize, clients: usize, tick_interval_ns: i64) -> Self {
        let (profile, (pages, block_bytes, _)) = (Self::new(seed, nodes, clients, Faults(0)), SIZES[SIZES.len() - 1]);
        let fault_duration_ns = (profile.election_timeout_ns / 20, 3 * profile.election_timeout_ns);
        Self {
            wal_bytes: (1 + pages) * PAGE_BYTES,
            block_bytes,
            fault_duration_ns,
            tick_interval_ns,
            keeps_torn_headers: false,
            ..profile
        }
    }

    /// Changes to production timing. Checkpoints stay fast, because the write-ahead log stays small.
    pub fn with_timeouts(self, timeouts: Timeouts) -> Self {
        Self {
            election_timeout_ns: timeouts.election_ns,
            tick_interval_ns: timeouts.tick_ns,
            fault_duration_ns: (timeouts.election_ns / 4, 3 * timeouts.election_ns),
            retained_bytes: RETAINED_BYTES,
            ..self
        }
    }

    /// Chooses the fault to inject before the next step, if any.
    pub fn next_fault(&mut self) -> Option<Fault> {
        let fault = self.random.one_in(self.fault_one_in).then(|| self.random.pick(&self.mix))?;
        fault.filter(|fault| self.faults.has(*fault))
    }

    /// Chooses whether to aim one of `candidates` at a member that has reached a critical moment.
    pub fn aim(&self, candidates: &[Fault], random: &mut Random) -> Option<Fault> {
        random.pick(candidates).filter(|fault| random.one_in(self.aimed_one_in) && self.faults.has(*fault))
    }
}

fn choose<T: Copy, const N: usize>(random: &mut Random, choices: [T; N]) -> T {
    choices[random.below(N as u64) as usize]
}

/// Returns a fault's relative frequency. Those that stop the whole cluster, or a member permanently, are rare.
fn weight(fault: Fault) -> usize {
    match fault {
        Fault::PowerCut | Fault::Diverge | Fault::Rollback | Fault::Wipe | Fault::Recover => 1,
        Fault::WrongClock | Fault::LastRecord => 1,
        Fault::BitRot | Fault::SegmentRot | Fault::SlowConsumer => 2,
        Fault::Crash | Fault::Partition | Fault::Pause | Fault::Upgrade => 8,
        Fault::Reconfigure => 16,
        _ => 4,
    }
}
