//! Warnings that the agent raises, and that another thread logs.

use super::Node;
use super::ingress::Ingress;
use sequencer::limits::SESSION_QUOTA;
use sequencer::session::users::UserName;
use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

/// Rate limit for logging denied logons.
const DENIED_PER_MINUTE: u32 = 10;
const MINUTE_NS: i64 = 60_000_000_000;

/// The subject of a warning.
#[derive(Clone, Copy)]
pub enum NoticeKind {
    /// Logons were denied. The count is their number since the last notice.
    Denied,
    /// Sessions are running out. The count is the number left.
    SessionsLow,
    /// A session is throttled. The count is its id.
    Throttled,
}

/// A warning to log.
#[derive(Clone, Copy)]
pub struct Notice {
    /// Its subject.
    pub kind: NoticeKind,
    /// The user name that the logon claimed, or the session's user.
    pub user: UserName,
    /// The logon's source identity, as Aeron reports it.
    pub source: [u8; 64],
    /// See [`NoticeKind`].
    pub count: u64,
}

/// Decides which warnings about a node's clients are due.
#[derive(Default)]
pub struct WarningThrottle {
    denials: DenialLimiter,
    /// Number of free sessions at the last warning.
    sessions_left: Option<u32>,
    /// Time of the last warning about a throttled session.
    throttled_ns: Option<i64>,
}

impl WarningThrottle {
    /// Takes the node's last denied logon, and returns a notice unless the rate limit is reached.
    #[cold]
    pub fn denied(&mut self, node: &mut Node, ingress: &mut Ingress, now_ns: i64) -> Option<Notice> {
        let denied = node.denied.take()?;
        self.denials.notice(denied.user, ingress.source(denied.stream), now_ns)
    }

    /// Warns early that sessions are running out: when half are left, and again each time that number halves.
    pub fn sessions_low(&mut self, node: &Node) -> Option<Notice> {
        self.on_sessions_left(SESSION_QUOTA.max - node.sequencer.replica().sessions().count())
    }

    /// Names a throttled session, at most once a minute.
    pub fn throttled(&mut self, node: &Node, now_ns: i64) -> Option<Notice> {
        if self.throttled_ns.is_some_and(|last_ns| now_ns - last_ns < MINUTE_NS) {
            return None;
        }
        let session = node.throttler.throttled_session()?;
        self.throttled_ns = Some(now_ns);
        let user = node.sequencer.replica().sessions().get(session)?.owner;
        Some(Notice { kind: NoticeKind::Throttled, user, source: [0; 64], count: session.into() })
    }

    fn on_sessions_left(&mut self, left: u32) -> Option<Notice> {
        (self.sessions_left != Some(0) && left <= self.sessions_left.unwrap_or(SESSION_QUOTA.max) / 2).then(|| {
            self.sessions_left = Some(left);
            Notice { kind: NoticeKind::SessionsLow, user: [0; 16], source: [0; 64], count: u64::from(left) }
        })
    }
}

/// Rate limiter for notices of denied logons.
#[derive(Default)]
struct DenialLimiter {
    window_start_ns: i64,
    logged: u32,
    unlogged: u64,
}

impl DenialLimiter {
    /// Counts a denied logon, and returns a notice unless the rate limit is reached.
    #[cold]
    fn notice(&mut self, user: UserName, source: [u8; 64], now_ns: i64) -> Option<Notice> {
        if now_ns - self.window_start_ns >= MINUTE_NS {
            (self.window_start_ns, self.logged) = (now_ns, 0);
        }
        self.unlogged += 1;
        if self.logged == DENIED_PER_MINUTE {
            return None;
        }
        self.logged += 1;
        Some(Notice { kind: NoticeKind::Denied, user, source, count: std::mem::take(&mut self.unlogged) })
    }
}

/// The queue of notices not yet logged.
#[derive(Default)]
pub struct Notices(Mutex<VecDeque<Notice>>);

impl Notices {
    /// Queues a notice.
    #[cold]
    pub fn push(&self, notice: Notice) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push_back(notice);
    }

    /// Takes the next notice.
    pub fn take(&self) -> Option<Notice> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).pop_front()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn running_out_of_sessions_is_reported_once() {
        let mut warnings = WarningThrottle::default();
        assert_eq!([1, 1, 0, 0].map(|left| warnings.on_sessions_left(left).is_some()), [true, false, true, false]);
    }

    #[test]
    fn denied_logons_are_rate_limited_and_the_suppressed_ones_are_counted() {
        let mut denials = DenialLimiter::default();
        let mut logged = |now_ns| {
            (0..100).filter_map(|_| denials.notice([1; 16], [2; 64], now_ns)).map(|notice| notice.count).collect()
        };
        let first: Vec<u64> = logged(MINUTE_NS);
        assert_eq!(first, [1; DENIED_PER_MINUTE as usize]);
        let next: Vec<u64> = logged(2 * MINUTE_NS);
        assert_eq!(next[..2], [91, 1]);
    }
}
