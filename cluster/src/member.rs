//! A member of a cluster. As a follower it applies committed blocks to a replica; as the leader it runs the same node
//! as a single machine does, with the cluster as its journal.

mod announcements;
mod leader;
mod operations;
mod reports;
mod settings;

use crate::config::{ClusterConfig, EpochConfig};
use crate::consensus::{Consensus, StoredLog};
use crate::error::MemberError;
use crate::hashes::StateHashes;
use crate::ports::{Now, Peers, Storage};
use announcements::Announcements;
use engine::invariant;
use journal::membership::MembershipVersion;
use leader::Leader;
use messages::member_role::MemberRole;
use sequencer::limits::BLOCK_BODY_BYTES_MAX;
use sequencer::log::stored::BlockCodec;
use sequencer::node::ingress::Ingress;
use sequencer::node::redirector::Redirector;
use sequencer::node::responses::ResponseStreams;
use sequencer::node::{Node, NodeObserver};
use sequencer::replica::{LogPosition, Replica};
use sequencer::throttle::reader_pace::IntakeLimit;
use settings::Enforcement;

/// Bytes of frames after which a follower's duty cycle stops applying blocks, so that it keeps responding.
const APPLY_BYTES_PER_CYCLE: usize = BLOCK_BODY_BYTES_MAX / 4;

/// The streams and the disk that one duty cycle uses.
pub struct Io<'a, I, P, S> {
    /// The clients' streams.
    pub ingress: &'a mut I,
    /// The connections to the other members.
    pub peers: &'a mut P,
    /// The member's disk.
    pub storage: &'a mut S,
}

struct Follower<A> {
    replica: Replica,
    redirector: Redirector<A>,
}

enum Role<A> {
    /// A follower, a candidate, or an elected leader that has not yet executed the whole log.
    Follower(Box<Follower<A>>),
    Leader(Box<Leader<A>>),
    /// A change of role has failed.
    Failed,
}

/// A member without I/O: the caller supplies streams, disk and time.
pub struct Member<A> {
    /// Raft, with the log's recent blocks.
    pub consensus: Consensus,
    role: Role<A>,
    epoch_config: EpochConfig,
    enforcement: Enforcement,
    codec: BlockCodec,
    hashes: StateHashes,
    announcements: Announcements,
    next_report_ns: i64,
    /// Version of the membership in the last report. A newer one is reported at once.
    reported_membership: MembershipVersion,
    /// The limit that this member's own readers need.
    intake_limit: IntakeLimit,
    /// The logic version for the next epoch of this term; 0 to keep the log's.
    upgrade_to: u32,
    /// Steady time before which no further leadership transfer starts.
    next_transfer_ns: i64,
    /// Steady time at which [`Member::stop`] was called.
    stop_ns: Option<i64>,
    /// The last executed block at the end of the previous duty cycle.
    checked_index: u64,
}

impl<A: ResponseStreams> Member<A> {
    /// Creates a follower. `replica` has applied exactly the blocks in the segments.
    pub fn new(
        config: ClusterConfig,
        epoch_config: EpochConfig,
        stored: StoredLog,
        replica: Replica,
        connections: A,
        now: Now,
    ) -> Self {
        assert_eq!(replica.log_position(), stored.checkpointed.position(), "the replica is at the end of the segments");
        let seq = replica.position().seq;
        Self {
            hashes: StateHashes::new(&replica),
            consensus: Consensus::new(config, stored, now),
            announcements: Announcements::default(),
            role: Role::Follower(Box::new(Follower { redirector: Redirector::new(connections, seq), replica })),
            epoch_config,
            enforcement: Enforcement::default(),
            codec: BlockCodec::default(),
            next_report_ns: now.steady_ns,
            reported_membership: MembershipVersion::default(),
            intake_limit: None,
            upgrade_to: 0,
            next_transfer_ns: now.steady_ns,
            stop_ns: None,
            checked_index: 0,
        }
    }

    /// Runs one duty cycle. Returns the amount of work done, 0 if idle. After an error the member must not run again.
    pub fn duty_cycle(
        &mut self,
        now: Now,
        io: &mut Io<impl Ingress, impl Peers, impl Storage>,
        observer: &mut impl NodeObserver,
    ) -> Result<usize, MemberError> {
        let mut work = self.consensus.poll(now, io.peers, io.storage)?;
        if matches!(&self.role, Role::Leader(leader) if !self.consensus.leads(leader.term)) {
            self.demote(observer)?;
        }
        if self.consensus.role() != MemberRole::Leader {
            self.upgrade_to = 0;
        }
        work += match self.role {
            Role::Leader(_) => self.lead(now, io, observer)?,
            _ => self.follow(now, io.ingress, observer)?,
        };
        work += self.announce(now);
        self.hand_over_if_ineligible(now);
        self.run_pending_action(observer)?;
        if now.steady_ns >= self.next_report_ns
            || self.consensus.durable_membership().version != self.reported_membership
        {
            self.count_present_hosts(now, io.ingress);
            self.check_enforcement(now);
            self.exchange_reports(io.peers)?;
            self.reopen_if_outdated();
            self.promote_learner();
        }
        self.check_executed();
        self.consensus.compact(self.executed().index);
        Ok(work)
    }

    /// Checks that the executed state has not gone back, as a change of role could make it, nor passed the commit.
    fn check_executed(&mut self) {
        let (before, index, commit) = (self.checked_index, self.executed().index, self.consensus.commit());
        invariant!(index >= before, "the executed state went back from block {before} to {index}");
        invariant!(index <= commit, "block {index} was executed before it was committed");
        self.checked_index = index;
    }

    fn follow(
        &mut self,
        now: Now,
        ingress: &mut impl Ingress,
        observer: &mut impl NodeObserver,
    ) -> Result<usize, MemberError> {
        let Role::Follower(follower) = &mut self.role else { return Ok(0) };
        let Follower { replica, redirector } = &mut **follower;
        let (mut work, mut applied_bytes) = (0, 0);
        while replica.log_position().index < self.consensus.commit() && applied_bytes < APPLY_BYTES_PER_CYCLE {
            let index = replica.log_position().index + 1;
            let failed = |error| MemberError::Block { index, error };
            let stored = self.consensus.block(index).expect("a block stays in memory until it is executed");
            let block = self.codec.unpack(stored).map_err(failed)?;
            let frames = replica.apply_block(block, |frame, applied, replica| {
                redirector.recent.record(frame, applied, replica.events(), replica.sessions().copies());
            });
            work += 1 + frames.map_err(failed)? as usize;
            if replica.logic_version() > self.epoch_config.sequencer.logic_version {
                return Err(MemberError::NewerLogic { logic_version: replica.logic_version() });
            }
            applied_bytes += block.len();
            self.hashes.record(replica);
            observer.block_executed(replica);
        }
        if self.consensus.role() != MemberRole::Leader {
            return Ok(work + redirector.duty_cycle(ingress, self.consensus.leader())?);
        }
        // The log ends with this leader's empty block, whose commit also commits all earlier ones. Until then logons
        // wait in their streams.
        if replica.log_position().index == self.consensus.end().index && self.stop_ns.is_none() {
            self.consensus.read_wall_clocks();
            if self.consensus.clock.can_lead() && self.enforces_settings() {
                self.promote(now);
                work += 1;
            }
        }
        Ok(work)
    }

    /// Returns the time from `now` until the next work, assuming no input from clients, peers or the disk.
    pub fn until_due_ns(&self, now: Now) -> i64 {
        let steady_ns = self.consensus.due_ns().min(self.next_report_ns).min(self.announcements.due_ns);
        let node_ns = self.node().map_or(i64::MAX, |node| node.due_ns().saturating_sub(self.consensus.time_ns(now)));
        node_ns.min(steady_ns - now.steady_ns)
    }

    /// Begins a graceful stop: a leader finishes the commands that it has accepted, and hands over.
    pub fn stop(&mut self, now: Now) {
        self.stop_ns.get_or_insert(now.steady_ns);
        self.consensus.begin_stop();
        if let Some(node) = self.node_mut() {
            node.drain();
        }
    }

    /// Returns true once a graceful stop has finished, or has exceeded the time allowed for a drain and a transfer.
    pub fn has_stopped(&self, now: Now) -> bool {
        let Some(stop_ns) = self.stop_ns else { return false };
        let config = self.consensus.config();
        let can_hand_over =
            self.consensus.role() == MemberRole::Leader && self.consensus.healthy_peers().next().is_some();
        let is_executed = self.node().map_or(self.executed().index == self.consensus.commit(), Node::is_finished);
        let is_overdue = now.steady_ns - stop_ns > config.stall_timeout_ns + 2 * config.election_timeout_ns;
        is_overdue || !can_hand_over && is_executed && self.consensus.is_durable()
    }

    /// Returns the node, while this member serves clients as the leader.
    pub fn node(&self) -> Option<&Node<A>> {
        if let Role::Leader(leader) = &self.role { Some(&leader.node) } else { None }
    }

    /// Like [`Member::node`], mutably.
    pub fn node_mut(&mut self) -> Option<&mut Node<A>> {
        if let Role::Leader(leader) = &mut self.role { Some(&mut leader.node) } else { None }
    }

    /// Returns the executed state, unless a change of role has failed.
    pub fn replica(&self) -> Option<&Replica> {
        match &self.role {
            Role::Follower(follower) => Some(&follower.replica),
            Role::Leader(leader) => Some(leader.node.sequencer.replica()),
            Role::Failed => None,
        }
    }

    /// Returns the replica of a follower, from which a later member can continue.
    pub fn into_replica(self) -> Option<Replica> {
        if let Role::Follower(follower) = self.role { Some(follower.replica) } else { None }
    }

    /// Returns the client connections, unless a change of role has failed.
    pub fn connections(&mut self) -> Option<&mut A> {
        match &mut self.role {
            Role::Follower(follower) => Some(&mut follower.redirector.connections),
            Role::Leader(leader) => Some(&mut leader.node.egress.connections),
            Role::Failed => None,
        }
    }

    /// Returns the last block that a follower has applied, or that a leader has released for execution.
    pub fn executed(&self) -> LogPosition {
        match &self.role {
            Role::Follower(follower) => follower.replica.log_position(),
            Role::Leader(leader) => leader.released,
            Role::Failed => LogPosition::default(),
        }
    }
}
