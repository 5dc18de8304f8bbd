//! Handles Raft's `Ready` batches: stores their entries, and sends their messages as early as is safe.

use super::persistence::Batch;
use super::{COMMIT_RECORD_TICKS, Consensus};
use crate::error::MemberError;
use crate::ports::{Lane, Peers, Storage};
use crate::wire;
use engine::invariant;
use raft::SnapshotStatus;
use raft::eraftpb::{Entry, Message, MessageType};
use sequencer::log::end::index_and_term;

impl Consensus {
    /// Handles Raft's output until it has none, and publishes the committed blocks. Returns the amount of work done.
    pub(super) fn handle_ready(
        &mut self,
        peers: &mut impl Peers,
        storage: &mut impl Storage,
    ) -> Result<usize, MemberError> {
        let idle_ns = if self.is_stopping { 0 } else { COMMIT_RECORD_TICKS * self.config.tick_ns() };
        let mut work = 0;
        loop {
            if self.raft.has_ready() {
                self.take_ready(peers)?;
                work += 1;
            }
            let state = self.hard_state();
            self.persistence.write(state, self.raft.store(), storage, self.now.steady_ns, idle_ns);
            self.release_durable(peers);
            if !self.raft.has_ready() {
                break;
            }
        }
        self.offered.clear();
        self.check_commit();
        self.stored_commit = self.commit();
        Ok(work + self.persistence.publish(self.commit(), self.raft.store(), storage))
    }

    fn take_ready(&mut self, peers: &mut impl Peers) -> Result<(), MemberError> {
        let mut ready = self.raft.ready();
        ready.entries().iter().try_for_each(|entry| self.store(entry))?;
        let (number, mut immediate, mut held) =
            (ready.number(), ready.take_messages(), ready.take_persisted_messages());
        self.raft.advance_append_async(ready);
        self.raft.advance_apply();
        let durable_term = self.persistence.durable_state.term;
        // Raft holds none of a leader's messages, but a sole voter leads before its term is durable. After a crash it
        // would lead in that term again, perhaps with another first block than the one that its learners have.
        if self.term() > durable_term {
            held.append(&mut immediate);
        }
        // Raft holds all of a follower's messages until its disk has synced, so a stall of the followers' disks would
        // depose the leader. A heartbeat response claims nothing but the term, so it is sent at once if the term is
        // durable.
        let is_safe = |message: &mut Message| {
            message.msg_type == MessageType::MsgHeartbeatResponse && message.term <= durable_term
        };
        immediate.extend(held.extract_if(.., is_safe));
        self.persistence.push(Batch {
            number,
            last_index: self.end().index,
            messages: held,
            created_ns: self.now.steady_ns,
        });
        immediate.iter().for_each(|message| self.send(message, peers));
        Ok(())
    }

    /// Puts an entry's block into the log, replacing the blocks from its index on.
    fn store(&mut self, entry: &Entry) -> Result<(), MemberError> {
        invariant!(entry.index > self.stored_commit, "committed block {} was replaced", entry.index);
        let log = self.raft.mut_store();
        log.truncate(entry.index - 1);
        self.persistence.truncated(entry.index - 1);
        let offered = self.offered.iter_mut().find(|block| index_and_term(block) == Some((entry.index, entry.term)));
        // The only entry without a block is the one with which this member has begun its term. Its block is built here
        // and replicated like any other: a follower cannot build its own, because the header holds the schema version,
        // which may differ between members.
        let block = offered.map_or_else(|| log.end().empty_block(entry.term).into(), std::mem::take);
        if log.push(block, None) { Ok(()) } else { Err(MemberError::ForeignHistory { index: entry.index }) }
    }

    /// Reports the durable batches to Raft, and sends the messages that waited for them.
    pub(super) fn release_durable(&mut self, peers: &mut impl Peers) {
        while let Some(batch) = self.persistence.pop_durable() {
            self.raft.on_persist_ready(batch.number);
            self.check_commit();
            batch.messages.iter().for_each(|message| self.send(message, peers));
        }
    }

    pub(super) fn send(&mut self, message: &Message, peers: &mut impl Peers) {
        self.check_promise(message);
        let block = match message.entries.first() {
            None => &[],
            Some(entry) => match self.raft.store().get(entry.index) {
                Some(block) if block.end.term == entry.term => &*block.bytes,
                _ => return, // this member has been deposed since, and the block was replaced
            },
        };
        let (time_ns, version) = (self.clock.known(self.now.steady_ns), self.membership.version);
        let header = wire::encode_raft(&self.config.cluster, message, time_ns, version, block.len());
        let lane = if message.msg_type == MessageType::MsgAppend { Lane::Blocks } else { Lane::Control };
        let is_sent = peers.send(message.to, lane, &header, block);
        self.counts.unsent += u64::from(!is_sent);
        match message.msg_type {
            MessageType::MsgAppend if !is_sent => self.raft.report_unreachable(message.to),
            MessageType::MsgAppendResponse if is_sent && !message.reject => {
                self.commit_notice.acknowledged = (message.term, message.index);
            }
            // The follower catches up on its own. Raft probes it at the snapshot's index after each heartbeat.
            MessageType::MsgSnapshot => self.raft.report_snapshot(message.to, SnapshotStatus::Finish),
            _ => {}
        }
    }
}
