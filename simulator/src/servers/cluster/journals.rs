//! The members' journals, as the readers on their machines see them.

use super::Cluster;
use crate::environment::peer_network::machine_of;

impl Cluster {
    /// Returns the number of committed blocks that a member passes to its journal's readers; 0 while it passes none. A
    /// leader's readers get whatever it has acknowledged.
    pub fn journal_blocks(&self, index: usize, now_ns: i64) -> usize {
        let faults = &self.hosts[index].disk.faults;
        let is_writing = now_ns >= faults.full_until_ns.max(faults.stalled_until_ns);
        let member = self.member(index).filter(|member| is_writing || member.node().is_some());
        member.map_or(0, |member| member.consensus.commit() as usize)
    }

    /// Returns true if a member runs, and either serves or exchanges messages with a leader that does.
    pub fn reaches_leader(&self, index: usize, now_ns: i64) -> bool {
        let running = |index: usize| self.member(index).filter(|_| now_ns >= self.hosts[index].paused_until_ns);
        let leader_id = running(index).map(|member| member.consensus.leader()).filter(|id| *id != 0);
        leader_id.map(|id| machine_of(id, self.hosts.len())).is_some_and(|leader| {
            running(leader).is_some_and(|member| member.node().is_some())
                && (leader == index || self.network.connects(index, leader, now_ns))
        })
    }
}
