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
    /// The last seq at which the hashes have agreed since the peer was last silent.
    agreed_at: Option<u64>,
}

/// The recent state hashes of this member, and the results of comparing them.
pub struct StateHashes {
    /// Pairs of seq and hash, oldest first; never empty.
    history: VecDeque<(u64, u64)>,
    peers: Vec<PeerHash>,
}

impl StateHashes {
    pub fn new(replica: &Replica) -> Self {
        let mut hashes = Self { history: VecDeque::with_capacity(HISTORY_MAX), peers: Vec::new() };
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
            None => self.peers.push(PeerHash { id, pending: report, differs_at: None, agreed_at: None }),
        }
    }

    /// Returns true if the last comparison with a peer found the same hash.
    pub fn agrees_with(&self, id: MemberId) -> bool {
        self.peers.iter().any(|peer| peer.id == id && peer.agreed_at.is_some() && peer.differs_at.is_none())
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
                    (peer.differs_at, peer.agreed_at) = (None, peer.agreed_at.max(Some(seq)));
                }
                _ => {}
            }
        }
        // A minority may have diverged too, so no single peer's result locates this member's fault.
        let witnesses = self.peers.iter().filter(|peer| voters.contains(peer.id) && peer.differs_at.is_some());
        let differences = witnesses.clone().filter_map(|peer| peer.differs_at);
        let has_majority = |seq: &u64| differences.clone().filter(|other| other <= seq).count() >= majority;
        let Some(seq) = differences.clone().filter(has_majority).min() else { return Ok(()) };
        let agreed_seq = witnesses.filter_map(|peer| peer.agreed_at).filter(|agreed| *agreed < seq).max();
        Err(MemberError::Diverged { agreed_seq: agreed_seq.unwrap_or(0), seq })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the seqs that a member of five names if it diverges at seq 5, and member 2 reports these hashes.
    fn located_beside(hash_of_2: impl Fn(u64) -> u64) -> (u64, u64) {
        let history = (1..=9).map(|seq| (seq, u64::from(seq >= 5))).collect();
        let (mut hashes, voters) = (StateHashes { history, peers: Vec::new() }, (1..=5).collect());
        for seq in [1, 3, 6, 8] {
            hashes.on_report(2, Some((seq, hash_of_2(seq))));
            (3..=5).filter(|_| seq != 6).for_each(|id| hashes.on_report(id, Some((seq, 0))));
            if let Err(MemberError::Diverged { agreed_seq, seq }) = hashes.compare(voters, 3) {
                return (agreed_seq, seq);
            }
        }
        panic!("the member has not stopped");
    }

    #[test]
    fn a_peer_that_has_diverged_too_does_not_move_the_reported_range() {
        assert_eq!(located_beside(|seq| if seq >= 2 { 7 } else { 0 }), (3, 8));
        assert_eq!(located_beside(|seq| u64::from(seq >= 5)), (3, 8));
    }
}
