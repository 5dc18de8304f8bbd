//! A simulated client's choice among the nodes: it follows `NotLeader`, and otherwise tries them in turn.

use crate::environment::random::Random;

const SINGLE_NODE_SILENCE_NS: i64 = 100_000_000;
/// Election timeouts after which a client leaves a silent member. A leader sends one heartbeat per timeout.
const SILENCE_TIMEOUTS: i64 = 4;

/// The nodes that a client knows, by index.
pub struct MemberList {
    count: usize,
    current: usize,
    /// The node to try next, because another one has named it as the leader.
    pub hint: Option<usize>,
    /// Time without any message, heartbeats included, after which a node counts as lost.
    pub silence_ns: i64,
}

impl Default for MemberList {
    fn default() -> Self {
        Self { count: 1, current: 0, hint: None, silence_ns: SINGLE_NODE_SILENCE_NS }
    }
}

impl MemberList {
    /// Creates the list of a cluster with `count` members.
    pub fn new(count: usize, election_timeout_ns: i64) -> Self {
        Self { count, silence_ns: SILENCE_TIMEOUTS * election_timeout_ns, ..Self::default() }
    }

    /// Returns the node for a new connection. Without a hint it retries the last one half of the time.
    pub fn choose(&mut self, random: &mut Random) -> usize {
        if self.count > 1 {
            self.current = self.hint.take().unwrap_or_else(|| self.current + random.below(2) as usize) % self.count;
        }
        self.current
    }
}
