//! Damage to segments, and the I/O of catch-up and repair. The production planner makes the decisions.

use super::{Cluster, Condition, Host, Process};
use crate::context::Context;
use crate::environment::peer_network::machine_of;
use crate::report::Count;
use cluster::catch_up::{CopyPlanner, Offer, Outcome, Purpose, SourceRole, Step, Survey, Timing};
use cluster::config::MemberId;
use messages::member_role::MemberRole;

/// Maximum blocks in a batch.
const BATCH_BLOCKS_MAX: i64 = 16;
/// A running member begins a background check once in this many duty cycles, on average.
const SCRUBS_ONE_IN: u64 = 128;

/// A catch-up or repair in progress.
pub(super) struct CopyJob {
    planner: CopyPlanner,
    purpose: Purpose,
    /// The last block of a catch-up, or the one that a scrub has found damaged.
    target: u64,
    resume_ns: i64,
}

impl CopyJob {
    pub(super) fn new(purpose: Purpose, target: u64, election_timeout_ns: i64) -> Box<Self> {
        let (retry_ns, rejoin_ns) = (election_timeout_ns / 20, election_timeout_ns);
        let timing = Timing { retry_ns, snapshot_delay_ns: rejoin_ns * 2 / 3, rejoin_ns, poll_ns: 0, behind_ns: 0 };
        Box::new(Self { planner: CopyPlanner::new(purpose, timing), purpose, target, resume_ns: 0 })
    }

    /// Returns the first and the last block to copy next. The last precedes the first if there is none.
    pub(super) fn missing(&self, host: &Host) -> (u64, u64) {
        let damaged = &host.disk.image.history.damaged;
        let block = match self.purpose {
            Purpose::Repair => damaged.first(),
            Purpose::Scrub => damaged.get(&self.target),
            Purpose::CatchUp | Purpose::Follow => return (host.disk.image.checkpointed + 1, self.target),
        };
        block.map_or((1, 0), |block| (*block, *block))
    }
}

impl Host {
    /// Returns true if it has this block, or a snapshot that covers it.
    fn can_replace(&self, block: u64) -> bool {
        self.disk.holds(block) || self.disk.image.history.snapshot >= block
    }
}

impl Cluster {
    /// Damages different blocks on every member, or sometimes the same one, which then only a snapshot can replace.
    /// The members keep running, or one or all of them crash.
    pub(super) fn damage_segments(&mut self, index: usize, until_ns: i64, context: &mut Context) {
        let (random, count) = (&mut context.random, self.hosts.len());
        let end = self.hosts[index].disk.image.checkpointed;
        let first = end.saturating_sub(random.below(8 * count as u64)).max(1);
        let is_shared = random.one_in(4);
        for (slot, host) in self.hosts.iter_mut().enumerate() {
            let image = &mut host.disk.image;
            if is_shared && slot == index {
                image.history.snapshot = end;
            }
            let blocks = if is_shared { [first; 2] } else { [slot, slot + count].map(|offset| first + offset as u64) };
            for block in blocks {
                if (image.history.truncated + 1..=image.checkpointed).contains(&block) {
                    context.report.add(Count::BlocksDamaged, image.history.damaged.insert(block).into());
                }
            }
        }
        match random.below(4) {
            0 => (0..count).for_each(|index| self.crash(index, until_ns, context)),
            1 => self.crash(index, until_ns, context),
            _ => {}
        }
    }

    /// Runs one step of a running member's background check, which visits the damaged blocks in order.
    pub(super) fn scrub(&mut self, index: usize, context: &mut Context) {
        let host = &self.hosts[index];
        let checked = match host.copy_job.as_ref().map(|job| job.target) {
            None if !host.disk.image.history.damaged.is_empty() && context.random.one_in(SCRUBS_ONE_IN) => 0,
            Some(block) if self.copy(index, context) => block,
            _ => return,
        };
        let host = &mut self.hosts[index];
        let next = host.disk.image.history.damaged.range(checked + 1..).next();
        host.copy_job = next.map(|block| CopyJob::new(Purpose::Scrub, *block, self.profile.election_timeout_ns));
    }

    fn intact_hosts(&self) -> impl Iterator<Item = &Host> {
        self.hosts.iter().filter(|host| matches!(host.condition, Condition::Intact))
    }

    /// Returns true if no running member has a damaged block that it could repair.
    pub(super) fn is_repaired(&self) -> bool {
        let running = self.hosts.iter().filter(|host| host.member().is_some());
        let mut damaged = running.flat_map(|host| &host.disk.image.history.damaged);
        !damaged.any(|block| self.intact_hosts().any(|host| host.disk.holds(*block)))
    }

    /// Returns true if these machines need no other to get past their damaged blocks.
    pub(super) fn can_repair_among<'a>(&self, hosts: impl Iterator<Item = &'a Host> + Clone) -> bool {
        let is_majority = hosts.clone().count() > self.hosts.len() / 2;
        let mut damaged = hosts.clone().flat_map(|host| &host.disk.image.history.damaged);
        damaged.all(|block| is_majority && hosts.clone().any(|host| host.can_replace(*block)))
    }

    /// Runs one step of a member's copy job. Returns true once that has ended.
    pub(super) fn copy(&mut self, index: usize, context: &mut Context) -> bool {
        let Some(mut job) = self.hosts[index].copy_job.take() else { return true };
        let ((first, last), now_ns) = (job.missing(&self.hosts[index]), context.now_ns);
        if now_ns >= job.resume_ns && self.hosts[index].disk.can_checkpoint() {
            match job.planner.step(now_ns, first..=last) {
                Step::Survey { .. } => job.planner.surveyed(self.survey(index, now_ns)),
                Step::Blocks(id) => job.planner.report(self.copy_blocks(index, id, first, context)),
                Step::Snapshot(id) => job.planner.report(self.copy_snapshot(index, id, first, context)),
                Step::OwnSnapshot => {
                    job.planner.report(self.copy_snapshot(index, self.hosts[index].id, first, context))
                }
                Step::Idle(pause_ns) | Step::Wait(pause_ns) => {
                    job.resume_ns = now_ns + pause_ns;
                    self.restore_if_lost(first);
                }
                Step::Done | Step::GiveUp => return true,
                Step::Forked => context.checker.report_violation(|| "a member reports a fork without one".into()),
            }
        }
        self.hosts[index].copy_job = Some(job);
        false
    }

    /// Returns the machine of member `id`, if its peer service responds to machine `index`.
    fn reach(&self, index: usize, id: MemberId, now_ns: i64) -> Option<&Host> {
        let other = machine_of(id, self.hosts.len());
        let host = &self.hosts[other];
        let is_serving = !matches!(host.process, Process::Down { .. }) && now_ns >= host.paused_until_ns;
        (host.id == id && is_serving && (index == other || self.network.connects(index, other, now_ns))).then_some(host)
    }

    fn survey(&self, index: usize, now_ns: i64) -> Survey {
        let offer = |host: &Host| {
            let role = match host.member().map(|member| member.status().role) {
                Some(MemberRole::Leader) => SourceRole::Leader,
                Some(MemberRole::Candidate) => SourceRole::Candidate,
                _ => SourceRole::Follower,
            };
            let history = &host.disk.image.history;
            Offer { id: host.id, role, first_index: history.truncated + 1, snapshot: history.snapshot }
        };
        let offers = self.peers_of(index).into_iter().filter_map(|id| self.reach(index, id, now_ns)).map(offer);
        let own_snapshot = self.hosts[index].disk.image.history.snapshot;
        Survey { offers: offers.collect(), members: self.hosts.len(), is_member: true, own_snapshot }
    }

    fn copy_blocks(&mut self, index: usize, id: MemberId, first: u64, context: &mut Context) -> Outcome {
        let Some(Host { disk, .. }) = self.reach(index, id, context.now_ns) else { return Outcome::Failed };
        let batch = context.random.between(1, BATCH_BLOCKS_MAX) as u64;
        let count = (first..first + batch).take_while(|block| disk.holds(*block)).count() as u64;
        if count == 0 {
            return if first <= disk.image.checkpointed { Outcome::Lost } else { Outcome::Absent };
        }
        let image = &mut self.hosts[index].disk.image;
        if image.history.damaged.remove(&first) {
            context.report.count(Count::BlocksRepaired);
        } else {
            image.checkpointed += count;
        }
        if count == batch { Outcome::Copied } else { Outcome::CopiedFew }
    }

    /// Gives up the history through block `first` for the snapshot of member `id`.
    fn copy_snapshot(&mut self, index: usize, id: MemberId, first: u64, context: &mut Context) -> Outcome {
        let snapshot = self.reach(index, id, context.now_ns).map(|host| host.disk.image.history.snapshot);
        let Some(snapshot) = snapshot.filter(|snapshot| *snapshot >= first) else { return Outcome::Failed };
        context.checker.require(self.member(index).is_none(), || "a running member has given up its history".into());
        let image = &mut self.hosts[index].disk.image;
        let truncated = if snapshot > image.checkpointed { snapshot } else { first };
        image.checkpointed = image.checkpointed.max(snapshot);
        (image.history.truncated, image.history.snapshot) = (truncated, snapshot.max(image.history.snapshot));
        image.history.damaged.retain(|block| *block > truncated);
        context.report.count(Count::SnapshotsInstalled);
        Outcome::Copied
    }

    /// Restores a block from a backup if no intact member has it or a later snapshot. Only then may the venue need an
    /// operator; any other wait that does not end fails the run.
    fn restore_if_lost(&mut self, block: u64) {
        if !self.intact_hosts().any(|host| host.can_replace(block)) {
            for host in &mut self.hosts {
                host.disk.image.history.damaged.remove(&block);
            }
        }
    }
}
