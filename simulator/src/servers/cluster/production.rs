//! A cluster's machines under production timing: when they wake, and how they detect a dead leader.

use super::{Cluster, Process};
use crate::context::Context;
use crate::environment::peer_network::machine_of;
use crate::timing::{RETRY_NS, Timing, due_or_retry_ns, process_start_ns};
use client::config::{MS_NS, SECOND_NS};

/// Range of the time in which the kernel ends a process and closes its ports. It is most of a measured failover.
const PROCESS_EXIT_NS: (i64, i64) = (10 * MS_NS, 30 * MS_NS);
/// Interval at which a machine without a process discards its messages.
const DISCARD_INTERVAL_NS: i64 = 10 * SECOND_NS;

impl Cluster {
    /// Returns the time of a machine's next step. Its last was at `ran_ns`.
    pub fn due_ns(&self, index: usize, ran_ns: i64, context: &Context) -> i64 {
        let host = &self.hosts[index];
        let process_ns = match &host.process {
            _ if self.has_failed(index) => ran_ns + DISCARD_INTERVAL_NS,
            Process::Down { until_ns } => (*until_ns).min(ran_ns + DISCARD_INTERVAL_NS),
            Process::Copying => ran_ns + RETRY_NS,
            Process::Running(member) if !member.is_idle => ran_ns,
            Process::Running(_) if host.copy_job.is_some() => ran_ns + RETRY_NS,
            Process::Running(member) => due_or_retry_ns(member.due_ns, ran_ns)
                .min(self.network.due_ns(index))
                .min(context.network.due_ns(index, ran_ns)),
        };
        process_ns.max(host.paused_until_ns).min(host.disk.due_ns())
    }

    /// Makes a duty cycle of every running member due.
    pub fn wake(&mut self) {
        for host in &mut self.hosts {
            if let Process::Running(member) = &mut host.process {
                member.is_idle = false;
            }
        }
    }

    /// Keeps a member that is down from running before a process could have started.
    pub fn delay_start(&mut self, index: usize, context: &mut Context) {
        if let (Process::Down { until_ns }, Timing::Production(_)) = (&mut self.hosts[index].process, context.timing) {
            *until_ns = (*until_ns).max(context.now_ns + process_start_ns(&mut context.random));
        }
    }

    /// Reports the end of a process to the peers that reach its machine, as their failure detectors would.
    pub(super) fn detect_exit(&mut self, index: usize, context: &mut Context) {
        let (Process::Down { .. }, Timing::Production(timeouts)) = (&self.hosts[index].process, context.timing) else {
            return;
        };
        let silence_ns = context.random.between(PROCESS_EXIT_NS.0, PROCESS_EXIT_NS.1) + timeouts.dead_process_ns;
        let id = self.hosts[index].id;
        for peer in 0..self.hosts.len() {
            if self.network.connects(index, peer, context.now_ns)
                && let Some(member) = self.member_mut(peer)
            {
                member.consensus.suspect(id, silence_ns);
            }
        }
        self.wake();
    }

    /// Lets a member suspect a leader whose machine acknowledges no probes. That of a hung process still does. So does
    /// one behind a test's own partition, which has no end, because the relays of the `cluster` fixture do.
    pub(super) fn probe_leader(&mut self, index: usize, context: &Context) {
        let (machines, now_ns) = (self.hosts.len(), context.now_ns);
        let (Process::Running(member), Timing::Production(timeouts)) = (&mut self.hosts[index].process, context.timing)
        else {
            return;
        };
        let leader = member.core.consensus.leader();
        let is_acknowledged = |machine| {
            self.network.connects(index, machine, now_ns)
                || self.network.links[index][machine].blocked_until_ns == i64::MAX
        };
        if leader == 0 || is_acknowledged(machine_of(leader, machines)) {
            member.leader_unreachable_since_ns = None;
        } else if now_ns - *member.leader_unreachable_since_ns.get_or_insert(now_ns) >= timeouts.dead_machine_ns {
            member.core.consensus.suspect(leader, timeouts.dead_machine_ns);
        }
    }
}
