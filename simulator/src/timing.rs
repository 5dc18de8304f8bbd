//! The time scale of a world.

use crate::environment::random::Random;
use client::config::MS_NS;

/// Under fast timing a client's clock runs this much faster than virtual time, because the nodes' heartbeats and
/// outages are so much shorter than real ones.
pub const CLOCK_RATE: i64 = 50;
/// Range of the time that a real process takes to start, as measured by `seriatim bench recovery`.
const PROCESS_START_NS: (i64, i64) = (800 * MS_NS, 1_700 * MS_NS);
/// Interval at which an actor retries work that it could not do when it was due, as under back pressure.
pub const RETRY_NS: i64 = MS_NS;

/// The time scale of a world.
#[derive(Clone, Copy, Debug)]
pub enum Timing {
    /// Timeouts and outages last milliseconds, and each step runs a random actor.
    Fast,
    /// They last as long as on real processes, and each step runs the actor that is due next.
    Production(Timeouts),
}

/// The production settings that are defined outside the Rust cores.
#[derive(Clone, Copy, Debug)]
pub struct Timeouts {
    /// The members' election timeout.
    pub election_ns: i64,
    /// Time for which a leader's disk may hang before it hands over.
    pub stall_ns: i64,
    /// Idle time after which a node stamps a tick.
    pub tick_ns: i64,
    /// Silence after which a node closes a client's stream.
    pub liveness_ns: i64,
    /// Silence after which followers give up a leader whose ports are closed.
    pub dead_process_ns: i64,
    /// Silence after which they give up a leader whose kernel acknowledges nothing.
    pub dead_machine_ns: i64,
}

impl Timing {
    /// Returns true unless the timing is fast.
    pub fn is_production(&self) -> bool {
        matches!(self, Self::Production(_))
    }

    /// Returns how much faster than virtual time the clients' clocks run.
    pub fn clock_rate(&self) -> i64 {
        if self.is_production() { 1 } else { CLOCK_RATE }
    }
}

/// Draws the time that a process takes to start under production timing.
pub fn process_start_ns(random: &mut Random) -> i64 {
    random.between(PROCESS_START_NS.0, PROCESS_START_NS.1)
}

/// Returns `due_ns`, or the time of a retry if the actor has run since then, last at `ran_ns`.
#[inline]
pub fn due_or_retry_ns(due_ns: i64, ran_ns: i64) -> i64 {
    if due_ns > ran_ns { due_ns } else { ran_ns + RETRY_NS }
}
