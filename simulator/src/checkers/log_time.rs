//! Checks that the log's time continues across elections, however far the members' wall clocks differ. A leader may
//! step forward only to a time that the clocks of a majority have reached, not counting those that were reset.

use crate::context::START_NS;
use crate::environment::peer_network::machine_of;
use cluster::clock::{RESET_LAG_NS, TOLERANCE_NS};
use journal::membership::MemberSet;
use sequencer::limits::SLEW_DIVISOR;

/// Tracks the members' wall clocks, and each *origin*: a time from which a leader has started the log's time.
pub struct LogTimeChecker {
    /// The lowest and highest offset from virtual time that each machine's wall clock has had.
    skews_ns: Vec<(i64, i64)>,
    /// The offset of each origin from virtual time.
    origins_ns: Vec<i64>,
}

impl LogTimeChecker {
    /// Creates a checker for members whose clocks are right.
    pub fn new(members: usize) -> Self {
        Self { skews_ns: vec![(0, 0); members], origins_ns: Vec::new() }
    }

    /// Records a step of a machine's wall clock.
    pub fn skewed(&mut self, member: usize, skew_ns: i64) {
        let (min_ns, max_ns) = self.skews_ns[member];
        self.skews_ns[member] = (min_ns.min(skew_ns), max_ns.max(skew_ns));
    }

    /// Checks the time `time_ns` with which a member has begun to serve clients. `voters` were those of that moment.
    pub fn promoted(&mut self, voters: MemberSet, last_stamp_ns: i64, time_ns: i64, now_ns: i64) -> Result<(), String> {
        let lead_ns = time_ns - now_ns;
        let mut skews_ns = voters.iter().map(|id| self.skews_ns[machine_of(id, self.skews_ns.len())]);
        let has_reached = |(_, max_ns): (i64, i64)| max_ns + TOLERANCE_NS >= lead_ns;
        let was_reset = |(min_ns, _): (i64, i64)| now_ns + min_ns + RESET_LAG_NS < last_stamp_ns;
        let consenting = skews_ns.clone().filter(|skew| has_reached(*skew) || was_reset(*skew)).count();
        if time_ns == last_stamp_ns || consenting > voters.count() / 2 && skews_ns.any(has_reached) {
            self.origins_ns.push(lead_ns);
        }
        self.check(time_ns, now_ns)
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
