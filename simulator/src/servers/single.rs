//! The machine of a single node: its disk, its clock, its faults and its restarts.

use crate::actors::node::SimulatedNode;
use crate::actors::outbound::Outbound;
use crate::context::{Context, START_NS, STEP_NS};
use crate::environment::disk::Disk;
use crate::faults::{Fault, Faults};
use crate::report::Count;
use crate::timing::{Timing, due_or_retry_ns, process_start_ns};
use sequencer::log::block::BlockError;
use sequencer::node::Node;
use sequencer::sequencer::SequencerConfig;

/// A fault is injected once in this many steps, on average.
pub const FAULT_ONE_IN: u64 = 120;
const DOWN_NS: (i64, i64) = (100_000, 10_000_000);
const CLOCK_BACK_NS: (i64, i64) = (1, 2_000_000_000);
const DRAIN_CYCLES_MAX: usize = 100_000;

enum Process {
    Up(Box<SimulatedNode>),
    Down { until_ns: i64 },
}

/// A machine that runs a single node.
pub struct SingleHost {
    config: SequencerConfig,
    faults: Faults,
    /// Lag of the node's clock behind virtual time.
    clock_lag_ns: i64,
    /// True if the clock is never behind the log, as in production. Otherwise the log's time stands still after
    /// [`Fault::ClockBack`], which tests the sequencer's own guard but stops all timers.
    pub continues_log_time: bool,
    disk: Disk,
    process: Process,
    /// Faults pending for the next start: a flipped bit, and a clock that is set back.
    bit_rot_pending: bool,
    clock_back_pending: bool,
    /// At the next crash, the clients' streams survive for the next node.
    streams_outlive: bool,
}

impl SingleHost {
    /// Creates a machine whose node is about to start on an empty disk.
    pub fn new(config: SequencerConfig, faults: Faults) -> Self {
        Self {
            config,
            faults,
            clock_lag_ns: 0,
            continues_log_time: false,
            disk: Disk::default(),
            process: Process::Down { until_ns: START_NS },
            bit_rot_pending: false,
            clock_back_pending: false,
            streams_outlive: false,
        }
    }

    /// Returns the node, while it is running.
    pub fn node(&self) -> Option<&Node<Outbound>> {
        if let Process::Up(node) = &self.process { Some(&node.core) } else { None }
    }

    /// Returns the committed blocks.
    pub fn log(&self) -> &[Vec<u8>] {
        self.disk.log()
    }

    /// Runs one duty cycle of the node, or starts it when it is due.
    pub fn step(&mut self, context: &mut Context) {
        if self.continues_log_time || context.timing.is_production() {
            self.clock_lag_ns = self.clock_lag_ns.min(context.now_ns - context.checker.follower().position().time_ns);
        }
        match &mut self.process {
            Process::Up(node) => node.step(context.now_ns - self.clock_lag_ns, &mut self.disk, context),
            Process::Down { until_ns } if context.now_ns >= *until_ns => self.start(context),
            Process::Down { .. } => {}
        }
        if self.node().is_some_and(|node| node.sequencer.is_draining() && node.is_finished()) {
            context.report.count(Count::Restarts);
            context.network.cut_all(0);
            self.go_down(context);
        }
    }

    /// Returns the time of the next step under production timing. The last was at `ran_ns`.
    pub fn due_ns(&self, ran_ns: i64, context: &Context) -> i64 {
        match &self.process {
            Process::Down { until_ns } => *until_ns,
            Process::Up(node) if !node.is_idle => ran_ns,
            Process::Up(node) => due_or_retry_ns(node.core.due_ns() + self.clock_lag_ns, ran_ns)
                .min(node.core.egress.connections.due_ns())
                .min(self.disk.due_ns())
                .min(context.network.due_ns(0, ran_ns)),
        }
    }

    /// Makes a duty cycle due.
    pub fn wake(&mut self) {
        if let Process::Up(node) = &mut self.process {
            node.is_idle = false;
        }
    }

    /// Returns false while the node is down or stopping, or its disk is full.
    pub fn accepts_logons(&self, now_ns: i64) -> bool {
        now_ns >= self.disk.full_until_ns && self.node().is_some_and(|node| !node.sequencer.is_draining())
    }

    /// Chooses the fault to inject before the next step, if any.
    pub fn next_fault(&self, context: &mut Context) -> Option<Fault> {
        context.random.one_in(FAULT_ONE_IN).then(|| context.random.pick(&self.faults.injectable()))?
    }

    /// Injects a fault of the machine. A lasting fault ends at `end_ns`.
    pub fn inject(&mut self, fault: Fault, end_ns: i64, context: &mut Context) {
        match fault {
            Fault::Crash => self.crash(context),
            Fault::Restart => self.restart(context),
            Fault::SlowDisk => {
                self.disk.slow_until_ns = end_ns;
                context.report.count(Count::SlowDisks);
            }
            Fault::FullDisk => {
                self.disk.full_until_ns = end_ns;
                context.report.count(Count::FullDisks);
            }
            Fault::BitRot => self.bit_rot_pending = true,
            Fault::ClockBack => self.clock_back_pending = true,
            Fault::OldStreams => self.streams_outlive = true,
            other => unreachable!("{other:?} is not a fault of a single node's machine"),
        }
    }

    /// Clears the lasting faults.
    pub fn clear_faults(&mut self) {
        (self.disk.full_until_ns, self.disk.slow_until_ns, self.bit_rot_pending) = (0, 0, false);
    }

    fn crash(&mut self, context: &mut Context) {
        if self.node().is_none() {
            return;
        }
        let Context { random, network, checker, report, .. } = context;
        report.count(Count::Crashes);
        if self.disk.is_busy() {
            let is_durable = random.one_in(2);
            report.count(if is_durable { Count::CommitsKept } else { Count::CommitsLost });
            if self.disk.finish_commit(is_durable)
                && let Some(block) = self.disk.log().last()
            {
                checker.committed(block, report);
            }
        }
        match std::mem::take(&mut self.streams_outlive) {
            true => report.count(Count::StreamsOutlived),
            false => network.cut_all(0),
        }
        self.go_down(context);
    }

    /// Stops the node gracefully: it finishes everything that it has stamped.
    fn restart(&mut self, context: &mut Context) {
        let Process::Up(node) = &mut self.process else { return };
        node.core.drain();
        if context.timing.is_production() {
            return; // the other actors keep running meanwhile
        }
        for _ in 0..DRAIN_CYCLES_MAX {
            context.now_ns += STEP_NS.1;
            self.step(context);
            if self.node().is_none() {
                return;
            }
        }
        context.checker.report_violation(|| "the node did not finish its graceful stop".into());
    }

    fn go_down(&mut self, context: &mut Context) {
        let down_ns = match context.timing {
            Timing::Fast => context.random.between(DOWN_NS.0, DOWN_NS.1),
            Timing::Production(_) => process_start_ns(&mut context.random),
        };
        self.process = Process::Down { until_ns: context.now_ns + down_ns };
    }

    fn start(&mut self, context: &mut Context) {
        if std::mem::take(&mut self.clock_back_pending) {
            self.clock_lag_ns += context.random.between(CLOCK_BACK_NS.0, CLOCK_BACK_NS.1);
            context.report.count(Count::ClocksBack);
        }
        let blocks = self.disk.log().len();
        if std::mem::take(&mut self.bit_rot_pending) && blocks > 0 {
            self.start_with_bit_rot(context.random.clone().below(blocks as u64) as usize, context);
        }
        match self.try_start(context) {
            Ok(node) => {
                self.process = Process::Up(Box::new(node));
                rewind_some_streams(context);
            }
            Err(error) => context.checker.report_violation(|| format!("an intact journal was refused: {error:?}")),
        }
    }

    /// Checks that a node refuses a corrupt journal, then restores the journal as an operator would.
    fn start_with_bit_rot(&mut self, block: usize, context: &mut Context) {
        let bit = context.random.below(8 * self.disk.log()[block].len() as u64) as usize;
        self.disk.flip(block, bit);
        match self.try_start(context) {
            Ok(_) => context
                .checker
                .report_violation(|| format!("bit {bit} of block {} flipped, and the node started", block + 1)),
            Err(_) => context.report.count(Count::BitRotFound),
        }
        self.disk.flip(block, bit);
    }

    fn try_start(&self, context: &mut Context) -> Result<SimulatedNode, BlockError> {
        SimulatedNode::start(self.config, context.now_ns - self.clock_lag_ns, &self.disk, context)
    }
}

/// Rewinds half of the surviving streams to their first message. The others continue where the last node stopped.
fn rewind_some_streams(context: &mut Context) {
    for channel in context.network.channels() {
        if context.random.one_in(2) {
            channel.rewind();
        }
    }
}
