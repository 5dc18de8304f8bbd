//! Raft, connected to the write-ahead log and the peers. It orders blocks, and does not look inside them.

mod commit_notice;
mod forks;
pub(crate) mod health;
mod invariants;
mod log;
mod lost_blocks;
mod membership;
mod participants;
mod persistence;
mod ready;
mod receive;
mod salvage;
mod succession;
mod suspicion;
mod time;
mod window;

use crate::clock::LogClock;
use crate::config::{ClusterConfig, ELECTION_TICKS, HEARTBEAT_TICKS, MemberId};
use crate::error::MemberError;
use crate::ports::{Now, Peers, Storage};
use crate::wire::{Rejection, Status};
use commit_notice::CommitNotice;
use health::Health;
use journal::membership::{MemberSet, Membership};
use journal::rebuild::LostBlocks;
use journal::record::HardState;
use journal::recovery::Recovered;
use log::BlockLog;
use lost_blocks::LogRank;
use messages::member_role::MemberRole;
use persistence::Persistence;
use raft::{RawNode, StateRole};
use sequencer::log::end::LogEnd;
use sequencer::log::stored::BlockCodec;
use std::collections::BTreeMap;
use std::sync::Arc;
use suspicion::Suspicion;
use window::Pacing;

/// Limit on unacknowledged blocks per follower. A lagging follower thus writes up to this many with one flush.
const UNACKNOWLEDGED_BLOCKS_MAX: usize = 256;
/// Ticks without a write after which the commit index is written on its own.
const COMMIT_RECORD_TICKS: i64 = 2;
/// Ticks by which each voter campaigns later than the one with the next lower id, so that their votes do not split.
const RANK_DELAY_TICKS: usize = 2;
/// Ticks by which a member with an unhealthy disk, or on probation, delays its campaign, so that a healthy one can win
/// first. It must campaign eventually: if it has the longest log of the remaining majority, no one else can win.
const UNHEALTHY_DELAY_TICKS: usize = 3 * ELECTION_TICKS;
/// Election timeouts for which a report counts.
const RECENT_TIMEOUTS: i64 = 3;

/// The durable state from which a member starts.
pub struct StoredLog<'a> {
    /// The end of the segments.
    pub checkpointed: LogEnd,
    /// The contents of the write-ahead log's file.
    pub file: &'a [u8],
    /// The result of recovering `file` after that checkpoint.
    pub wal: Recovered,
    /// The blocks that rebuilds of the write-ahead log have lost.
    pub lost: LostBlocks,
    /// The [`journal::rebuild::salvageable_blocks`] of the files that those rebuilds have replaced.
    pub salvaged: &'a [Vec<u8>],
}

/// The last report of another member.
#[derive(Clone, Copy, Debug)]
pub struct PeerReport {
    /// The member's id.
    pub id: MemberId,
    /// Its status, and the steady time at which that arrived; `None` before its first report.
    pub status: Option<(Status, i64)>,
}

/// Totals since the member started.
#[derive(Clone, Copy, Debug, Default)]
pub struct ConsensusCounts {
    /// Messages dropped as invalid.
    pub rejected: u64,
    /// Messages that could not be sent.
    pub unsent: u64,
    /// Leadership transfers that this member began.
    pub transfers: u64,
}

/// One member's Raft state machine, with its log and persistence.
pub struct Consensus {
    config: ClusterConfig,
    raft: RawNode<BlockLog>,
    persistence: Persistence,
    pub(crate) clock: LogClock,
    /// Blocks that were received or proposed, until Raft has accepted or ignored their entries.
    offered: Vec<Arc<[u8]>>,
    reports: Vec<PeerReport>,
    membership: Membership,
    /// See [`HardState::participants`].
    participants: MemberSet,
    /// The commit index at the last ticks, oldest first.
    recent_commits: [u64; HEARTBEAT_TICKS],
    /// The commit index at the last [`Consensus::check_commit`].
    checked_commit: u64,
    /// The commit index when Raft's entries were last stored. No block up to it may be replaced.
    stored_commit: u64,
    commit_notice: CommitNotice,
    pacing: Pacing,
    /// Ticks for which this leader has committed nothing, although a peer could.
    stuck_ticks: usize,
    pub(crate) health: Health,
    lost: Option<LostBlocks>,
    /// While blocks are lost: the shortest log for which this member votes.
    vote_floor: LogRank,
    /// While blocks are lost: the longest log of all voters, and the ticks for which it has not changed.
    longest_log: (LogRank, usize),
    /// Intact blocks from damaged logs, by index.
    salvaged: BTreeMap<u64, Arc<[u8]>>,
    /// The peers whose committed blocks differ.
    forked: MemberSet,
    started_ns: i64,
    pub(crate) now: Now,
    pub(crate) next_tick_ns: i64,
    /// The term in which this member started, until it has seen a leader or an election.
    start_term: Option<u64>,
    /// Ticks for which this member has put off its campaign.
    delayed_ticks: usize,
    suspicion: Option<Suspicion>,
    /// Steady time of the leader's last message.
    leader_contact_ns: i64,
    is_disk_healthy: bool,
    is_stopping: bool,
    /// Totals since the start.
    pub counts: ConsensusCounts,
    /// The sender of the last invalid message and the reason, until the caller takes it.
    pub rejection: Option<(MemberId, Rejection)>,
}

impl Consensus {
    /// Starts as a follower.
    pub(crate) fn new(config: ClusterConfig, stored: StoredLog, now: Now) -> Self {
        let StoredLog { checkpointed, file, wal, lost, salvaged } = stored;
        let membership =
            if wal.state.membership.version.number == 0 { config.first_membership } else { wal.state.membership };
        let mut log = BlockLog::new(checkpointed, &membership);
        // A block that does not continue the segments was replaced while this member copied them from another.
        for location in wal.blocks {
            if !log.push(file[location.offset as usize..][..location.length as usize].into(), Some(location)) {
                break;
            }
        }
        let last = log.end();
        let initial = &mut log.initial_state.hard_state;
        // Copied blocks can be of a later term than the write-ahead log knows.
        (initial.term, initial.vote) =
            if wal.state.term >= last.term { (wal.state.term, wal.state.vote) } else { (last.term, 0) };
        initial.commit = wal.state.commit.clamp(checkpointed.index, last.index);
        let commit = initial.commit;
        let persistence = Persistence::new(wal.ring, wal.state, &log, checkpointed.index, now.steady_ns);
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let raft = RawNode::new(&raft_config(&config, checkpointed.index), log, &logger);
        let mut consensus = Self {
            raft: raft.expect("the configuration is valid"),
            persistence,
            clock: LogClock::new(now),
            offered: Vec::new(),
            reports: config.peers.iter().map(|&id| PeerReport { id, status: None }).collect(),
            membership,
            participants: wal.state.participants,
            recent_commits: [u64::MAX; HEARTBEAT_TICKS],
            checked_commit: commit,
            stored_commit: commit,
            commit_notice: CommitNotice::default(),
            pacing: Pacing::default(),
            stuck_ticks: 0,
            health: Health::default(),
            lost: Some(lost),
            salvaged: BTreeMap::new(),
            vote_floor: (lost.term, lost.index),
            longest_log: Default::default(),
            forked: MemberSet::default(),
            started_ns: now.steady_ns,
            now,
            next_tick_ns: now.steady_ns + config.tick_ns(),
            start_term: Some(wal.state.term.max(last.term)),
            delayed_ticks: 0,
            suspicion: None,
            leader_contact_ns: now.steady_ns,
            is_disk_healthy: true,
            is_stopping: false,
            counts: ConsensusCounts::default(),
            rejection: None,
            config,
        };
        consensus.check_lost_blocks();
        if consensus.lost.is_some() {
            let mut codec = BlockCodec::default();
            salvaged.iter().for_each(|block| consensus.add_salvaged(block, &mut codec));
        }
        consensus
    }

    /// Returns the settings.
    pub fn config(&self) -> &ClusterConfig {
        &self.config
    }

    /// Replaces the digest that this member reports, after a reload.
    pub fn set_settings_digest(&mut self, digest: u64) {
        self.config.settings_digest = digest;
    }

    /// Returns the current term.
    pub fn term(&self) -> u64 {
        self.raft.raft.term
    }

    /// Returns the id of the leader, or 0 if none is known.
    pub fn leader(&self) -> MemberId {
        self.raft.raft.leader_id
    }

    /// Returns Raft's role.
    pub fn role(&self) -> MemberRole {
        match self.raft.raft.state {
            StateRole::Follower => MemberRole::Follower,
            StateRole::PreCandidate | StateRole::Candidate => MemberRole::Candidate,
            StateRole::Leader => MemberRole::Leader,
        }
    }

    /// Returns the index of the last block known to be committed.
    pub fn commit(&self) -> u64 {
        self.raft.raft.raft_log.committed
    }

    /// Returns the end of the log, uncommitted blocks included.
    pub fn end(&self) -> LogEnd {
        self.raft.store().end()
    }

    /// Returns the end of the log after block `index`, if it is in memory or directly precedes the blocks in memory.
    pub fn end_at(&self, index: u64) -> Option<LogEnd> {
        self.raft.store().end_at(index)
    }

    /// Returns a block as stored, if it is in memory.
    pub fn block(&self, index: u64) -> Option<&[u8]> {
        self.raft.store().get(index).map(|block| &*block.bytes)
    }

    /// Returns the index of the last block that is both committed and durable on this member.
    pub fn published(&self) -> u64 {
        self.persistence.published
    }

    /// Returns the index of the last block that is durable in a segment.
    pub fn checkpointed(&self) -> u64 {
        self.persistence.checkpointed
    }

    /// Returns the percentage of the write-ahead log that is in use.
    pub fn wal_used_percent(&self) -> u64 {
        self.persistence.used_percent()
    }

    /// Returns the other members' last reports.
    pub fn reports(&self) -> &[PeerReport] {
        &self.reports
    }

    /// Returns a report's status, unless its member has been silent for several election timeouts.
    pub fn recent(&self, report: &PeerReport) -> Option<Status> {
        let is_recent = |(_, received_ns): &(Status, i64)| {
            self.now.steady_ns - received_ns < RECENT_TIMEOUTS * self.config.election_timeout_ns
        };
        report.status.filter(is_recent).map(|(status, _)| status)
    }

    /// Replaces the set of other members whose addresses are known.
    pub fn set_peers(&mut self, peers: &[MemberId]) {
        let report = |&id| *self.report(id).unwrap_or(&PeerReport { id, status: None });
        self.reports = peers.iter().map(report).collect();
    }

    fn report(&self, id: MemberId) -> Option<&PeerReport> {
        self.reports.iter().find(|report| report.id == id)
    }

    fn last_status(&self, id: MemberId) -> Option<&Status> {
        Some(&self.report(id)?.status.as_ref()?.0)
    }

    /// Like [`Consensus::recent`], by the peer's id.
    pub(crate) fn recent_status(&self, id: MemberId) -> Option<Status> {
        self.recent(self.report(id)?)
    }

    /// Returns true for this member, and for a peer that has reported recently.
    pub(crate) fn is_connected(&self, id: MemberId) -> bool {
        id == self.config.id || self.recent_status(id).is_some()
    }

    /// Returns true if a peer has not missed its last report. This detects a death sooner than `is_connected`.
    pub(crate) fn is_responding(&self, id: MemberId) -> bool {
        let since_ns = self.now.steady_ns - (HEARTBEAT_TICKS as i64 + 1) * self.config.tick_ns();
        self.report(id).and_then(|report| report.status).is_some_and(|(_, received_ns)| received_ns >= since_ns)
    }

    /// Returns true if a peer has acknowledged to this leader what was committed a heartbeat ago.
    pub(crate) fn is_caught_up(&self, id: MemberId) -> bool {
        self.matched(id) >= self.recent_commits[0].max(1)
    }

    /// Returns true unless the disk is full or stalled.
    pub fn is_disk_healthy(&self) -> bool {
        self.is_disk_healthy
    }

    /// Returns true if this member is the leader of `term`.
    pub(crate) fn leads(&self, term: u64) -> bool {
        self.role() == MemberRole::Leader && self.term() == term
    }

    /// Returns true if this member could serve: its disk is healthy, it has the settings, and it is not stopping.
    pub(crate) fn is_healthy(&self) -> bool {
        self.is_disk_healthy && !self.is_stopping && !self.health.lacks_settings
    }

    /// Returns true if this member may lead.
    pub(crate) fn is_eligible(&self) -> bool {
        self.is_healthy() && self.is_log_complete()
    }

    /// Stops campaigning and accepting blocks, and writes the commit index without delay.
    pub(crate) fn begin_stop(&mut self) {
        self.is_stopping = true;
    }

    pub(crate) fn durable_term(&self) -> u64 {
        self.persistence.durable_state.term
    }

    /// Returns true if all of Raft's state is durable.
    pub(crate) fn is_durable(&self) -> bool {
        self.persistence.is_idle(self.hard_state())
    }

    /// Collects the disk's progress, reads messages, advances Raft's time, and sends and writes the results. Returns
    /// the amount of work done.
    pub(crate) fn poll(
        &mut self,
        now: Now,
        peers: &mut impl Peers,
        storage: &mut impl Storage,
    ) -> Result<usize, MemberError> {
        self.set_now(now);
        let mut work = usize::from(self.persistence.poll(self.raft.mut_store(), storage));
        self.release_durable(peers);
        if !self.salvaged.is_empty() && now.steady_ns >= self.next_tick_ns {
            self.use_salvaged(peers);
        }
        work += self.receive(peers)?;
        self.join_if_new();
        let is_stalled = |since_ns| now.steady_ns - since_ns > self.config.stall_timeout_ns;
        self.is_disk_healthy = !storage.is_full() && !self.persistence.waiting_since_ns().is_some_and(is_stalled);
        self.check_suspicion(peers);
        // The clock slews in every cycle. Doing so once per Raft tick would set it back in steps, and freeze the
        // timestamps after each.
        if self.role() == MemberRole::Leader || self.leader() == 0 {
            self.clock.follow_majority(now);
        }
        if now.steady_ns >= self.next_tick_ns {
            self.tick();
        }
        self.broadcast_commit_if_due();
        work += self.handle_ready(peers, storage)?;
        self.pacing.on_commit(self.commit(), now.steady_ns);
        self.check_lost_blocks();
        Ok(work)
    }

    /// Returns the steady time of the next work, assuming no message and no progress of the disk. Timeouts of a tick or
    /// longer are left to the ticks.
    pub(crate) fn due_ns(&self) -> i64 {
        let ready_ns = self.raft.has_ready().then_some(self.now.steady_ns);
        [ready_ns, self.commit_notice.due_ns, self.suspicion_due_ns(), self.window_due_ns()]
            .into_iter()
            .flatten()
            .fold(self.next_tick_ns, i64::min)
    }

    /// Ticks once however much time has passed, so that a pause of this process does not start an election.
    fn tick(&mut self) {
        self.next_tick_ns =
            (self.next_tick_ns + self.config.tick_ns()).max(self.now.steady_ns + self.config.tick_ns() / 2);
        self.count_stuck_ticks();
        self.check_health();
        self.read_wall_clocks();
        self.leave_term_of_lost_blocks();
        self.lower_vote_floor();
        self.recent_commits.rotate_left(1);
        self.recent_commits[HEARTBEAT_TICKS - 1] = self.commit();
        self.repeat_pre_votes();
        self.campaign_at_start();
        let is_leader = self.role() == MemberRole::Leader;
        // Abort a transfer if the successor has become unhealthy too, as happens when all disks stall.
        if self.raft.raft.lead_transferee.is_some_and(|successor| self.healthy_peers().all(|id| id != successor)) {
            self.raft.raft.abort_leader_transfer();
        }
        // If a member may not campaign, its election timer halts one tick early. The leader's lease has expired by
        // then, so it still grants votes.
        let would_campaign = self.raft.raft.election_elapsed + 1 >= self.raft.raft.randomized_election_timeout();
        if is_leader || !would_campaign || self.may_campaign() {
            self.delayed_ticks = 0;
            self.raft.tick();
            self.confirm_membership();
        } else if self.membership.voters.contains(self.config.id) && self.is_log_complete() {
            self.delayed_ticks += 1;
        } else {
            self.raft.raft.become_follower(self.term(), 0); // it forgets a silent leader, as a candidate does
        }
    }

    /// Lets the first voter of a starting cluster campaign as soon as a majority reports that it has no leader either.
    fn campaign_at_start(&mut self) {
        self.start_term = self.start_term.filter(|term| *term == self.term() && self.leader() == 0);
        let voters = self.membership.voters;
        let is_leaderless = |id: &MemberId| self.recent_status(*id).is_some_and(|status| status.leader == 0);
        if self.start_term.is_some()
            && voters.iter().next() == Some(self.config.id)
            && 1 + voters.iter().filter(is_leaderless).count() >= self.membership.majority()
            && self.may_campaign()
        {
            self.ask_for_pre_votes();
        }
    }

    fn may_campaign(&self) -> bool {
        let voters = self.membership.voters;
        let Some(rank) = voters.iter().position(|id| id == self.config.id) else { return false };
        let is_healthy = self.is_disk_healthy && !self.health.lacks_settings && !self.is_on_probation();
        let delay_ticks = RANK_DELAY_TICKS * rank + if is_healthy { 0 } else { UNHEALTHY_DELAY_TICKS };
        // A sole voter wins without waiting for its disk, but raft-rs requires a new leader's log to be durable.
        let is_durable = voters.count() > 1 || self.persistence.waiting_since_ns().is_none();
        self.has_joined()
            && !self.is_stopping
            && self.delayed_ticks >= delay_ticks
            && is_durable
            && self.is_log_complete()
    }

    /// Returns true if the leader can take another block. Raft refuses one during a transfer.
    pub(crate) fn can_propose(&self) -> bool {
        self.is_window_open() && !self.is_transferring()
    }

    /// Appends the leader's next block, and starts sending and writing it.
    pub(crate) fn propose(&mut self, stored: &[u8], peers: &mut impl Peers, storage: &mut impl Storage) {
        self.offered.push(stored.into());
        self.raft.propose(Vec::new(), Vec::new()).expect("`can_propose` was checked");
        self.pacing.on_proposal(self.end().index + 1, self.now.steady_ns);
        self.carry_commit();
        self.handle_ready(peers, storage).expect("the sequencer's block continues the log");
    }

    /// Returns true while a leadership transfer is in progress. Raft abandons it after an election timeout.
    pub(crate) fn is_transferring(&self) -> bool {
        self.raft.raft.lead_transferee.is_some()
    }

    /// Frees the memory of old blocks, up to index `executed` at most.
    pub(crate) fn compact(&mut self, executed: u64) {
        let index = executed.min(self.persistence.checkpointed).min(self.raft.raft.raft_log.applied);
        self.raft.mut_store().compact(index, self.config.retained_bytes);
    }

    /// Returns the last block that a follower has acknowledged to this leader.
    fn matched(&self, id: MemberId) -> u64 {
        self.raft.raft.prs().get(id).map_or(0, |progress| progress.matched)
    }

    fn hard_state(&self) -> HardState {
        HardState {
            term: self.term(),
            vote: self.raft.raft.vote,
            commit: self.commit(),
            membership: self.membership,
            participants: self.participants,
        }
    }
}

fn raft_config(config: &ClusterConfig, applied: u64) -> raft::Config {
    raft::Config {
        election_tick: ELECTION_TICKS,
        heartbeat_tick: HEARTBEAT_TICKS,
        min_election_tick: ELECTION_TICKS + 1,
        max_election_tick: ELECTION_TICKS + 2, // exclusive, so Raft's random choice has one outcome
        applied,
        max_size_per_msg: 0, // one entry per message
        max_inflight_msgs: UNACKNOWLEDGED_BLOCKS_MAX,
        check_quorum: true,
        pre_vote: true,
        skip_bcast_commit: true, // see `broadcast_commit_if_due`
        ..raft::Config::new(config.id)
    }
}
