//! A simulated node: the production duty cycle over a simulated network and disk, observed by the checker.

use crate::actors::outbound::Outbound;
use crate::actors::users::assignments;
use crate::checkers::checker::Checker;
use crate::checkers::in_flight::IN_FLIGHT_BYTES_MAX;
use crate::environment::disk::{Disk, DiskJournal};
use crate::environment::network::{Network, NetworkIngress};
use crate::environment::random::Random;
use crate::report::{Count, RunReport};
use engine::event::Event;
use messages::durability::Durability;
use sequencer::egress::Egress;
use sequencer::ingress::intake::{Attached, ConnectionId, Verdict};
use sequencer::limits::RELAXED_COMMIT_DELAY_NS;
use sequencer::log::block::BlockError;
use sequencer::log::frame::SequencedFrame;
use sequencer::node;
use sequencer::replica::{Applied, Replica};
use sequencer::sequencer::{CheckedCommand, Sequencer, SequencerConfig};

const TICK_INTERVAL_NS: i64 = 10_000_000;
const HEARTBEAT_INTERVAL_NS: i64 = 20_000_000;
/// Small, so that ordinary frames exercise the path for long frames.
const LONG_FRAME_EVENTS: usize = 4;

/// The parts of the world that a node's step uses.
pub struct NodeContext<'a> {
    /// Simulation time, which the network and the disk use.
    pub now_ns: i64,
    /// The node's clock.
    pub clock_ns: i64,
    /// The simulated network.
    pub network: &'a mut Network,
    /// The journal's disk.
    pub disk: &'a mut Disk,
    /// The invariant checker.
    pub checker: &'a mut Checker,
    /// Source of randomness.
    pub random: &'a mut Random,
    /// Statistics of the run.
    pub report: &'a mut RunReport,
}

/// The production node over a simulated network and disk.
pub struct SimulatedNode {
    core: node::Node<Outbound>,
    /// Time since which stamped frames have been waiting although the disk is idle.
    unwritten_since_ns: Option<i64>,
}

impl SimulatedNode {
    /// Recovers from the disk. Fails where a real node would refuse to start.
    pub fn start(
        durability: Durability,
        session_expiry_ns: i64,
        context: &mut NodeContext,
    ) -> Result<Self, BlockError> {
        let mut replica = Replica::default();
        for block in context.disk.log() {
            replica.apply_block(block, |_, _, _| {})?;
        }
        context.checker.recovered(&replica);
        let config = SequencerConfig {
            durability,
            tick_interval_ns: TICK_INTERVAL_NS,
            session_expiry_ns,
            logic_version: engine::LOGIC_VERSION,
        };
        let mut sequencer = Sequencer::new(config, replica, context.clock_ns);
        assignments().iter().for_each(|assignment| sequencer.assign(assignment));
        let outbound = Outbound::new(Random::new(context.random.next_u64()));
        let mut egress = Egress::new(outbound, durability);
        egress.long_frames.events_min = LONG_FRAME_EVENTS;
        let mut core = node::Node::new(sequencer, egress);
        core.heartbeat_interval_ns = HEARTBEAT_INTERVAL_NS;
        core.sequencer.in_flight_bytes_max = IN_FLIGHT_BYTES_MAX;
        Ok(Self { core, unwritten_since_ns: None })
    }

    /// Returns the executed state.
    pub fn replica(&self) -> &Replica {
        self.core.sequencer.replica()
    }

    /// Returns the node's epoch.
    pub fn epoch(&self) -> u32 {
        self.core.sequencer.epoch()
    }

    /// Returns true if every stamped frame is persisted and executed.
    pub fn is_finished(&self) -> bool {
        self.core.is_finished()
    }

    /// Returns true if the engine has work due that needs ticks.
    pub fn has_work(&self) -> bool {
        self.core.sequencer.is_work_due()
    }

    /// Stops reading the ingress.
    pub fn drain(&mut self) {
        self.core.drain();
    }

    /// Runs one duty cycle.
    pub fn step(&mut self, context: &mut NodeContext) {
        let NodeContext { now_ns, clock_ns, network, disk, checker, random, report } = context;
        if let Some(block) = disk.poll_commit(*now_ns) {
            checker.committed(block, report);
        }
        self.core.egress.connections.advance(*now_ns);
        let (was_busy, is_only_connection) = (disk.is_busy(), network.count() == 1);
        let (mut streams, mut writer) =
            (NetworkIngress::new(network, *now_ns), DiskJournal::new(disk, random, *now_ns));
        let result = self.core.duty_cycle(
            *clock_ns,
            &mut streams,
            &mut writer,
            &mut CheckingObserver { checker, report, is_only_connection },
        );
        if let Err(error) = result {
            checker.report_violation(|| format!("the node failed: {error:?}"));
        }
        if disk.is_busy() && !was_busy {
            checker.write_started();
        }
        self.check_commit_delay(context);
        let executed = self.core.sequencer.positions().executed;
        context.checker.check_state_hash(executed, self.core.sequencer.replica().state_hash());
        self.deliver(context);
    }

    /// Checks that stamped frames never wait longer than the commit delay for an idle disk, whatever the node's clock
    /// shows. This bounds what a crash can lose.
    fn check_commit_delay(&mut self, context: &mut NodeContext) {
        let positions = self.core.sequencer.positions();
        if context.disk.is_busy() || positions.persisted == positions.stamped {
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

    fn deliver(&mut self, context: &mut NodeContext) {
        let outbound = &mut self.core.egress.connections;
        for (connection, channel_id, message) in outbound.sent.drain(..) {
            context.checker.on_sent(connection, &message);
            let delay_ns = context.random.between(1_000, 200_000);
            if let Some(channel) = context.network.get_mut(channel_id) {
                channel.down.send(context.now_ns + delay_ns, message);
            }
        }
        outbound.gone.drain(..).for_each(|connection| context.checker.gone(connection));
        context.checker.check_all_sent();
    }
}

/// Passes the node's decisions to the checker before any client sees them.
struct CheckingObserver<'a> {
    checker: &'a mut Checker,
    report: &'a mut RunReport,
    /// True if there is only one connection.
    is_only_connection: bool,
}

impl node::NodeObserver for CheckingObserver<'_> {
    fn on_command(&mut self, connection: ConnectionId, command: &CheckedCommand) {
        self.checker.on_command(connection, command, self.is_only_connection);
        match command.verdict {
            Verdict::Stamp => {}
            Verdict::Repeat(_) => self.report.count(Count::RepeatsAnswered),
            Verdict::Waiting => self.report.count(Count::RepeatsWaiting),
            Verdict::Refuse { .. } | Verdict::Drop => self.report.count(Count::Refused),
        }
    }

    fn attached(&mut self, connection: ConnectionId, attached: &Attached) {
        self.checker.attached(connection, attached);
        self.report.count(Count::Logons);
    }

    fn moved(&mut self, connection: ConnectionId, session: u32) {
        self.checker.moved(connection, session);
        self.report.count(Count::LogonsMoved);
    }

    fn executed(&mut self, frame: &SequencedFrame, applied: Applied, events: &[Event]) {
        self.checker.executed(frame, applied, events, self.report);
    }
}
