//! Faults that a test injects. They last until the test heals the cluster, regardless of the seed's faults.

use super::{Cluster, Process};
use crate::context::Context;
use std::fmt;

/// A fault that lasts until the cluster is healed. Each `usize` is the index of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HeldFault {
    /// The member's process is killed, and does not start again.
    Killed(usize),
    /// The member's process is suspended.
    Paused(usize),
    /// No write to the member's disk succeeds.
    FullDisk(usize),
    /// All messages between two members are lost.
    Partition(usize, usize),
}

impl fmt::Display for HeldFault {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        match *self {
            Self::Killed(index) => write!(formatter, "kills member {}", index + 1),
            Self::Paused(index) => write!(formatter, "pauses member {}", index + 1),
            Self::FullDisk(index) => write!(formatter, "fills the disk of member {}", index + 1),
            Self::Partition(first, second) => write!(formatter, "cuts member {} off from {}", first + 1, second + 1),
        }
    }
}

impl Cluster {
    /// Starts a fault, or renews it after a seeded fault has set an end time. [`Cluster::clear_faults`] ends it.
    pub fn hold(&mut self, held: HeldFault, context: &mut Context) {
        match held {
            HeldFault::Killed(index) => {
                self.crash(index, i64::MAX, context);
                self.hosts[index].process = Process::Down { until_ns: i64::MAX };
            }
            HeldFault::Paused(index) => self.hosts[index].paused_until_ns = i64::MAX,
            HeldFault::FullDisk(index) => {
                let faults = &mut self.hosts[index].disk.faults;
                (faults.full_until_ns, faults.stalled_until_ns) = (i64::MAX, i64::MAX);
            }
            HeldFault::Partition(first, second) => {
                self.network.links[first][second].blocked_until_ns = i64::MAX;
                self.network.links[second][first].blocked_until_ns = i64::MAX;
            }
        }
    }

    /// Returns the index and the term of the member that serves clients, unless it is suspended or superseded.
    pub fn active_leader(&self, now_ns: i64) -> Option<(usize, u64)> {
        let index = self.leader().filter(|index| now_ns >= self.hosts[*index].paused_until_ns)?;
        let term = self.member(index)?.consensus.term();
        let mut members = self.hosts.iter().filter_map(|host| host.member());
        members.all(|member| member.consensus.term() <= term).then_some((index, term))
    }
}
