//! The reasons for which a running member does not do its job.

use journal::membership::MemberSet;
use std::fmt;

/// A condition that lasts until a peer, the network or an operator ends it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Problem {
    /// Clients reach other members, but not this one as their leader.
    NoClients,
    /// This leader's blocks do not reach a majority with working disks.
    NoCommits,
    /// This follower receives its leader's heartbeats, but not its blocks.
    NoBlocks,
    /// No leader is elected.
    NoLeader {
        /// The voters that do not report to this member.
        absent: MemberSet,
    },
    /// This member may have acknowledged blocks that it cannot read.
    LostBlocks {
        /// The last of them.
        index: u64,
        /// The voters that may have a copy.
        awaited: MemberSet,
    },
    /// These peers have committed other blocks, and are no majority.
    Forked(MemberSet),
    /// The connected voters' wall clocks are far apart, and no majority agrees.
    Clocks,
    /// This member has not decrypted and applied the log's settings.
    NoSettings,
}

impl Problem {
    /// Returns true unless the cause clearly lies with other members.
    pub fn impairs(self) -> bool {
        !matches!(self, Self::NoLeader { .. } | Self::Forked(_) | Self::Clocks)
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        let text = match *self {
            Self::NoClients => "clients could not reach it as the leader; check the network to its ingress".into(),
            Self::NoCommits => {
                "it could not commit blocks as the leader; check the network to its peers, and their disks".into()
            }
            Self::NoBlocks => "it receives the leader's heartbeats, but no blocks; check the path's MTU".into(),
            Self::NoLeader { absent } if absent.count() == 0 => "it waits for the election of a leader".into(),
            Self::NoLeader { absent } => format!("it waits for a majority; start or reconnect {}", names(absent)),
            Self::LostBlocks { index, awaited } => {
                let remedy = match awaited.count() {
                    0 => "if no member has one, run `seriatim cluster recover`".into(),
                    _ => format!("start or reconnect {}", names(awaited)),
                };
                format!("it may have acknowledged block {index}, cannot read it, and waits for a copy; {remedy}")
            }
            Self::NoSettings => {
                "it waits for the key of the cluster's settings; let it reach the others over TCP, or restore \
                 JOURNAL-settings from a backup"
                    .into()
            }
            Self::Clocks => "no majority's clocks agree, so the log's time may be behind; correct them".into(),
            Self::Forked(peers) => {
                format!("its committed blocks differ from those of {}; a majority decides which stops", names(peers))
            }
        };
        formatter.write_str(&text)
    }
}

/// Returns a text such as "members 1, 3".
pub fn names(members: MemberSet) -> String {
    let ids: Vec<_> = members.iter().map(|id| id.to_string()).collect();
    format!("{} {}", if ids.len() == 1 { "member" } else { "members" }, ids.join(", "))
}
