//! A complete run of one seed.

use crate::report::RunReport;
use crate::world::trial::Trial;
use crate::world::{World, WorldConfig};

/// Steps per actor within which the venue must settle once faults stop. With three clients that is 0.75 s, eight times
/// the usual settling time, but too short for a client's one-second resend timeout to hide a lost response.
const SETTLE_STEPS: u64 = 5_000;

/// A violated invariant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The step in which it was detected.
    pub step: u64,
    /// Description of the violation.
    pub what: String,
}

/// A run: a number of steps with faults, a cluster's [`Trial`], steps until the venue settles, and the final checks.
pub struct Run {
    world: World,
    steps: u64,
    settle_steps: u64,
    trial: Option<Trial>,
    settled: bool,
}

impl Run {
    /// Creates a run with `steps` steps of faults.
    pub fn new(config: WorldConfig, steps: u64) -> Self {
        let settle_steps = SETTLE_STEPS * (2 + config.clients as u64);
        Self { world: World::new(config), steps, settle_steps, trial: None, settled: false }
    }

    /// Runs at most `steps` more steps. Returns true once the run has ended.
    pub fn advance(&mut self, steps: u64) -> bool {
        for _ in 0..steps {
            if self.has_ended() {
                break;
            }
            self.step();
        }
        self.has_ended()
    }

    /// Returns the statistics and the violation, if any. Call it after the run has ended.
    pub fn outcome(&self) -> (RunReport, Option<Violation>) {
        let report = self.world.report().clone();
        let violated = self.world.violation().map(str::to_owned);
        let stuck = (!self.settled).then(|| format!("the venue did not settle: {}", self.world.unsettled()));
        let violation = violated.or(stuck).map(|what| Violation { step: report.steps, what });
        (report, violation)
    }

    fn step(&mut self) {
        let steps_taken = self.world.report().steps;
        if steps_taken < self.steps {
            return self.world.step();
        }
        if steps_taken == self.steps {
            self.world.clear_faults();
            self.trial = self.world.begin_trial();
        }
        if self.trial.is_some() {
            self.settle_steps += 1;
            self.trial.take_if(|trial| self.world.step_trial(trial));
            return;
        }
        self.world.step_without_faults();
        self.settled = self.world.is_settled();
        if self.settled {
            self.world.check_end();
        } else if self.has_ended() {
            self.settled = self.world.ends_waiting();
        }
    }

    fn has_ended(&self) -> bool {
        let timed_out = self.world.report().steps >= self.steps + self.settle_steps;
        self.settled || timed_out || self.world.violation().is_some()
    }
}

/// Runs a simulation to its end.
pub fn run(config: WorldConfig, steps: u64) -> (RunReport, Option<Violation>) {
    let mut run = Run::new(config, steps);
    while !run.advance(u64::MAX) {}
    run.outcome()
}
