//! A node's main thread: runs the core's duty cycle over Aeron and the journal thread, and does the housekeeping.

use super::Node;
use super::counters::Counters;
use super::handoff::{CommitTracker, JournalHandoff};
use super::idle::AgentIdle;
use super::ingress::Ingress;
use super::notices::WarningThrottle;
use super::readers::Readers;
use super::relief::{Duty, OnDuty, with_relief};
use super::statistics::CommandStatistics;
use crate::clock::Clock;
use crate::error::Error;
use sequencer::node::responses::FlushState;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

/// Interval of a busy agent's housekeeping: counters and new connections. It also precedes each park.
const HOUSEKEEPING_INTERVAL_NS: i64 = 1_000_000;
/// Interval at which the per-reason and latency counters are published. No park outlasts it.
const DETAILS_INTERVAL_NS: i64 = 100_000_000;
/// Time that a stopping node gives clients to read its last messages.
const LINGER_NS: i64 = 1_000_000_000;

/// The state of a node's main thread.
pub struct Agent {
    /// The node core.
    pub node: Node,
    ingress: Ingress,
    counters: Counters,
    readers: Readers,
    commits: CommitTracker,
    statistics: CommandStatistics,
    idle: AgentIdle,
    clock: Clock,
    /// Offset of the wall clock from the log's time.
    wall_ahead_ns: i64,
    housekeeping_ns: i64,
    details_ns: i64,
    warnings: WarningThrottle,
}

// SAFETY: the agent's pointers are to Aeron objects and counters, which any one thread at a time may use. It holds
// every clone of its reference-counted frames, so they change threads together.
unsafe impl Send for Agent {}

/// An agent with its journal.
struct NodeDuty<'a> {
    agent: &'a mut Agent,
    handoff: &'a JournalHandoff,
}

impl Duty for NodeDuty<'_> {
    type End = Error;

    fn relieve(&mut self) -> Result<Duration, Error> {
        if self.handoff.is_stopping() {
            self.agent.node.drain();
        }
        let work = self.agent.duty_cycle(self.handoff)?;
        let Agent { node, idle, clock, .. } = self.agent;
        let until_due_ns = node.due_ns().saturating_sub(clock.now_ns()).min(DETAILS_INTERVAL_NS);
        Ok(idle.next_cycle(work, until_due_ns, node.egress.connections.must_poll()))
    }
}

fn run_until_stopped(duty: &mut OnDuty<NodeDuty>) -> Result<(), Error> {
    let handoff = duty.handoff;
    while !handoff.is_stopping() {
        let inline = duty.agent.commits.inline.take();
        if let Some(index) = inline {
            duty.blocking(|| handoff.append_inline(index))?;
        }
        let work = duty.agent.duty_cycle(handoff)?;
        if inline.is_some() {
            handoff.wake_followers(); // after the responses, because they may take this core
        }
        duty.agent.idle_after(work.max(usize::from(inline.is_some())), handoff)?;
    }
    duty.agent.drain(handoff)
}

impl Agent {
    /// Creates an agent, ready to run.
    pub fn new(
        node: Node,
        ingress: Ingress,
        counters: Counters,
        readers: Readers,
        idle: AgentIdle,
        clock: Clock,
    ) -> Self {
        Self {
            node,
            ingress,
            counters,
            readers,
            commits: CommitTracker::default(),
            statistics: CommandStatistics::default(),
            idle,
            clock,
            wall_ahead_ns: 0,
            housekeeping_ns: 0,
            details_ns: 0,
            warnings: WarningThrottle::default(),
        }
    }

    /// Runs until asked to stop, pinned to `core`.
    pub fn run(&mut self, handoff: &JournalHandoff, core: Option<usize>) -> Result<(), Error> {
        let duty = NodeDuty { agent: self, handoff };
        let outcome = catch_unwind(AssertUnwindSafe(|| with_relief(duty, &handoff.agent, core, run_until_stopped)));
        if outcome.is_err() {
            // It panics again if the first panic concerned the journal.
            catch_unwind(AssertUnwindSafe(|| self.persist_remaining(handoff))).ok();
        }
        handoff.end();
        self.statistics.end_cycle(self.clock.now_ns());
        self.publish(handoff);
        self.counters.publish_details(&self.node, &self.commits, &self.statistics);
        outcome.unwrap_or_else(|panic| Err(Error::of_panic(Some(self.node.sequencer.replica()), &*panic)))
    }

    /// Journals the stamped frames after a panic, without executing any. In `relaxed` mode the poison command may not
    /// be journaled yet, and only a journaled command can be inspected and skipped.
    fn persist_remaining(&mut self, handoff: &JournalHandoff) {
        let deadline_ns = self.clock.now_ns() + LINGER_NS;
        while !handoff.is_aborted() && self.clock.now_ns() < deadline_ns {
            let now_ns = self.clock.now_ns();
            if self.node.persist_remaining(&mut handoff.journal(&mut self.commits, now_ns)) {
                return;
            }
            self.commits.inline.take().inspect(|index| handoff.pass(*index));
            self.idle.strategy.after(0);
        }
    }

    #[inline]
    fn idle_after(&mut self, work: usize, handoff: &JournalHandoff) -> Result<(), Error> {
        let (index, block) = self.node.sequencer.upcoming_block();
        match work {
            0 if handoff.packs() && self.commits.open_block.step(index, block) => {}
            0 if self.idle.strategy.is_parking() => self.park(handoff)?,
            _ => self.idle.strategy.after(work),
        }
        Ok(())
    }

    fn park(&mut self, handoff: &JournalHandoff) -> Result<(), Error> {
        let now_ns = self.clock.now_ns();
        if self.housekeeping(now_ns, handoff)? == 0 {
            let until_due_ns = self.node.due_ns().min(self.details_ns).saturating_sub(now_ns);
            self.idle.park(until_due_ns, self.node.egress.connections.must_poll());
            self.clock.follow_wall(); // before the next stamp, so that a whole park's slew does not fall behind it
            self.housekeeping_ns = self.clock.now_ns() + HOUSEKEEPING_INTERVAL_NS;
        }
        Ok(())
    }

    /// Commits and executes everything that is stamped, and delivers its events.
    fn drain(&mut self, handoff: &JournalHandoff) -> Result<(), Error> {
        self.node.drain();
        let deadline_ns = self.clock.now_ns() + LINGER_NS;
        while !handoff.is_aborted() {
            let work = self.duty_cycle(handoff)?;
            self.commits.inline.take().inspect(|index| handoff.pass(*index));
            if self.node.is_finished() && (self.node.flush() == FlushState::Sent || self.clock.now_ns() > deadline_ns) {
                return Ok(());
            }
            self.idle.strategy.after(work);
        }
        Ok(())
    }

    #[inline]
    fn duty_cycle(&mut self, handoff: &JournalHandoff) -> Result<usize, Error> {
        let now_ns = self.clock.now_ns();
        self.statistics.end_cycle(now_ns);
        let mut journal = handoff.journal(&mut self.commits, now_ns);
        let stamped = self.node.sequencer.positions().stamped;
        let mut work = self.node.duty_cycle(now_ns, &mut self.ingress, &mut journal, &mut self.statistics)?;
        // The end of a lost connection is stamped after the cycle's write, so another cycle must follow.
        work = work.max(usize::from(self.node.sequencer.positions().stamped != stamped));
        if self.node.denied.is_some() {
            self.warnings
                .denied(&mut self.node, &mut self.ingress, now_ns)
                .inspect(|notice| handoff.notices.push(*notice));
        }
        if now_ns >= self.housekeeping_ns {
            self.housekeeping_ns = now_ns + HOUSEKEEPING_INTERVAL_NS;
            work += self.housekeeping(now_ns, handoff)?;
        }
        Ok(work)
    }

    fn housekeeping(&mut self, now_ns: i64, handoff: &JournalHandoff) -> Result<usize, Error> {
        let mut work = self.node.egress.connections.maintain(&mut self.ingress, now_ns)?;
        handoff.users.poll(|list| {
            let revoked = self.node.egress.connections.replace_users(list.users);
            self.node.sequencer.replace_users(&list.listed, &list.assigned, revoked.predicate());
            self.node.sequencer.grant_topics(&list.granted);
            self.node.sequencer.set_listed_users_only(list.listed_users_only);
            work += 1;
        });
        let persisted = self.node.sequencer.positions().persisted;
        self.node.throttler.intake_limit = self.readers.intake_limit(persisted, now_ns);
        self.wall_ahead_ns = self.clock.follow_wall();
        self.publish(handoff);
        if now_ns >= self.details_ns {
            self.details_ns = now_ns + DETAILS_INTERVAL_NS;
            self.counters.publish_details(&self.node, &self.commits, &self.statistics);
        }
        let notices = [self.warnings.sessions_low(&self.node), self.warnings.throttled(&self.node, now_ns)];
        notices.into_iter().flatten().for_each(|notice| handoff.notices.push(notice));
        Ok(work)
    }

    fn publish(&mut self, handoff: &JournalHandoff) {
        let is_intake_stopped = handoff.is_intake_stopped();
        self.counters.publish(&self.node, &self.commits, &self.statistics, self.wall_ahead_ns, is_intake_stopped);
    }
}
