//! A simulated member: runs the production duty cycle over simulated networks and a disk, and checks each cycle.

use crate::actors::node::{deliver, scale_down};
use crate::actors::outbound::Outbound;
use crate::checkers::consensus::ConsensusChecker;
use crate::checkers::node::{CheckingObserver, NodeChecker};
use crate::context::Context;
use crate::environment::member_disk::MemberDisk;
use crate::environment::network::NetworkIngress;
use crate::environment::peer_network::PeerPort;
use crate::report::Count;
use cluster::config::MemberId;
use cluster::error::MemberError;
use cluster::member::{Io, Member};
use cluster::ports::Now;
use journal::membership::MemberSet;

/// The production member, and the checker of its current leadership.
pub struct SimulatedMember {
    /// The production code.
    pub core: Member<Outbound>,
    /// Index of its machine.
    index: usize,
    /// The peers in its cluster file.
    pub peers: Vec<MemberId>,
    /// Present while the member serves clients as the leader.
    leadership: Option<NodeChecker>,
    /// Limit on the size of the open block, so that blocks fit a small disk. Client messages beyond it are delayed.
    block_bytes: usize,
    /// False if its state was made to diverge.
    has_valid_hash: bool,
    /// True if its last duty cycle did no work. A leader reacts to an executed command only in the next cycle.
    pub is_idle: bool,
    /// Under production timing, the time of an idle member's next timer.
    pub due_ns: i64,
    /// Under production timing, the time since which its probes of the leader's machine have been lost.
    pub leader_unreachable_since_ns: Option<i64>,
}

impl SimulatedMember {
    /// Wraps a member that has just been created.
    pub fn new(core: Member<Outbound>, index: usize, block_bytes: usize, has_valid_hash: bool) -> Self {
        let peers = core.consensus.config().peers.clone();
        Self {
            core,
            index,
            peers,
            leadership: None,
            block_bytes,
            has_valid_hash,
            is_idle: false,
            due_ns: 0,
            leader_unreachable_since_ns: None,
        }
    }

    /// Returns true if the member serves clients although a later leader has committed a block.
    pub fn is_superseded(&self) -> bool {
        self.leadership.as_ref().is_some_and(|leadership| leadership.superseded_after.is_some())
    }

    /// Marks the member as superseded once a later leader has committed a block.
    pub fn mark_if_superseded(&mut self, cluster: &ConsensusChecker, context: &mut Context) {
        if let Some(leadership) = &mut self.leadership
            && leadership.superseded_after.is_none()
            && cluster.end().term > self.core.consensus.term()
        {
            leadership.superseded_after = Some(context.network.last_id());
            context.report.count(Count::StaleLeaders);
        }
    }

    /// Runs one duty cycle and checks it. The messages for the peers stay in `port`.
    pub fn step(
        &mut self,
        now: Now,
        port: &mut PeerPort,
        disk: &mut MemberDisk,
        cluster: &mut ConsensusChecker,
        context: &mut Context,
    ) -> Result<(), MemberError> {
        let (member, published) = (self.index, disk.published.len());
        let (term, counts) = (self.core.consensus.term(), self.core.consensus.counts);
        let voters = self.core.consensus.membership().voters;
        let result = self.duty_cycle(now, port, disk, context);
        context.report.add(Count::Transfers, self.core.consensus.counts.transfers - counts.transfers);
        // Any other error ends the cycle before Raft's output is stored or sent.
        if matches!(result, Ok(_) | Err(MemberError::Diverged { .. })) {
            let checked = cluster.check(&self.core.consensus, term, context);
            context.checker.record(checked);
            self.check_execution(context);
            let rejected = self.core.consensus.counts.rejected - counts.rejected;
            let garbage = port.received.iter().filter(|message| message.is_garbage).count() as u64;
            context
                .checker
                .require(rejected == garbage, || format!("{rejected} messages were rejected, not {garbage}"));
            context.report.add(Count::GarbageRejected, rejected);
        }
        for location in disk.published.range(published..) {
            context.checker.record(cluster.check_published(member, &disk.image, *location));
        }
        port.received.iter().for_each(|message| cluster.on_received(member, message));
        if let Some(outbound) = self.core.connections() {
            deliver(outbound, self.leadership.as_mut(), context);
        }
        self.track_role(now, voters, cluster, context);
        if context.timing.is_production() && matches!(result, Ok(0)) {
            let streams_ns = self.core.connections().map_or(i64::MAX, |outbound| outbound.due_ns());
            self.due_ns = streams_ns.min(context.now_ns + self.core.until_due_ns(now));
        }
        result.map(|work| self.is_idle = work == 0)
    }

    fn duty_cycle(
        &mut self,
        now: Now,
        peers: &mut PeerPort,
        storage: &mut MemberDisk,
        context: &mut Context,
    ) -> Result<usize, MemberError> {
        let (member, Context { now_ns, network, checker, report, .. }) = (self.index, context);
        if let Some(outbound) = self.core.connections() {
            outbound.advance(*now_ns);
        }
        let open_bytes = self.core.node().map_or(0, |node| node.sequencer.upcoming_block().1.len());
        // Halved, because a stamped message is up to twice as long as the one received.
        let budget_bytes = self.block_bytes.saturating_sub(open_bytes) / 2;
        let io = &mut Io { ingress: &mut NetworkIngress::new(network, member, *now_ns, budget_bytes), peers, storage };
        match &mut self.leadership {
            Some(node) => {
                let mut observer = CheckingObserver { node, checker, report, is_only_connection: false };
                self.core.duty_cycle(now, io, &mut observer)
            }
            None => self.core.duty_cycle(now, io, &mut ()),
        }
    }

    /// Checks that the member has executed only committed frames, with the right result.
    fn check_execution(&self, context: &mut Context) {
        let Some(replica) = self.core.replica() else { return };
        let (id, seq) = (self.core.consensus.config().id, replica.position().seq);
        let committed = context.checker.follower().position().seq;
        context.checker.require(seq <= committed, || format!("member {id} executed seq {seq} before its commit"));
        if self.has_valid_hash {
            context.checker.check_state_hash(seq, replica.state_hash());
        }
    }

    /// Starts or ends the checks of a leader. A promoted member's node first runs in the next duty cycle.
    fn track_role(&mut self, now: Now, voters: MemberSet, cluster: &mut ConsensusChecker, context: &mut Context) {
        // The node sends heartbeats to its clients once per election timeout, so that short runs have some.
        let heartbeat_interval_ns = self.core.consensus.config().election_timeout_ns;
        match (self.core.node_mut(), &self.leadership) {
            (Some(node), None) => {
                scale_down(node, heartbeat_interval_ns, context.timing);
                context.checker.audit_funds(node.sequencer.replica(), "the new leader");
                self.leadership = Some(NodeChecker::new(node.sequencer.replica(), &context.checker));
                let time_ns = self.core.consensus.time_ns(now);
                context.checker.record(cluster.time.promoted(
                    voters,
                    self.core.consensus.end().time_ns,
                    time_ns,
                    context.now_ns,
                ));
                cluster.on_promoted(&self.core.consensus);
                context.report.count(Count::Promotions);
            }
            (None, Some(_)) => {
                self.leadership = None;
                context.report.count(Count::StepDowns);
            }
            _ => {}
        }
    }
}
