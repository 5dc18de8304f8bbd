//! Compares this member's state hash with its peers'. Every member records the hash at the end of each block, and
//! reports the newest. The hash is chained, so one comparison covers all earlier frames.

use crate::config::MemberId;
use crate::error::MemberError;
use journal::membership::MemberSet;
use sequencer::replica::Replica;
use std::collections::VecDeque;

/// Number of past hashes kept for comparison with lagging peers.
const HISTORY_MAX: usize = 1 << 16;

struct PeerHash {
    id: MemberId,
    /// A reported seq and hash that this member has not reached yet.
    pending: Option<(u64, u64)>,
    /// The first seq at which the hashes differed, unless they have agreed since.
    differs_at: Option<u64>,
    /// True if the hashes have agreed since the peer was last silent.
    has_agreed: bool,
}

/// The recent state hashes of this member, and the results of comparing them.
pub struct StateHashes {
    /// Pairs of seq and hash, oldest first; never empty.
    history: VecDeque<(u64, u64)>,
    peers: Vec<PeerHash>,
    agreed_seq: u64,
}

impl StateHashes {
    pub fn new(replica: &Replica) -> Self {
        let mut hashes = Self { history: VecDeque::with_capacity(HISTORY_MAX), peers: Vec::new(), agreed_seq: 0 };
        hashes.record(replica);
        hashes
    }

    /// Records the hash of a replica that has just finished a block.
    pub fn record(&mut self, replica: &Replica) {
        if self.history.len() == HISTORY_MAX {
            self.history.pop_front();
        }
        self.history.push_back((replica.position().seq, replica.state_hash()));
    }

    /// Returns the last seq recorded, with its hash.
    pub fn newest(&self) -> (u64, u64) {
        self.history[self.history.len() - 1]
    }

    /// Takes a peer's report, or `None` if it has gone silent: a member that has stopped must not count against the
    /// others. An older report that is still pending has priority; otherwise a lagging member would never reach a
    /// report to compare.
    pub fn on_report(&mut self, id: MemberId, report: Option<(u64, u64)>) {
        match self.peers.iter_mut().find(|peer| peer.id == id) {
            _ if report.is_none() => self.peers.retain(|peer| peer.id != id),
            Some(peer) => peer.pending = peer.pending.or(report),
            None => self.peers.push(PeerHash { id, pending: report, differs_at: None, has_agreed: false }),
        }
    }

    /// Returns true if the last comparison with a peer found the same hash.
    pub fn agrees_with(&self, id: MemberId) -> bool {
        self.peers.iter().any(|peer| peer.id == id && peer.has_agreed && peer.differs_at.is_none())
    }

    /// Compares the reports that this member has reached. Fails if `majority` of the `voters` differ from it.
    pub fn compare(&mut self, voters: MemberSet, majority: usize) -> Result<(), MemberError> {
        let (executed, _) = self.newest();
        for peer in &mut self.peers {
            let Some((seq, hash)) = peer.pending.take_if(|(seq, _)| *seq <= executed) else { continue };
            match self.history.binary_search_by_key(&seq, |(seq, _)| *seq) {
                Ok(slot) if self.history[slot].1 != hash => peer.differs_at = peer.differs_at.or(Some(seq)),
                // Agreement before the first difference proves nothing: the peer may be replaying its journal.
                Ok(_) if peer.differs_at.is_none_or(|differs_at| seq >= differs_at) => {
                    (peer.differs_at, peer.has_agreed, self.agreed_seq) = (None, true, self.agreed_seq.max(seq));
                }
                _ => {}
            }
        }
        let differences = self.peers.iter().filter(|peer| voters.contains(peer.id)).filter_map(|peer| peer.differs_at);
        match differences.clone().min() {
            Some(seq) if differences.count() >= majority => Err(MemberError::Diverged {
                agreed_seq: Some(self.agreed_seq).filter(|agreed| *agreed < seq).unwrap_or(0),
                seq,
            }),
            _ => Ok(()),
        }
    }
}
