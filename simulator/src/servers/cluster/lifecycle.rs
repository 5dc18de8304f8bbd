//! The life of a member's process: it starts, stops, crashes, fails, and leaves Raft to copy blocks.

use super::copying::CopyJob;
use super::{Cluster, Condition, Process, damage};
use crate::actors::member::SimulatedMember;
use crate::actors::outbound::Outbound;
use crate::actors::users::assignments;
use crate::checkers::consensus::CLUSTER_ID;
use crate::context::Context;
use crate::environment::member_disk::WriteOutcome;
use crate::environment::random::Random;
use crate::faults::Fault;
use crate::report::Count;
use crate::timing::Timing;
use cluster::catch_up::Purpose;
use cluster::config::{ClusterConfig, EpochConfig, PRESENCE_TIMEOUT_NS};
use cluster::consensus::StoredLog;
use cluster::error::MemberError;
use cluster::member::Member;
use sequencer::replica::Replica;
use sequencer::sequencer::SequencerConfig;

/// The stall timeout, in election timeouts, as by default in production.
const STALL_TIMEOUTS: i64 = 2;

impl Cluster {
    /// Runs one step of a machine whose member is not running.
    pub(super) fn recover(&mut self, index: usize, context: &mut Context) {
        context.network.cut_all(index);
        self.network.discard(index, context.now_ns);
        match self.hosts[index].process {
            _ if self.has_failed(index) => {} // it has stopped permanently
            Process::Down { until_ns } if context.now_ns >= until_ns => self.start(index, context),
            Process::Copying => {
                let has_ended = self.copy(index, context);
                if has_ended {
                    self.start(index, context);
                }
            }
            _ => {}
        }
    }

    fn start(&mut self, index: usize, context: &mut Context) {
        // A start reads the blocks after the snapshot, and after a crash also some before it.
        let host = &mut self.hosts[index];
        let history = &host.disk.image.history;
        let is_damaged =
            history.damaged.last().is_some_and(|block| *block > history.snapshot || context.random.one_in(2));
        host.copy_job = is_damaged.then(|| CopyJob::new(Purpose::Repair, 0, self.profile.election_timeout_ns));
        if is_damaged {
            host.process = Process::Copying;
            return;
        }
        // Like a catch-up, a peer's snapshot can make up for the loss before any heartbeat reveals it.
        if let Condition::RolledBack { heartbeat, .. } = host.condition
            && host.disk.image.checkpointed >= heartbeat.commit
        {
            return self.end_rollback(index, context);
        }
        if context.random.one_in(2) {
            self.checkpoint_committed(index, context);
        }
        self.check_disk(index, context);
        let (config, epoch_config) = self.configs(index, context.timing);
        let host = &mut self.hosts[index];
        let image = &host.disk.image;
        let Ok(wal) = image.recover() else { return };
        let segments = &self.checker.log()[..image.checkpointed as usize];
        let (replica, has_valid_hash) = match host.condition {
            Condition::Diverged(seq) => (damage::replay_diverging(segments, seq, self.sequencer), false),
            _ => (replay(segments), true),
        };
        let stored = StoredLog {
            checkpointed: self.checker.end_at(image.checkpointed),
            file: &image.file,
            wal,
            lost: image.lost,
            salvaged: &image.salvaged,
        };
        host.booted_ns = context.now_ns - context.random.between(0, 1_000_000_000_000);
        let outbound = Outbound::new(Random::new(context.random.next_u64()));
        let core = Member::new(config, epoch_config, stored, replica, outbound, host.now(context.now_ns));
        host.process =
            Process::Running(SimulatedMember::new(core, index, self.profile.block_bytes, has_valid_hash).into());
    }

    fn configs(&self, index: usize, timing: Timing) -> (ClusterConfig, EpochConfig) {
        let config = ClusterConfig {
            cluster: CLUSTER_ID,
            id: self.hosts[index].id,
            peers: self.peers_of(index),
            first_membership: self.hosts[index].first_membership,
            election_timeout_ns: self.profile.election_timeout_ns,
            stall_timeout_ns: match timing {
                Timing::Fast => STALL_TIMEOUTS * self.profile.election_timeout_ns,
                Timing::Production(timeouts) => timeouts.stall_ns,
            },
            presence_timeout_ns: PRESENCE_TIMEOUT_NS / timing.clock_rate(),
            retained_bytes: self.profile.retained_bytes,
            settings_digest: 0,
        };
        let sequencer = SequencerConfig { logic_version: self.hosts[index].release, ..self.sequencer };
        let assigned = assignments().to_vec();
        (
            config,
            EpochConfig {
                sequencer,
                assigned,
                granted: Vec::new(),
                users: Default::default(),
                listed_users_only: false,
            },
        )
    }

    /// Moves the blocks through the newest record's commit index to the segments, as opening a journal does.
    fn checkpoint_committed(&mut self, index: usize, context: &mut Context) {
        let image = &mut self.hosts[index].disk.image;
        let Ok(wal) = image.recover() else { return };
        for location in wal.blocks.into_iter().take_while(|location| location.index <= wal.state.commit) {
            if let Err(description) = self.checker.check_published(index, image, location) {
                return context.checker.report_violation(|| description);
            }
            image.checkpointed = location.index;
        }
    }

    /// Kills a member's process, which starts again at `until_ns`. A write in progress is kept, lost or torn.
    pub(super) fn crash(&mut self, index: usize, until_ns: i64, context: &mut Context) {
        let outcomes = [WriteOutcome::Kept, WriteOutcome::Lost, WriteOutcome::Torn];
        let count = if self.profile.faults.has(Fault::TornWrite) { 3 } else { 2 };
        self.crash_with(outcomes[context.random.below(count) as usize], index, until_ns, context);
    }

    pub(super) fn crash_with(&mut self, outcome: WriteOutcome, index: usize, until_ns: i64, context: &mut Context) {
        if matches!(self.hosts[index].process, Process::Down { .. }) {
            return;
        }
        context.report.count(Count::Crashes);
        if self.hosts[index].disk.is_writing() {
            context.report.count(match outcome {
                WriteOutcome::Kept => Count::CommitsKept,
                WriteOutcome::Lost => Count::CommitsLost,
                WriteOutcome::Torn | WriteOutcome::TornWithoutHeader => Count::TornWrites,
            });
        }
        self.end_process(index, outcome, Process::Down { until_ns }, context);
    }

    pub(super) fn finish_stop(&mut self, index: usize, context: &mut Context) {
        context.report.count(Count::Restarts);
        self.end_process(index, WriteOutcome::Lost, Process::Down { until_ns: self.hosts[index].restart_ns }, context);
    }

    fn end_process(&mut self, index: usize, outcome: WriteOutcome, next: Process, context: &mut Context) {
        self.crash_disk(index, outcome, context);
        let host = &mut self.hosts[index];
        (host.process, host.paused_until_ns) = (next, 0);
        context.network.cut_all(index);
        self.check_disk(index, context);
        self.detect_exit(index, context);
        self.delay_start(index, context);
    }

    /// Handles the error that has ended a member's duty cycles. Only a damaged member may stop.
    pub(super) fn fail(&mut self, index: usize, error: MemberError, context: &mut Context) {
        let counter = match (&error, &self.hosts[index].condition) {
            (MemberError::Behind { index: through, .. }, Condition::Intact | Condition::Diverged(_)) => {
                context.report.count(Count::CatchUps);
                let job = CopyJob::new(Purpose::CatchUp, *through, self.profile.election_timeout_ns);
                self.hosts[index].copy_job = Some(job);
                return self.end_process(index, WriteOutcome::Kept, Process::Copying, context);
            }
            (MemberError::Behind { .. }, Condition::RolledBack { .. }) => return self.end_rollback(index, context),
            // An upgrade does not check a learner that joins later, so restart it with the new release.
            (MemberError::NewerLogic { logic_version }, _) if !self.checker.was_upgraded_with(self.hosts[index].id) => {
                self.hosts[index].release = *logic_version;
                return self.end_process(index, WriteOutcome::Kept, Process::Down { until_ns: 0 }, context);
            }
            (MemberError::LostBlocks { .. }, Condition::RolledBack { .. }) => Count::RollbacksFound,
            (MemberError::Wiped { .. }, Condition::Wiped) => Count::WipesFound,
            (MemberError::Diverged { agreed_seq, seq }, Condition::Diverged(first))
                if (agreed_seq + 1..=*seq).contains(first) =>
            {
                Count::DivergencesFound
            }
            _ => {
                return context
                    .checker
                    .report_violation(|| format!("member {} failed: {error:?}", self.hosts[index].id));
            }
        };
        context.report.count(counter);
        self.end_process(index, WriteOutcome::Kept, Process::Down { until_ns: 0 }, context);
        self.hosts[index].condition = Condition::Failed;
    }
}

fn replay(blocks: &[Vec<u8>]) -> Replica {
    let mut replica = Replica::default();
    for block in blocks {
        replica.apply_block(block, |_, _, _| {}).expect("the checker has executed the block");
    }
    replica
}
