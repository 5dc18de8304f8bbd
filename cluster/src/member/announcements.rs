//! A member's announcements to its clients: at once when the leader changes, and periodically as a heartbeat.

use super::{Member, Role};
use crate::ports::Now;
use sequencer::node::addresses::{AddressList, MemberAddresses};
use sequencer::node::leadership::Leadership;
use sequencer::node::responses::ResponseStreams;

/// The longest interval between two announcements.
const INTERVAL_MAX_NS: i64 = 200_000_000;
/// The initial interval after a change of leader; it doubles each time. It is short because a client that is still
/// connecting may miss an announcement.
const INTERVAL_MIN_NS: i64 = 10_000_000;

/// The last announcement, and the time of the next.
#[derive(Default)]
pub(super) struct Announcements {
    term_and_leader: (u64, u64),
    interval_ns: i64,
    pub due_ns: i64,
}

impl<A: ResponseStreams> Member<A> {
    /// Sets the addresses that clients learn from this member.
    pub fn advertise(&mut self, members: Vec<MemberAddresses>) {
        let config = self.consensus.config();
        let list = AddressList { cluster: config.cluster, sender: config.id, members };
        match &mut self.role {
            Role::Follower(follower) => {
                follower.redirector.streams.set_addresses(&list, &mut follower.redirector.connections)
            }
            Role::Leader(leader) => leader.node.streams.set_addresses(&list, &mut leader.node.egress.connections),
            Role::Failed => {}
        }
    }

    /// Sends an announcement if one is due. Returns the amount of work done.
    #[inline]
    pub(super) fn announce(&mut self, now: Now) -> usize {
        let (config, last) = (self.consensus.config(), &mut self.announcements);
        let (member, term, leader) = (config.id, self.consensus.term(), self.consensus.leader());
        let has_changed = std::mem::replace(&mut last.term_and_leader, (term, leader)) != (term, leader);
        if !has_changed && now.steady_ns < last.due_ns {
            return 0;
        }
        let interval_ns = if has_changed { INTERVAL_MIN_NS } else { INTERVAL_MIN_NS.max(2 * last.interval_ns) };
        last.interval_ns = interval_ns.min(INTERVAL_MAX_NS).min(config.election_timeout_ns);
        last.due_ns = now.steady_ns + last.interval_ns;
        let seq = self.replica().map_or(0, |replica| replica.position().seq);
        let leadership = Leadership { member, term, leader, seq, is_roll_call: self.consensus.holds_roll_call() };
        match &mut self.role {
            Role::Follower(follower) => follower.redirector.announce(&leadership),
            Role::Leader(leader) => leader.node.announce(&leadership),
            Role::Failed => {}
        }
        1
    }
}
