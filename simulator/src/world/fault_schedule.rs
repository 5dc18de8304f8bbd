//! The seeded faults under production timing. Their numbers, kinds and windows of time depend on nothing that happens
//! in the world, so leaving some out does not move the others.
//!
//! A command is in flight for a millisecond, which a random time would rarely hit. Most faults therefore wait for one
//! within their window.

use super::WorldConfig;
use crate::environment::random::Random;
use crate::faults::Fault;
use crate::timing::{Timeouts, process_start_ns};
use client::config::MS_NS;

/// Time for which a fault waits for its trigger.
const WINDOW_NS: i64 = 250 * MS_NS;
/// Range of the time between the recovery from one fault and the window of the next.
const GAP_NS: (i64, i64) = (20 * MS_NS, 300 * MS_NS);
/// Range of the duration of a fault that the members' timeouts do not concern.
const OUTAGE_NS: (i64, i64) = (50 * MS_NS, 1_500 * MS_NS);
/// One in this many faults is reserved for the caller's services, whether or not it has any.
const SERVICE_ONE_IN: u64 = 4;

/// A moment in the life of a command of the caller.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Trigger {
    /// It is on its way to the node.
    Sent,
    /// It is committed, and its response has not arrived.
    Committed,
}

/// A fault that has yet to be injected. Its times are on the clients' clock.
#[derive(Clone, Copy, Default)]
pub(super) struct ScheduledFault {
    pub number: u64,
    /// `None` for a fault of a service.
    pub fault: Option<Fault>,
    pub trigger: Option<Trigger>,
    pub earliest_ns: i64,
    pub latest_ns: i64,
    pub duration_ns: i64,
    /// The seed of its target and other details.
    pub seed: u64,
}

/// An endless sequence of faults.
pub(super) struct FaultSchedule {
    pub next: ScheduledFault,
    random: Random,
    /// The enabled faults, each repeated in proportion to its weight.
    mix: Vec<Fault>,
    /// `None` for a single node.
    cluster: Option<Timeouts>,
}

impl FaultSchedule {
    pub fn new(config: &WorldConfig, timeouts: Timeouts) -> Self {
        let cluster = (config.nodes > 1).then_some(timeouts);
        let repeated = |fault| vec![fault; weight(fault, cluster.is_some())];
        let mix = config.faults.injectable().into_iter().flat_map(repeated).collect();
        let mut schedule = Self { next: ScheduledFault::default(), random: Random::new(!config.seed), mix, cluster };
        schedule.pop();
        schedule
    }

    /// Returns the next fault, and draws its successor.
    pub fn pop(&mut self) -> ScheduledFault {
        let last = self.next;
        let earliest_ns = last.latest_ns + self.recovery_ns(last) + self.random.between(GAP_NS.0, GAP_NS.1);
        let fault = self.random.pick(&self.mix).filter(|_| !self.random.one_in(SERVICE_ONE_IN));
        let trigger = fault.and_then(|fault| self.random.pick(triggers(fault))?);
        self.next = ScheduledFault {
            number: last.number + 1,
            fault,
            trigger,
            earliest_ns,
            latest_ns: earliest_ns + trigger.map_or(0, |_| WINDOW_NS),
            duration_ns: self.duration_ns(fault),
            seed: self.random.next_u64(),
        };
        last
    }

    fn duration_ns(&mut self, fault: Option<Fault>) -> i64 {
        use Fault::{Crash, Cut, PowerCut, Restart, SlowConsumer, StalledDisk, TornWrite};
        let timeout_ns = match (fault, self.cluster) {
            (Some(Crash | Restart | TornWrite | PowerCut), _) => return process_start_ns(&mut self.random),
            (None | Some(Cut | SlowConsumer), _) | (_, None) => return self.random.between(OUTAGE_NS.0, OUTAGE_NS.1),
            (Some(StalledDisk), Some(timeouts)) => timeouts.stall_ns,
            (_, Some(timeouts)) => timeouts.election_ns,
        };
        self.random.between(timeout_ns / 4, 3 * timeout_ns)
    }

    /// Draws the time without new faults after this one. Some faults overlap, but the venue is usually available.
    fn recovery_ns(&mut self, last: ScheduledFault) -> i64 {
        use Fault::*;
        let (min_percent, max_percent) = match last.fault {
            None if self.mix.is_empty() => (100, 300),
            None | Some(Reconnect | Corrupt | DuplicateCommand | Takeover | ClockBack | OldStreams) => return 0,
            Some(SlowDisk | Duplicate | Garbage | ClockSkew) => return 0,
            Some(PowerCut) => (150, 250),
            Some(Crash | Restart | FullDisk) if self.cluster.is_none() => (150, 250),
            Some(Cut | SlowConsumer) => (100, 150),
            Some(_) => (40, 110),
        };
        last.duration_ns / 100 * self.random.between(min_percent, max_percent)
    }
}

/// Returns a fault's relative frequency. A test meets few faults, so those that its clients notice are preferred.
fn weight(fault: Fault, is_cluster: bool) -> usize {
    match fault {
        Fault::Crash | Fault::Pause | Fault::Cut if is_cluster => 9,
        Fault::Cut => 5,
        Fault::Crash | Fault::Partition | Fault::Reconnect => 3,
        Fault::Restart | Fault::SlowConsumer => 2,
        _ => 1,
    }
}

/// Returns the equally likely triggers of a fault.
fn triggers(fault: Fault) -> &'static [Option<Trigger>] {
    use Fault::*;
    match fault {
        Crash | PowerCut | Cut | Reconnect | SlowConsumer => {
            &[None, Some(Trigger::Sent), Some(Trigger::Committed), Some(Trigger::Committed)]
        }
        Corrupt | DuplicateCommand => &[Some(Trigger::Sent)],
        Restart | Pause | Partition | TornWrite => &[None, Some(Trigger::Sent)],
        _ => &[None],
    }
}
