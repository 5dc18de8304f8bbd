//! The liveness trial of a cluster. When the random faults end, one machine gets a fault that does not, and a new
//! production client must still trade within a bound.

use super::World;
use crate::actors::link_client::LinkClient;
use crate::actors::workload::define_instrument;
use crate::environment::random::Random;
use crate::environment::transport::clock_ns;
use crate::faults::Fault;
use crate::report::Count;
use crate::timing::CLOCK_RATE;
use client::config::{Claim, Config, SECOND_NS};
use client::link::Slot;

/// The faults that a machine may keep.
const LASTING_FAULTS: [Fault; 5] =
    [Fault::ClientCut, Fault::SmallMtu, Fault::StalledDisk, Fault::Partition, Fault::Crash];
/// The bound, on the client's clock. It covers a probation that an earlier fault has begun.
const BOUND_NS: i64 = 20 * SECOND_NS;

/// A trial in progress. Its client is the world's last link.
pub struct Trial {
    fault: Fault,
    machine: usize,
    deadline_ns: i64,
    slot: Slot,
}

impl World {
    /// Begins a trial after [`World::clear_faults`], unless the world is not bound to trade with the chosen fault.
    pub fn begin_trial(&mut self) -> Option<Trial> {
        let leader = self.cluster()?.leader();
        let random = &mut self.context.random;
        let fault = random.pick(&LASTING_FAULTS).filter(|fault| self.config.faults.has(*fault))?;
        let machine = leader.filter(|_| !random.one_in(4)).unwrap_or(random.below(self.config.nodes as u64) as usize);
        self.cluster()?.must_trade_without(Some(machine)).then_some(())?;
        self.inject_for((fault, Some(machine)), BOUND_NS);
        let (_, slot) = self.add_link();
        Some(Trial { fault, machine, deadline_ns: self.now_ns() + BOUND_NS / CLOCK_RATE, slot })
    }

    /// Adds a production client with one session, which begins to log on. Returns its index and that session.
    pub fn add_link(&mut self) -> (usize, Slot) {
        let (nodes, now_ns) = (self.config.nodes, clock_ns(self.now_ns()));
        let members = (1..=nodes).map(|id| format!("node {id}")).collect();
        let config = Config { members, is_cluster: true, recorders: nodes, ..Config::default() };
        let mut client = LinkClient::new(Random::new(self.context.random.next_u64()), config);
        client.link.open(now_ns);
        let slot = client.link.add_session(Claim::new(self.context.random.next_u64()), None);
        client.link.log_on(slot, now_ns).expect("the link is open");
        self.links.push(client);
        (self.links.len() - 1, slot)
    }

    /// Returns a production client.
    pub fn link(&mut self, index: usize) -> &mut LinkClient {
        &mut self.links[index]
    }

    /// Runs one step of a trial. Returns true if that has ended it, and its fault.
    pub fn step_trial(&mut self, trial: &mut Trial) -> bool {
        self.step_without_faults();
        let Trial { fault, machine, deadline_ns, slot } = *trial;
        let link = &mut self.links.last_mut().expect("the trial has a client").link;
        let session = link.session(slot);
        if session.acked_through() == Ok(1) {
            self.context.report.count(Count::TrialsPassed);
        } else if self.context.now_ns < deadline_ns {
            if session.is_logged_on() && session.next_number() == Ok(1) {
                link.push_body(slot, &define_instrument(1)).expect("the command is valid");
                link.flush();
            } else if !session.is_logged_on() && !session.is_logging_on() {
                self.remove_last_link(); // its session has expired
                trial.slot = self.add_link().1;
            }
            return false;
        } else if self.cluster().is_some_and(|cluster| cluster.must_trade_without(Some(machine))) {
            let (name, members) = (fault.name(), self.servers.describe());
            let text = || format!("no client trades while machine {} has the fault {name}: {members}", machine + 1);
            self.context.checker.report_violation(text);
        }
        self.remove_last_link();
        self.clear_faults();
        true
    }

    fn remove_last_link(&mut self) {
        if let Some(mut client) = self.links.pop() {
            client.wire.abandon(&mut self.context);
        }
    }

    /// Returns true, and counts that, if a cluster rightly waits for an operator.
    pub fn ends_waiting(&mut self) -> bool {
        let is_waiting = self.cluster().is_some_and(|cluster| cluster.waits_for_lost_blocks());
        self.context.report.add(Count::EndedWaiting, is_waiting.into());
        is_waiting
    }
}
