//! Joins the intact blocks of damaged write-ahead logs, when no member's log is complete enough to lead.
//!
//! A member without a leader may append any block that continues its hash chain. Its log then is a longer prefix of
//! some leader's, which is all that Raft's elections assume, and it acknowledges nothing. A block of a later term
//! than its last may also replace uncommitted ones: that term's leader had every block that this member has helped to
//! commit.

use super::Consensus;
use super::lost_blocks::LogRank;
use crate::ports::{Lane, Peers};
use crate::wire;
use raft::StateRole;
use raft::eraftpb::{Entry, Message, MessageType};
use sequencer::log::block::SealedBlock;
use sequencer::log::end::index_and_term;
use sequencer::log::stored::BlockCodec;

/// Salvaged blocks that a peer is sent per tick.
const BLOCKS_PER_TICK: usize = 64;

impl Consensus {
    /// Keeps a block from a damaged log, if it is intact and may be needed. Of two with one index, the later term wins.
    pub(super) fn add_salvaged(&mut self, stored: &[u8], codec: &mut BlockCodec) {
        let Some((index, term)) = index_and_term(stored).filter(|(index, _)| *index > self.commit()) else { return };
        let is_newer = self.salvaged.get(&index).and_then(|kept| index_and_term(kept)) < Some((index, term));
        if is_newer
            && let Ok(block) = codec.unpack(stored).map(<[u8]>::to_vec)
            && SealedBlock::read(&block).is_ok()
        {
            self.salvaged.insert(index, codec.pack(&block).into()); // the checksum covers only the unpacked form
        }
    }

    /// Appends the salvaged blocks that continue the log, and sends each peer those after its own. Raft must have no
    /// entries that are not stored yet.
    #[cold]
    pub(super) fn use_salvaged(&mut self, peers: &mut impl Peers) {
        if self.leader() != 0 {
            return self.salvaged.retain(|_, _| self.lost.is_some());
        }
        // raft-rs requires a new leader's log to be durable, which a candidate or a sole voter would not wait for.
        if self.raft.raft.state != StateRole::Candidate && self.membership.voters.count() > 1 && self.has_joined() {
            self.append_salvaged();
        }
        if self.lost.is_some() {
            self.send_salvaged(peers);
        }
    }

    /// Returns the index of the first salvaged block that can improve a log with this commit index and rank.
    fn first_useful(&self, commit: u64, (last_term, last_index): LogRank) -> u64 {
        let uncommitted = self.salvaged.range(commit + 1..).take_while(|(index, _)| **index <= last_index);
        let later = uncommitted.filter_map(|(_, block)| index_and_term(block)).find(|(_, term)| *term > last_term);
        later.map_or(last_index + 1, |(index, _)| index)
    }

    fn append_salvaged(&mut self) {
        let (first, last_index) = (self.first_useful(self.commit(), self.log_rank()), self.end().index);
        let Some(mut end) = self.end_at(first - 1).filter(|_| first > last_index || self.is_leaderless()) else {
            return;
        };
        while let Some(block) = self.salvaged.get(&(end.index + 1))
            && let Some(next) = end.after(block).filter(|next| next.term <= self.term())
        {
            end = next;
            self.offered.push(block.clone());
            let log = &mut self.raft.raft.raft_log;
            log.append(&[Entry { index: end.index, term: end.term, ..Entry::default() }]);
            log.persisted = log.persisted.min(first - 1);
        }
        // A leader of this term may count on the replaced blocks, and would declare their replacements committed.
        if first <= last_index.min(end.index) {
            self.raft.raft.become_follower(self.term() + 1, raft::INVALID_ID);
        }
    }

    fn send_salvaged(&self, peers: &mut impl Peers) {
        for id in self.membership.voters.iter() {
            // An earlier release reports no durable term, and does not know this message.
            let Some(status) = self.recent_status(id).filter(|it| it.leader == 0 && it.durable_term > 0) else {
                continue;
            };
            let first = self.first_useful(status.commit, (status.last_term, status.last_index));
            let blocks = (first - 1..).map_while(|index| Some((index, self.salvaged.get(&(index + 1))?)));
            for (index, block) in blocks.take(BLOCKS_PER_TICK) {
                let term = index_and_term(block).map_or(0, |(_, term)| term);
                let message = Message { msg_type: MessageType::MsgPropose, term, index, ..Message::default() };
                let header =
                    wire::encode_raft(&self.config.cluster, &message, None, self.membership.version, block.len());
                peers.send(id, Lane::Blocks, &header, block);
            }
        }
    }
}
