//! The parts of the world that all actors share.

use crate::actors::recorder::state::Recorders;
use crate::actors::treasury::Treasury;
use crate::checkers::checker::Checker;
use crate::environment::network::Network;
use crate::environment::random::Random;
use crate::report::RunReport;
use crate::timing::Timing;

/// Virtual time at the start of a run.
pub const START_NS: i64 = 1_700_000_000_000_000_000;
/// Range of the virtual time that one step takes.
pub const STEP_NS: (i64, i64) = (500, 60_000);
/// Weight of a node when a step picks its actor; each client has weight 1.
pub const NODE_WEIGHT: u64 = 2;

/// The shared state passed to each actor's step.
pub struct Context {
    /// Virtual time, in nanoseconds since the Unix epoch.
    pub now_ns: i64,
    /// The part of virtual time that was skipped. Clients' clocks omit it, so that no connection times out.
    pub skipped_ns: i64,
    /// The time scale.
    pub timing: Timing,
    /// Source of randomness.
    pub random: Random,
    /// The clients' connections.
    pub network: Network,
    /// The checker of the committed log, which also records violations.
    pub checker: Checker,
    /// The recorders.
    pub recorders: Recorders,
    /// `None` unless the run is funded.
    pub treasury: Option<Treasury>,
    /// Statistics of the run.
    pub report: RunReport,
}

impl Context {
    /// Returns the time on the clients' clocks.
    pub fn client_clock_ns(&self) -> i64 {
        (self.now_ns - self.skipped_ns - START_NS) * self.timing.clock_rate()
    }
}
