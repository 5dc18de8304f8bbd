//! Reports a member's state: counters, progress, and a log event for each change that an operator should know of.

use crate::control::{Control, LogEvent, PeerProgress, Progress};
use crate::{Member, peers::AeronPeers};
use cluster::config::MemberId;
use cluster::problem::Problem;
use engine::event::Event;
use sequencer::log::frame::SequencedFrame;
use sequencer::node::NodeObserver;
use sequencer::replica::{Applied, Replica};
use sequencer_io::node::counters::Counters;
use sequencer_io::node::handoff::CommitTracker;
use sequencer_io::node::statistics::CommandStatistics;
use std::collections::BTreeMap;

/// Interval at which the per-reason and latency counters are published.
const DETAILS_INTERVAL_NS: i64 = 100_000_000;
/// Minimum interval between warnings about invalid messages.
const REJECTION_INTERVAL_NS: i64 = 10_000_000_000;
/// Time for which members' settings may differ without a warning, as they do while a change spreads.
const DIFFERENCE_GRACE_NS: i64 = 3_000_000_000;
/// Use of the write-ahead log at which the supervisor is woken for a checkpoint. Large messages can fill the log
/// between two of its periodic checks.
const CHECKPOINT_WAKE_PERCENT: u64 = 12;

/// A member's statistics, and its state as last logged.
pub struct Reporter {
    counters: Counters,
    pub statistics: CommandStatistics,
    pub commits: CommitTracker,
    /// Steady time at which the detailed counters are next published.
    details_ns: i64,
    /// Steady time before which no further invalid message is logged.
    rejection_ns: i64,
    leader: MemberId,
    is_serving: bool,
    is_disk_healthy: bool,
    problem: Option<Problem>,
    /// The peers whose settings differ, each with the steady time at which that is logged.
    differing: BTreeMap<MemberId, i64>,
    /// The engine's status revision at which the removed users were reported.
    status_revision: Option<u64>,
    /// While the log is filling, the checkpoint after which the supervisor was woken for another.
    woken_after: Option<u64>,
}

impl Reporter {
    pub fn new(counters: Counters) -> Self {
        let (statistics, commits, differing) = Default::default();
        let (details_ns, rejection_ns) = (0, 0);
        Self {
            counters,
            statistics,
            commits,
            details_ns,
            rejection_ns,
            leader: 0,
            is_serving: false,
            is_disk_healthy: true,
            problem: None,
            differing,
            status_revision: None,
            woken_after: None,
        }
    }

    /// Publishes counters and progress, and logs changes.
    pub fn report(&mut self, member: &mut Member, peers: &mut AeronPeers, control: &Control, steady_ns: i64) {
        let progress = control.progress.try_lock(); // first, so that a supervisor woken by an event sees its effect
        self.log_changes(member, peers, control, steady_ns);
        self.publish_counters(member, steady_ns);
        let Ok(mut progress) = progress else { return };
        self.report_settings(member, &mut progress, control);
        let consensus = &member.consensus;
        (progress.status, progress.is_serving, progress.counts) = (member.status(), self.is_serving, consensus.counts);
        progress.problem = self.problem;
        progress.is_membership_committed = consensus.is_membership_committed();
        progress.logic_version = member.replica().map_or(0, Replica::logic_version);
        progress.wal_used_percent = consensus.wal_used_percent();
        let is_filling = progress.wal_used_percent >= CHECKPOINT_WAKE_PERCENT;
        if has_changed(&mut self.woken_after, is_filling.then(|| consensus.checkpointed())) && is_filling {
            control.wake_supervisor();
        }
        progress.peers.clear();
        progress.peers.extend(consensus.reports().iter().map(|report| PeerProgress {
            id: report.id,
            is_connected: consensus.recent(report).is_some(),
            status: report.status.map(|(status, _)| status).unwrap_or_default(),
        }));
    }

    fn report_settings(&mut self, member: &Member, progress: &mut Progress, control: &Control) {
        let Some(replica) = member.replica() else { return };
        let (settings, engine) = (replica.settings(), replica.engine());
        if settings.revision == 0 && has_changed(&mut self.status_revision, Some(engine.status_revision())) {
            progress.removed_users = engine.removed_users().copied().collect();
        }
        if settings.revision != progress.settings.revision {
            progress.setting_changes.append(&mut progress.settings.follow(settings));
            control.wake_supervisor();
        }
        if has_changed(&mut progress.enforced_revision, member.enforced_revision()) {
            control.wake_supervisor();
        }
    }

    fn publish_counters(&mut self, member: &mut Member, steady_ns: i64) {
        if steady_ns >= self.details_ns {
            self.details_ns = steady_ns + DETAILS_INTERVAL_NS;
            match member.node() {
                Some(node) => self.counters.publish_details(node, &self.commits, &self.statistics),
                None => self.counters.publish_stages(&self.commits),
            }
        }
        let Some(node) = member.node() else {
            let connection_count = member.connections().map_or(0, |connections| connections.count());
            let wall_ahead_ns = member.consensus.wall_ahead_ns();
            member
                .replica()
                .inspect(|replica| self.counters.publish_follower(replica, connection_count, wall_ahead_ns));
            return;
        };
        let (wall_ahead_ns, is_intake_stopped) = (member.consensus.wall_ahead_ns(), !self.is_disk_healthy);
        self.counters.publish(node, &self.commits, &self.statistics, wall_ahead_ns, is_intake_stopped);
    }

    fn log_changes(&mut self, member: &mut Member, peers: &mut AeronPeers, control: &Control, steady_ns: i64) {
        let rejection = member.consensus.rejection.take_if(|_| steady_ns >= self.rejection_ns);
        let consensus = &member.consensus;
        let (term, leader) = (consensus.term(), consensus.leader());
        let log = |is_warning, text, detail| control.log(LogEvent { is_warning, text, detail, term, leader });
        if has_changed(&mut self.leader, leader) {
            control.prober.set_leader(leader);
            log(false, if leader == 0 { "leader lost" } else { "leader elected" }, String::new());
        }
        if has_changed(&mut self.is_serving, member.node().is_some()) {
            log(false, if self.is_serving { "serving clients as the leader" } else { "stepped down" }, String::new());
        }
        if has_changed(&mut self.is_disk_healthy, consensus.is_disk_healthy()) {
            let text = if self.is_disk_healthy {
                "disk has recovered"
            } else {
                "disk is full or stalled: not eligible to lead"
            };
            log(!self.is_disk_healthy, text, String::new());
        }
        match (has_changed(&mut self.problem, consensus.problem()), self.problem) {
            (true, Some(problem)) => log(true, "member has a problem", problem.to_string()),
            (true, None) => log(false, "member's problem has ended", String::new()),
            _ => {}
        }
        while let Some(notice) = peers.take_notice() {
            log(true, "peer connection failed", notice);
        }
        if let Some((sender, reason)) = rejection {
            self.rejection_ns = steady_ns + REJECTION_INTERVAL_NS;
            log(true, "invalid peer message dropped", format!("from member {sender}: {reason:?}"));
        }
        for report in consensus.reports() {
            let differs = consensus
                .recent(report)
                .is_some_and(|status| status.settings_digest != consensus.config().settings_digest);
            if !differs {
                self.differing.remove(&report.id);
            } else if steady_ns >= *self.differing.entry(report.id).or_insert(steady_ns + DIFFERENCE_GRACE_NS) {
                self.differing.insert(report.id, i64::MAX);
                let detail = format!(
                    "member {} has different keys, users or session settings, which apply while it leads",
                    report.id
                );
                log(true, "members' settings differ", detail);
            }
        }
    }
}

/// Stores `value`, and returns true if it differs from the previous one.
fn has_changed<T: Copy + PartialEq>(previous: &mut T, value: T) -> bool {
    std::mem::replace(previous, value) != value
}

impl NodeObserver for Reporter {
    #[inline(always)]
    fn executed(&mut self, frame: &SequencedFrame, applied: Applied, events: &[Event]) {
        self.statistics.executed(frame, applied, events);
    }

    fn block_executed(&mut self, _replica: &Replica) {
        self.commits.blocks += 1;
    }
}
