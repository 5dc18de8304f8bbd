//! Sends followers a commit index that no block carries. Raft would broadcast each commit and have it acknowledged,
//! which doubles the messages, and those compete with the clients' responses.

use super::Consensus;
use messages::member_role::MemberRole;
use raft::eraftpb::Message;

/// Time for which a busy leader waits for a block that would carry a new commit index.
const DELAY_NS: i64 = 500_000;

/// The state of commit notices, for both roles.
#[derive(Default)]
pub(super) struct CommitNotice {
    /// The commit index that this leader's last broadcast carried.
    broadcast: u64,
    /// Steady time at which a newer commit index is broadcast.
    pub due_ns: Option<i64>,
    /// Steady time until which a new block follows the last commit closely.
    busy_until_ns: i64,
    /// True if the last block followed its predecessor so closely that the next probably will too.
    is_busy: bool,
    /// Term and index of the last acknowledgement that this follower sent.
    pub acknowledged: (u64, u64),
}

impl Consensus {
    /// Broadcasts a new commit index: at the earliest in the duty cycle after the one that responds to the clients.
    pub(super) fn broadcast_commit_if_due(&mut self) {
        let (commit, now_ns, is_leader) = (self.commit(), self.now.steady_ns, self.role() == MemberRole::Leader);
        let notice = &mut self.commit_notice;
        match notice.due_ns {
            _ if !is_leader || commit <= notice.broadcast => notice.due_ns = None,
            None => {
                notice.busy_until_ns = now_ns + DELAY_NS;
                notice.due_ns = Some(if notice.is_busy { notice.busy_until_ns } else { now_ns });
            }
            Some(due_ns) if now_ns >= due_ns => {
                (notice.broadcast, notice.due_ns) = (commit, None);
                self.raft.raft.bcast_append();
            }
            Some(_) => {}
        }
    }

    /// Records that the block being proposed carries the commit index.
    pub(super) fn carry_commit(&mut self) {
        let (commit, last_index) = (self.commit(), self.end().index);
        let notice = &mut self.commit_notice;
        notice.is_busy = commit < last_index || self.now.steady_ns < notice.busy_until_ns;
        (notice.broadcast, notice.due_ns) = (commit, None);
    }

    /// Handles an empty append that commits the last acknowledged block, without repeating the acknowledgement. Returns
    /// false for any other. If the acknowledgement was lost, the leader's next probe commits nothing, and gets one.
    pub(super) fn take_commit_notice(&mut self, append: &Message) -> bool {
        let is_notice = append.entries.is_empty()
            && (append.term, append.from) == (self.term(), self.leader())
            && (append.term, append.index) == self.commit_notice.acknowledged
            && append.commit == append.index;
        let has_committed = is_notice && self.raft.raft.raft_log.maybe_commit(append.commit, append.term);
        self.check_commit();
        has_committed
    }
}
