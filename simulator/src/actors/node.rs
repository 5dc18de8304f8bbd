//! A simulated node: the production duty cycle over a simulated network and disk, observed by the checker.

use crate::actors::outbound::Outbound;
use crate::actors::users::assignments;
use crate::checkers::in_flight::IN_FLIGHT_BYTES_MAX;
use crate::checkers::node::{CheckingObserver, NodeChecker};
use crate::context::Context;
use crate::environment::disk::{Disk, DiskJournal};
use crate::environment::network::NetworkIngress;
use crate::environment::random::Random;
use crate::timing::{CLOCK_RATE, Timing};
use sequencer::egress::Egress;
use sequencer::limits::RELAXED_COMMIT_DELAY_NS;
use sequencer::log::block::BlockError;
use sequencer::node::Node;
use sequencer::replica::Replica;
use sequencer::sequencer::{Sequencer, SequencerConfig};

const HEARTBEAT_INTERVAL_NS: i64 = 20_000_000;
/// The production timeout for resuming a logon, scaled to the simulated clients' clock.
const RESUME_TIMEOUT_NS: i64 = sequencer::limits::RESUME_TIMEOUT_NS / CLOCK_RATE;
/// Small, so that ordinary frames exercise the path for long frames.
const LONG_FRAME_EVENTS: usize = 4;

/// The production node over a simulated network and disk.
pub struct SimulatedNode {
    /// The production code.
    pub core: Node<Outbound>,
    checker: NodeChecker,
    /// Time since which stamped frames have been waiting although the disk is idle.
    unwritten_since_ns: Option<i64>,
    /// True if its last duty cycle did no work.
    pub is_idle: bool,
}

impl SimulatedNode {
    /// Recovers from the disk when the node's clock shows `clock_ns`. Fails where a real node would refuse to start.
    pub fn start(
        config: SequencerConfig,
        clock_ns: i64,
        disk: &Disk,
        context: &mut Context,
    ) -> Result<Self, BlockError> {
        let mut replica = Replica::default();
        for block in disk.log() {
            replica.apply_block(block, |_, _, _| {})?;
        }
        context.checker.recovered(&replica);
        let checker = NodeChecker::new(&replica, &context.checker);
        let mut sequencer = Sequencer::new(config, replica, clock_ns);
        assignments().iter().for_each(|assignment| sequencer.assign(assignment));
        let outbound = Outbound::new(Random::new(context.random.next_u64()));
        let mut core = Node::new(sequencer, Egress::new(outbound, config.durability));
        scale_down(&mut core, HEARTBEAT_INTERVAL_NS, context.timing);
        Ok(Self { core, checker, unwritten_since_ns: None, is_idle: false })
    }

    /// Runs one duty cycle when the node's clock shows `clock_ns`.
    pub fn step(&mut self, clock_ns: i64, disk: &mut Disk, context: &mut Context) {
        let Context { now_ns, network, checker, random, report, .. } = context;
        if let Some(block) = disk.poll_commit(*now_ns) {
            checker.committed(block, report);
            self.checker.in_flight.committed();
        }
        self.core.egress.connections.advance(*now_ns);
        let (was_busy, is_only_connection) = (disk.is_busy(), network.count() == 1);
        let mut streams = NetworkIngress::new(network, 0, *now_ns, usize::MAX);
        let mut observer = CheckingObserver { node: &mut self.checker, checker, report, is_only_connection };
        let mut writer = DiskJournal::new(disk, random, *now_ns);
        match self.core.duty_cycle(clock_ns, &mut streams, &mut writer, &mut observer) {
            Ok(work) => self.is_idle = work == 0,
            Err(error) => checker.report_violation(|| format!("the node failed: {error:?}")),
        }
        if disk.is_busy() && !was_busy {
            self.checker.in_flight.write_started();
        }
        self.check_commit_delay(disk, context);
        let executed = self.core.sequencer.positions().executed;
        context.checker.check_state_hash(executed, self.core.sequencer.replica().state_hash());
        deliver(&mut self.core.egress.connections, Some(&mut self.checker), context);
    }

    /// Checks that stamped frames never wait longer than the commit delay for an idle disk, whatever the node's clock
    /// shows. This bounds what a crash can lose.
    fn check_commit_delay(&mut self, disk: &Disk, context: &mut Context) {
        let positions = self.core.sequencer.positions();
        if disk.is_busy() || positions.persisted == positions.stamped {
            self.unwritten_since_ns = None;
            return;
        }
        let waited_ns = context.now_ns - *self.unwritten_since_ns.get_or_insert(context.now_ns);
        if waited_ns > RELAXED_COMMIT_DELAY_NS {
            context.checker.report_violation(|| {
                format!("seq {} has waited {waited_ns} ns on an idle disk", positions.persisted + 1)
            });
        }
    }
}

/// Lowers a node's thresholds, so that short runs reach them. Production timing keeps its timers.
pub fn scale_down(node: &mut Node<Outbound>, heartbeat_interval_ns: i64, timing: Timing) {
    node.egress.long_frames.events_min = LONG_FRAME_EVENTS;
    if !timing.is_production() {
        node.heartbeat_interval_ns = heartbeat_interval_ns;
        node.resume_timeout_ns = RESUME_TIMEOUT_NS;
    }
    node.sequencer.in_flight_bytes_max = IN_FLIGHT_BYTES_MAX;
}

/// Passes a duty cycle's output to the network. `node` checks the output, and is `None` for a follower.
pub fn deliver(outbound: &mut Outbound, mut node: Option<&mut NodeChecker>, context: &mut Context) {
    for (connection, channel_id, message) in outbound.sent.drain(..) {
        if let Some(node) = &mut node {
            node.on_sent(connection, channel_id, &message, &mut context.checker);
        }
        let delay_ns = context.random.between(1_000, 200_000);
        if let Some(channel) = context.network.get_mut(channel_id) {
            channel.down.send(context.now_ns + delay_ns, message);
        }
    }
    for channel_id in outbound.cut_off.drain(..) {
        if let Some(channel) = context.network.get_mut(channel_id) {
            channel.is_cut_off = true;
        }
    }
    let removed = outbound.removed.drain(..);
    if let Some(node) = node {
        removed.for_each(|connection| node.gone(connection));
        node.check_all_sent(&mut context.checker);
    }
}
