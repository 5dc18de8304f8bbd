//! The reasons for which a member stops.

use crate::config::MemberId;
use journal::membership::MemberSet;
use sequencer::log::block::BlockError;
use sequencer::node::NodeError;

/// A condition that ends a member's duty cycles.
#[derive(Debug)]
pub enum MemberError {
    /// The blocks that this member needs are no longer in the leader's memory. The caller copies them from another
    /// member's segments, and then creates a new member.
    Behind {
        /// The leader's id.
        leader: MemberId,
        /// The last block that is not in the leader's memory.
        index: u64,
    },
    /// This member's log lacks blocks that it has acknowledged: it was rolled back. It must be replaced,
    /// because it may have forgotten its vote too.
    LostBlocks {
        /// A block that it has acknowledged.
        acknowledged: u64,
        /// Its last block.
        last_index: u64,
    },
    /// This member's journal is new, but a peer remembers the member as a participant. The member must be replaced.
    Wiped {
        /// That peer's id.
        witness: MemberId,
    },
    /// The leader's block does not continue this member's log, although their terms match: the journals have different
    /// histories.
    ForeignHistory {
        /// Index of that block.
        index: u64,
    },
    /// This member's committed blocks differ from those of a majority.
    Forked {
        /// Its last committed block.
        index: u64,
        /// That majority.
        witnesses: MemberSet,
    },
    /// This member's state hash differs from those of a majority.
    Diverged {
        /// The last seq at which it is known to have agreed with a peer; 0 for none.
        agreed_seq: u64,
        /// The first seq at which it is known to differ.
        seq: u64,
    },
    /// The log has been upgraded to a logic version above the highest that this member supports.
    NewerLogic {
        /// The log's version.
        logic_version: u32,
    },
    /// A committed block cannot be executed.
    Block {
        /// Index of the block.
        index: u64,
        /// The cause.
        error: BlockError,
    },
    /// The leader's node, or the ingress, has failed.
    Node(NodeError),
}

impl From<NodeError> for MemberError {
    fn from(error: NodeError) -> Self {
        Self::Node(error)
    }
}
