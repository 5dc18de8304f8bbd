//! The leader's side of a member: promotion, the node's duty cycle, handing over and demotion.

use super::operations::PendingAction;
use super::{Follower, Io, Member, Role};
use crate::consensus::Consensus;
use crate::error::MemberError;
use crate::hashes::StateHashes;
use crate::ports::{Now, Peers, Storage};
use engine::event::Event;
use messages::durability::Durability;
use messages::member_role::MemberRole;
use sequencer::ingress::intake::{Attached, ConnectionId};
use sequencer::log::frame::SequencedFrame;
use sequencer::log::stored::BlockCodec;
use sequencer::node::ingress::Ingress;
use sequencer::node::leadership::Leadership;
use sequencer::node::responses::ResponseStreams;
use sequencer::node::{Journal, Node, NodeObserver};
use sequencer::replica::{Applied, LogPosition, Replica};
use sequencer::sequencer::{CheckedCommand, KeyLimits, Sequencer, SequencerConfig};
use sequencer::session::topic_grants::TopicGrant;
use sequencer::session::users::{Assignment, ListedUsers, UserName};

/// Election timeouts between two transfers. No block is accepted during a transfer, so without this pause repeated
/// failed transfers would stop all progress.
const TRANSFER_INTERVAL_TIMEOUTS: i64 = 3;

pub(super) struct Leader<A> {
    pub node: Node<A>,
    pub term: u64,
    /// The last block that was committed while this member led. Later commits may be of another leader's blocks.
    pub released: LogPosition,
    /// The settings of the node's epoch. The replica has them only once the `OpenEpoch` is committed.
    pub config: SequencerConfig,
    /// Set while the node drains for an operator's request.
    pub pending_action: Option<PendingAction>,
}

impl<A: ResponseStreams> Member<A> {
    /// Turns a follower that has executed the whole log into the leader, which opens a new epoch.
    pub(super) fn promote(&mut self, now: Now) {
        let Role::Follower(follower) = std::mem::replace(&mut self.role, Role::Failed) else { return };
        let Follower { replica, redirector } = *follower;
        let (term, released, epoch) = (self.consensus.term(), replica.log_position(), &self.epoch_config);
        self.consensus.clock.lead(now, replica.position().time_ns, term);
        let logic_version = match replica.logic_version().max(self.upgrade_to) {
            0 => self.first_logic_version(),
            version => version,
        };
        let config = SequencerConfig { durability: Durability::Quorum, logic_version, ..epoch.sequencer };
        let mut sequencer = Sequencer::in_term(config, replica, self.consensus.clock.at(now.steady_ns), term);
        epoch.assigned.iter().for_each(|assigned| sequencer.assign(assigned));
        sequencer.list_users(&epoch.users, epoch.listed_users_only);
        sequencer.grant_topics(&epoch.granted);
        let node = redirector.promote(sequencer);
        self.role = Role::Leader(Box::new(Leader { node, term, released, config, pending_action: None }));
    }

    /// Replaces the users of this member's later epochs and, if it leads, of the current one. See
    /// [`Sequencer::replace_users`].
    pub fn replace_users(
        &mut self,
        users: ListedUsers,
        assigned: Vec<Assignment>,
        is_revoked: impl Fn(ConnectionId, &UserName, &UserName) -> bool,
    ) {
        if let Some(node) = self.node_mut() {
            node.sequencer.replace_users(&users, &assigned, is_revoked);
        }
        (self.epoch_config.users, self.epoch_config.assigned) = (users, assigned);
    }

    /// Like [`Member::replace_users`], for the rights on topics.
    pub fn grant_topics(&mut self, granted: Vec<TopicGrant>) {
        if let Some(node) = self.node_mut() {
            node.sequencer.grant_topics(&granted);
        }
        self.epoch_config.granted = granted;
    }

    /// Replaces options of this member's later epochs. A leader applies `listed_users_only` at once, and opens a new
    /// epoch if another has changed. Call it after [`Member::replace_users`].
    pub fn set_session_options(&mut self, listed_users_only: bool, session_expiry_ns: i64, key_limits: KeyLimits) {
        if let Some(node) = self.node_mut() {
            node.sequencer.set_listed_users_only(listed_users_only);
        }
        self.epoch_config.listed_users_only = listed_users_only;
        self.epoch_config.sequencer.session_expiry_ns = session_expiry_ns;
        self.epoch_config.sequencer.key_limits = key_limits;
    }

    /// Returns the logic version of an empty log: the highest supported by every member that has reported.
    fn first_logic_version(&self) -> u32 {
        let statuses = self.consensus.reports().iter().filter_map(|report| report.status);
        statuses.map(|(status, _)| status.logic_version_max).fold(self.epoch_config.sequencer.logic_version, u32::min)
    }

    pub(super) fn lead(
        &mut self,
        now: Now,
        io: &mut Io<impl Ingress, impl Peers, impl Storage>,
        observer: &mut impl NodeObserver,
    ) -> Result<usize, MemberError> {
        let Self { role: Role::Leader(leader), consensus, codec, hashes, .. } = self else {
            return Ok(0);
        };
        let committed = consensus.end_at(consensus.commit()).expect("the last committed block is in memory");
        leader.released = committed.position();
        let now_ns = consensus.clock.at(now.steady_ns);
        let (peers, storage, released) = (&mut *io.peers, &mut *io.storage, committed.index);
        let mut journal = ReplicatedJournal { consensus, codec, peers, storage, released };
        Ok(leader.node.duty_cycle(now_ns, io.ingress, &mut journal, &mut HashingObserver { hashes, observer })?)
    }

    /// Transfers leadership if the disk is full or stalled, if only another voter could commit, or once a stopping
    /// leader has finished its commands.
    pub(super) fn hand_over_if_ineligible(&mut self, now: Now) {
        let is_stuck = self.consensus.is_stuck();
        if self.consensus.is_eligible() && !is_stuck || self.consensus.role() != MemberRole::Leader {
            return;
        }
        let can_drain = self.consensus.is_disk_healthy() && !is_stuck;
        let is_draining = can_drain && self.node().is_some_and(|node| !node.is_finished());
        if !is_draining && now.steady_ns >= self.next_transfer_ns && self.consensus.transfer_leadership() {
            self.next_transfer_ns =
                now.steady_ns + TRANSFER_INTERVAL_TIMEOUTS * self.consensus.config().election_timeout_ns;
        }
    }

    /// Turns a deposed leader into a follower. Its uncommitted blocks stay in the log until Raft commits or replaces
    /// them.
    pub(super) fn demote(&mut self, observer: &mut impl NodeObserver) -> Result<(), MemberError> {
        let Role::Leader(mut leader) = std::mem::replace(&mut self.role, Role::Failed) else { return Ok(()) };
        // Subscribers learn how far their drop copies reach: if this member leads again, it has none to resend.
        let (member, seq) = (self.consensus.config().id, leader.node.sequencer.positions().executed);
        leader.node.announce(&Leadership { member, term: leader.term, leader: member, seq, is_roll_call: false });
        let mut hashing = HashingObserver { hashes: &mut self.hashes, observer };
        let (replica, redirector) = leader.node.step_down(leader.released, &mut hashing)?;
        self.role = Role::Follower(Box::new(Follower { replica, redirector }));
        self.next_transfer_ns = i64::MIN;
        Ok(())
    }
}

/// The cluster as the node's journal: a block is persisted when it is committed.
struct ReplicatedJournal<'a, P, S> {
    consensus: &'a mut Consensus,
    codec: &'a mut BlockCodec,
    peers: &'a mut P,
    storage: &'a mut S,
    released: u64,
}

impl<P: Peers, S: Storage> Journal for ReplicatedJournal<'_, P, S> {
    #[inline]
    fn persisted(&mut self) -> u64 {
        self.released
    }

    #[inline]
    fn is_free(&self) -> bool {
        self.consensus.can_propose()
    }

    fn write(&mut self, _index: u64, block: &[u8]) {
        self.consensus.propose(self.codec.pack(block), self.peers, self.storage);
    }

    #[inline]
    fn is_stopped(&self) -> bool {
        !self.consensus.is_disk_healthy()
    }
}

/// An observer that also records the state hash after each block.
struct HashingObserver<'a, W> {
    hashes: &'a mut StateHashes,
    observer: &'a mut W,
}

impl<W: NodeObserver> NodeObserver for HashingObserver<'_, W> {
    #[inline]
    fn on_command(&mut self, connection: ConnectionId, command: &CheckedCommand) {
        self.observer.on_command(connection, command);
    }

    #[inline]
    fn attached(&mut self, connection: ConnectionId, attached: &Attached) {
        self.observer.attached(connection, attached);
    }

    #[inline]
    fn moved(&mut self, connection: ConnectionId, session: u32) {
        self.observer.moved(connection, session);
    }

    #[inline]
    fn executed(&mut self, frame: &SequencedFrame, applied: Applied, events: &[Event]) {
        self.observer.executed(frame, applied, events);
    }

    fn block_executed(&mut self, replica: &Replica) {
        self.hashes.record(replica);
        self.observer.block_executed(replica);
    }
}
