//! Rate-limited log lines about peers.

use cluster::config::MemberId;
use std::collections::VecDeque;

/// Shortest interval between two notices with the same topic.
const INTERVAL_NS: i64 = 10_000_000_000;
/// Maximum number of queued notices.
const QUEUED_MAX: usize = 64;

/// The subject of a notice. Member ids are those of the configuration, so the number of topics is bounded.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Topic {
    Garbage,
    WrongCluster,
    WrongAddress,
    Refused(MemberId),
    Duplicate(MemberId),
    DialFailed(MemberId),
    Unreachable(MemberId),
    Publication(MemberId),
}

/// The notices that have not been taken yet, and when each topic may be reported again.
#[derive(Default)]
pub struct Notices {
    queued: VecDeque<String>,
    muted_until_ns: Vec<(Topic, i64)>,
}

impl Notices {
    /// Queues a notice, unless its topic was reported recently.
    #[cold]
    pub fn report(&mut self, topic: Topic, now_ns: i64, text: impl FnOnce() -> String) {
        self.muted_until_ns.retain(|(_, until_ns)| now_ns < *until_ns);
        if self.queued.len() < QUEUED_MAX && self.muted_until_ns.iter().all(|(muted, _)| *muted != topic) {
            self.muted_until_ns.push((topic, now_ns + INTERVAL_NS));
            self.queued.push_back(text());
        }
    }

    pub fn take(&mut self) -> Option<String> {
        self.queued.pop_front()
    }
}
