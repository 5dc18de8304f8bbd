//! Injects the faults of a cluster's machines and of the network between them.

use super::{Cluster, Process};
use crate::checkers::consensus::CLUSTER_ID;
use crate::context::Context;
use crate::environment::member_disk::{DiskFaults, WriteOutcome};
use crate::environment::peer_network::{Link, PeerMessage};
use crate::faults::Fault;
use crate::report::Count;
use cluster::ports::Lane;

/// Maximum error of a wall clock. It far exceeds a run's length, so a jump cannot be mistaken for slewing.
const SKEW_NS_MAX: i64 = 50_000_000_000;

impl Cluster {
    /// Injects a fault. Without a `target` it hits the leader half of the time. A lasting fault ends at `end_ns`.
    pub fn inject(&mut self, fault: Fault, target: Option<usize>, end_ns: i64, context: &mut Context) {
        let random = &mut context.random;
        let leader = self.leader().filter(|_| random.one_in(2));
        let index = target.or(leader).unwrap_or_else(|| random.below(self.hosts.len() as u64) as usize);
        let is_aimed = target.is_some();
        if !is_aimed && random.one_in(if fault == Fault::Crash { 2 } else { 8 }) {
            self.suspect(index, random.between(0, self.profile.election_timeout_ns / 3));
        }
        match fault {
            Fault::Crash => self.crash(index, end_ns, context),
            Fault::TornWrite => self.crash_with(WriteOutcome::Torn, index, end_ns, context),
            Fault::PowerCut => self.cut_power(end_ns, context),
            Fault::Restart => self.stop(index, end_ns, context),
            Fault::Pause => self.pause(index, is_aimed, end_ns, context),
            Fault::SlowDisk | Fault::FullDisk | Fault::StalledDisk => {
                let hits_all = !is_aimed && random.one_in(4);
                for index in if hits_all { 0..self.hosts.len() } else { index..index + 1 } {
                    impair_disk(&mut self.hosts[index].disk.faults, fault, end_ns, context);
                }
            }
            Fault::BitRot => self.inject_bit_rot(index, end_ns, context),
            Fault::SegmentRot => self.damage_segments(index, end_ns, context),
            Fault::Rollback => self.roll_back(index, context),
            Fault::Wipe => self.wipe(index, end_ns, context),
            Fault::Diverge => self.diverge(index, end_ns, context),
            Fault::ClockSkew => {
                self.set_skew(index, random.between(-SKEW_NS_MAX, SKEW_NS_MAX));
                context.report.count(Count::ClockSkews);
            }
            Fault::Loss => self.impair_links(index, |link| link.lossy_until_ns = end_ns),
            Fault::Delay => self.impair_links(index, |link| link.slow_until_ns = end_ns),
            Fault::Duplicate => self.impair_links(index, |link| link.duplicating_until_ns = end_ns),
            Fault::Reorder => self.impair_links(index, |link| link.reordering_until_ns = end_ns),
            Fault::Garbage => self.send_garbage(index, context),
            Fault::Partition | Fault::OneWay | Fault::PartialPartition => {
                self.partition(fault, index, is_aimed, end_ns, context)
            }
            Fault::SmallMtu => self.shrink_mtu(index, end_ns, context),
            Fault::ClientCut => {
                context.network.unreachable_until_ns.insert(index, end_ns);
                context.report.count(Count::ClientCuts);
            }
            Fault::WrongClock => self.reset_clock(index, end_ns, context),
            Fault::LastRecord => self.corrupt_last_record(index, end_ns, context),
            Fault::Transfer => self.transfer(context),
            Fault::Reconfigure => self.reconfigure(context),
            Fault::Upgrade => self.upgrade(end_ns, context),
            other => unreachable!("{other:?} is not a fault of a cluster's machines"),
        }
    }

    /// Clears the lasting faults, and lets the members that are down start.
    pub fn clear_faults(&mut self) {
        self.network.heal();
        for host in &mut self.hosts {
            (host.disk.faults, host.paused_until_ns, host.restart_ns) = (DiskFaults::default(), 0, 0);
            if let Process::Down { until_ns } = &mut host.process {
                *until_ns = 0;
            }
        }
    }

    /// Makes every member suspect, rightly or not, that the member with this index has failed.
    pub fn suspect(&mut self, index: usize, silence_ns: i64) {
        let id = self.hosts[index].id;
        for host in &mut self.hosts {
            if let Process::Running(member) = &mut host.process {
                member.core.consensus.suspect(id, silence_ns);
            }
        }
    }

    pub(super) fn cut_power(&mut self, end_ns: i64, context: &mut Context) {
        context.report.count(Count::PowerCuts);
        for index in 0..self.hosts.len() {
            let until_ns = context.random.between(context.now_ns, end_ns);
            self.crash(index, until_ns, context);
        }
    }

    pub(super) fn stop(&mut self, index: usize, end_ns: i64, context: &mut Context) {
        let host = &mut self.hosts[index];
        let now = host.now(context.now_ns);
        if let Process::Running(member) = &mut host.process {
            member.core.stop(now);
            host.restart_ns = end_ns;
        }
    }

    /// Suspends a process. Its peers' messages either wait for it, or its links stay blocked until an election timeout
    /// after it resumes, so that a leader resumes without knowing of its successor.
    fn pause(&mut self, index: usize, is_aimed: bool, end_ns: i64, context: &mut Context) {
        self.hosts[index].paused_until_ns = end_ns;
        context.report.count(Count::Pauses);
        if !is_aimed && context.random.one_in(2) {
            let until_ns = end_ns + self.profile.election_timeout_ns;
            self.impair_links(index, |link| link.blocked_until_ns = until_ns);
        }
    }

    /// Keeps a paused leader paused while its newly elected successor hands over, so that it finds the blocks of two
    /// later terms when it resumes. Returns true if the caller must stop that successor.
    pub(super) fn extend_leader_pause(&mut self, context: &mut Context) -> bool {
        let Some(host) = self.leader().map(|index| &mut self.hosts[index]) else { return false };
        let should_extend = context.now_ns < host.paused_until_ns
            && self.profile.faults.has(Fault::Restart)
            && !context.random.one_in(4);
        if should_extend {
            host.paused_until_ns = host.paused_until_ns.max(context.now_ns + self.profile.election_timeout_ns);
        }
        should_extend
    }

    fn impair_links(&mut self, index: usize, impair: impl Fn(&mut Link)) {
        for other in 0..self.hosts.len() {
            impair(&mut self.network.links[index][other]);
            impair(&mut self.network.links[other][index]);
        }
    }

    /// Blocks links around a member. If the fault has an explicit target (`is_aimed`), a partition isolates just that
    /// member; otherwise, in a cluster of five, a second member may be cut off with it.
    fn partition(&mut self, fault: Fault, index: usize, is_aimed: bool, end_ns: i64, context: &mut Context) {
        let (random, count) = (&mut context.random, self.hosts.len());
        let other = (index + 1 + random.below(count as u64 - 1) as usize) % count;
        let side = [index, if count > 3 && !is_aimed && random.one_in(2) { other } else { index }];
        let (is_outbound, has_back_pressure) = (random.one_in(2), random.one_in(2));
        for (first, second) in (0..count).flat_map(|first| (0..count).map(move |second| (first, second))) {
            let directions: &[_] = match fault {
                Fault::Partition if side.contains(&first) && !side.contains(&second) => &[true, false],
                Fault::OneWay if first == index => &[is_outbound],
                Fault::PartialPartition if first == index && second == other => &[true, false],
                Fault::PartialPartition if count > 3 && first < second && random.one_in(3) => &[true, false],
                _ => &[],
            };
            for is_forward in directions {
                let (from, to) = if *is_forward { (first, second) } else { (second, first) };
                let link = &mut self.network.links[from][to];
                (link.blocked_until_ns, link.has_back_pressure) = (end_ns, has_back_pressure);
            }
        }
        context.report.count(Count::Partitions);
    }

    /// Sends random bytes, or a copy of a message in transit that is truncated, names another cluster, or has an
    /// unknown sender. Bit flips are left out, because TLS detects them.
    fn send_garbage(&mut self, index: usize, context: &mut Context) {
        let (random, to, count) = (&mut context.random, self.hosts[index].id, self.hosts.len());
        let bytes = (0..1 + random.below(200)).map(|_| random.next_u64() as u8).collect();
        let noise =
            PeerMessage { from: self.hosts[(index + 1) % count].id, to, lane: Lane::Control, bytes, is_garbage: true };
        let mut message = self.network.last_message_to(index).filter(|_| !random.one_in(4)).cloned().unwrap_or(noise);
        let cluster_offset = message.bytes.windows(CLUSTER_ID.len()).position(|window| window == CLUSTER_ID);
        match (random.below(3), cluster_offset) {
            (_, None) => {}
            (0, Some(offset)) => message.bytes[offset] ^= 1,
            (1, _) => message.bytes.truncate(random.below(message.bytes.len() as u64) as usize),
            _ => message.from = if random.one_in(2) { to } else { u16::MAX.into() },
        }
        self.network.deliver(PeerMessage { is_garbage: true, ..message }, context.now_ns);
    }
}

fn impair_disk(faults: &mut DiskFaults, fault: Fault, end_ns: i64, context: &mut Context) {
    let (until_ns, counter) = match fault {
        Fault::SlowDisk => (&mut faults.slow_until_ns, Count::SlowDisks),
        Fault::FullDisk => (&mut faults.full_until_ns, Count::FullDisks),
        _ => (&mut faults.stalled_until_ns, Count::StalledDisks),
    };
    *until_ns = end_ns;
    context.report.count(counter);
}
