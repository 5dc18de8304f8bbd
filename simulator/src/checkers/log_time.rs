//! Checks that the log's time continues across elections, however far the members' wall clocks differ. Only a leader
//! that has not been sent the time since it started may take it from its own wall clock.

use crate::context::START_NS;
use sequencer::limits::SLEW_DIVISOR;

/// A member's knowledge of the log's time.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Knowledge {
    Missing,
    /// It leads without having been sent the time, and has not sent its own yet.
    Origin,
    Known,
}

/// The origins of the log's time, and the members that know it.
pub struct LogTimeChecker {
    members: Vec<Knowledge>,
    /// For each leader that began from its wall clock, the offset of its time from virtual time.
    origins_ns: Vec<i64>,
}

impl LogTimeChecker {
    /// Creates a checker for members that have not started.
    pub fn new(members: usize) -> Self {
        Self { members: vec![Knowledge::Missing; members], origins_ns: Vec::new() }
    }

    /// Records that a member has started.
    pub fn started(&mut self, member: usize) {
        self.members[member] = Knowledge::Missing;
    }

    /// Returns true if a member has neither been sent the time nor led since it started.
    pub fn is_missing(&self, member: usize) -> bool {
        self.members[member] == Knowledge::Missing
    }

    /// Records that a member which lacked the time has been sent it.
    pub fn received(&mut self, member: usize) {
        self.members[member] = Knowledge::Known;
    }

    /// Records that a member has begun to serve clients.
    pub fn promoted(&mut self, member: usize) {
        if self.is_missing(member) {
            self.members[member] = Knowledge::Origin;
        }
    }

    /// Checks the time in a member's message.
    pub fn on_sent(&mut self, member: usize, time_ns: i64, now_ns: i64) -> Result<(), String> {
        if std::mem::replace(&mut self.members[member], Knowledge::Known) == Knowledge::Origin {
            self.origins_ns.push(time_ns - now_ns);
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
        Err(format!("the log's time has jumped: it leads by {lead_ns} ns, and began with {:?}", self.origins_ns))
    }
}
