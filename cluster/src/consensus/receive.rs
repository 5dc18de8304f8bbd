//! Checks the peers' messages, and passes them to Raft.

use super::Consensus;
use crate::config::MemberId;
use crate::error::MemberError;
use crate::ports::Peers;
use crate::wire::{self, Received, Rejection};
use raft::eraftpb::{Message, MessageType};

/// Multiple of the retained memory at which a follower stops accepting blocks, because its disk or its engine lags.
const BACKLOG_FACTOR: usize = 2;

impl Consensus {
    /// Reads the available messages. Returns the amount of work done.
    pub(super) fn receive(&mut self, peers: &mut impl Peers) -> Result<usize, MemberError> {
        let mut result = Ok(());
        let work = peers.receive(&mut |sender, bytes| {
            if result.is_ok() {
                result = self.on_message(sender, bytes);
            }
        });
        result.map(|()| work)
    }

    fn on_message(&mut self, sender: MemberId, bytes: &[u8]) -> Result<(), MemberError> {
        let report = self.reports.iter_mut().find(|report| report.id == sender);
        match (report, wire::decode(&self.config.cluster, bytes)) {
            (None, _) => self.reject(sender, Rejection::UnknownSender),
            (_, Err(rejection)) => self.reject(sender, rejection),
            (Some(report), Ok(Received::Status(status))) => {
                report.status = Some((status, self.now.steady_ns));
                self.merge_membership(&status);
                self.forget_lost_acknowledgements(sender, &status);
                return self.merge_participants(sender, status.participants);
            }
            (_, Ok(Received::Raft { .. })) if self.forked.contains(sender) => {}
            (_, Ok(Received::Raft { message, block, time_ns, membership })) => {
                let message = Message { from: sender, to: self.config.id, ..message };
                if sender == self.leader() {
                    self.on_leader_contact(&message);
                }
                time_ns.inspect(|time_ns| self.on_time(&message, *time_ns));
                self.add_participant(sender);
                let asks_for_vote =
                    matches!(message.msg_type, MessageType::MsgRequestVote | MessageType::MsgRequestPreVote);
                // The candidate gets the newer membership with this member's next report.
                if asks_for_vote && membership < self.membership.version {
                    return Ok(());
                }
                if self.has_joined() {
                    return self.step(message, block);
                }
            }
        }
        Ok(())
    }

    fn reject(&mut self, sender: MemberId, rejection: Rejection) {
        self.counts.rejected += 1;
        self.rejection = Some((sender, rejection));
    }

    fn on_time(&mut self, message: &Message, time_ns: i64) {
        // An append carries the leader's time too: a member that has received a block may become the next leader before
        // any heartbeat has arrived.
        if matches!(message.msg_type, MessageType::MsgHeartbeat | MessageType::MsgAppend) && message.term >= self.term()
        {
            self.clock.follow_leader(self.now.steady_ns, time_ns, message.term);
        } else {
            self.clock.follow_peer(self.now.steady_ns, time_ns);
        }
    }

    fn step(&mut self, mut message: Message, block: &[u8]) -> Result<(), MemberError> {
        let log = &self.raft.raft.raft_log;
        let (last_index, is_current) = (log.last_index(), message.term >= self.term());
        match message.msg_type {
            MessageType::MsgPropose => {
                self.add_salvaged(block, &mut Default::default());
                return Ok(());
            }
            // The commit index may be that of a lost block, which has replaced the one in this log.
            MessageType::MsgHeartbeat if self.lost.is_some() => message.commit = 0,
            MessageType::MsgRequestVote | MessageType::MsgRequestPreVote
                if !self.may_vote_for((message.log_term, message.index)) =>
            {
                return Ok(());
            }
            // A leader caps a heartbeat's commit index at the last block that the receiver has acknowledged.
            MessageType::MsgHeartbeat if is_current && message.commit > last_index => {
                return Err(MemberError::LostBlocks { acknowledged: message.commit, last_index });
            }
            MessageType::MsgSnapshot if !is_current => return Ok(()),
            // A snapshot has no data. It names the last block that has left the leader's memory; a member without that
            // block is behind. A member that has the block treats the snapshot as an empty append: under load the
            // leader sends nothing but snapshots, because the block with which it would probe leaves its memory before
            // the next heartbeat.
            MessageType::MsgSnapshot => {
                if message.index > log.committed && !log.match_term(message.index, message.log_term) {
                    return Err(MemberError::Behind { leader: message.from, index: message.index });
                }
                message.msg_type = MessageType::MsgAppend;
            }
            MessageType::MsgAppendResponse if self.leads(message.term) && message.index > last_index => {
                self.reject(message.from, Rejection::Malformed);
                return Ok(());
            }
            // The sender rejects blocks that it has acknowledged: either the message is stale, or the sender has lost
            // them. The message is ignored, because Raft would resend those blocks and so hide the loss, which the next
            // heartbeat otherwise exposes.
            MessageType::MsgAppendResponse
                if self.leads(message.term) && message.reject && message.reject_hint < self.matched(message.from) =>
            {
                return Ok(());
            }
            MessageType::MsgRequestPreVote if self.outranks(&message) => return Ok(()),
            MessageType::MsgTimeoutNow if !self.is_eligible() => return Ok(()),
            MessageType::MsgAppend if self.take_commit_notice(&message) => return Ok(()),
            MessageType::MsgAppend if !block.is_empty() => {
                // If a stopping member kept accepting blocks, its disk would never be idle under load.
                if !self.is_stopping && !self.has_backlog() {
                    self.offered.push(block.into());
                } else if message.term > self.term() {
                    // Drop the block, but pass on the new term: a deposed leader has just adopted its successor's
                    // time, and must stop stamping.
                    message.entries.clear();
                } else {
                    return Ok(());
                }
            }
            _ => {}
        }
        // Raft refuses only a response whose sender has been removed since.
        self.raft.step(message).ok();
        self.check_commit();
        self.confirm_membership();
        Ok(())
    }

    /// Returns true if the blocks in memory exceed the limit, and some of them only wait for the disk or the engine.
    /// Uncommitted blocks may need further blocks before they commit and can be freed, so a member whose uncommitted
    /// blocks alone exceed the limit must accept more.
    pub(super) fn has_backlog(&self) -> bool {
        let is_large = self.raft.store().memory_bytes() > BACKLOG_FACTOR * self.config.retained_bytes;
        // If the last committed block is still in memory, the engine or the disk has not finished with it.
        let is_waiting = self.persistence.waiting_since_ns().is_some() || self.block(self.commit()).is_some();
        is_large && is_waiting
    }
}
