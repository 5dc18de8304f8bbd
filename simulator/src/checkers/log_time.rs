//! Checks that the log's time continues across elections, however far the members' wall clocks differ. A leader may
//! start from its own wall clock only if no peer has sent it the log's time since its process started.

use crate::context::START_NS;
use sequencer::limits::SLEW_DIVISOR;

/// Tracks which members know the log's time, and each *origin*: a wall clock from which a leader has started that time.
pub struct LogTimeChecker {
    knows_time: Vec<bool>,
    /// For each leader that began from its wall clock, the offset of its time from virtual time.
    origins_ns: Vec<i64>,
}

impl LogTimeChecker {
    /// Creates a checker for members that have not started.
    pub fn new(members: usize) -> Self {
        Self { knows_time: vec![false; members], origins_ns: Vec::new() }
    }

    /// Records that a member has started.
    pub fn started(&mut self, member: usize) {
        self.knows_time[member] = false;
    }

    /// Returns true if a member has neither been sent the time nor led since it started.
    pub fn lacks_time(&self, member: usize) -> bool {
        !self.knows_time[member]
    }

    /// Records that a member has received the log's time.
    pub fn received(&mut self, member: usize) {
        self.knows_time[member] = true;
    }

    /// Records that a member has begun to serve clients, with the log's time `time_ns`.
    pub fn promoted(&mut self, member: usize, time_ns: i64, now_ns: i64) {
        if !std::mem::replace(&mut self.knows_time[member], true) {
            self.origins_ns.push(time_ns - now_ns);
        }
    }

    /// Checks that a time derives from an origin. Slewing may have moved it either way, and message delays only back.
    pub fn check(&self, time_ns: i64, now_ns: i64) -> Result<(), String> {
        let (elapsed_ns, lead_ns) = (now_ns - START_NS, time_ns - now_ns);
        let allowed_ns = -elapsed_ns - elapsed_ns / SLEW_DIVISOR..=elapsed_ns / SLEW_DIVISOR;
        if self.origins_ns.iter().any(|origin_ns| allowed_ns.contains(&(lead_ns - origin_ns))) {
            return Ok(());
        }
        Err(format!("the log's time has jumped: it leads by {lead_ns} ns, initially by {:?}", self.origins_ns))
    }
}
