//! The requests that an operator makes of the leader.

use crate::config::MemberId;
use journal::membership::MEMBERS_MAX;
use std::fmt;

/// An operator's request. Repeating one that has taken effect changes nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request {
    /// Finish the accepted commands, and hand over to this voter.
    Transfer(MemberId),
    /// Add a learner, which the leader promotes once it has caught up.
    Add(MemberId),
    /// Remove a voter or a learner. A leader asked to remove itself only hands over; resend the request to its
    /// successor.
    Remove(MemberId),
    /// Raise the log's logic version to the highest that all members support.
    Upgrade,
}

/// The reason for which a request is refused. Nothing has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// This member does not serve as the leader.
    NotLeader,
    /// A change of the membership, a transfer or an upgrade is in progress.
    Busy,
    /// The member with this id has not reported recently.
    Unresponsive(MemberId),
    /// The member with this id lags, or its disk is full or stalled.
    NotReady(MemberId),
    /// The member with this id is a learner, or not in the cluster.
    NotAVoter(MemberId),
    /// The id is out of range, or not above the highest id ever used. The field holds that highest id.
    InvalidId(MemberId),
    /// The cluster has [`MEMBERS_MAX`] members.
    Full,
    /// The cluster has this member already. Another operator may have added it, with another key and address.
    AlreadyMember(MemberId),
    /// Without this member, too few of the voters would be running.
    NeededForQuorum(MemberId),
    /// A member supports no newer logic version than the log's.
    OlderRelease {
        /// Its id.
        id: MemberId,
        /// The highest version that it supports.
        logic_version: u32,
    },
}

impl Refusal {
    /// Returns true if the same request may succeed a moment later.
    pub fn is_temporary(self) -> bool {
        matches!(
            self,
            Self::NotLeader | Self::Busy | Self::Unresponsive(_) | Self::NotReady(_) | Self::NeededForQuorum(_)
        )
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        let text = match self {
            Self::NotLeader => "the leader has changed; try again".into(),
            Self::Busy => "an earlier change has not reached a majority of the voters; check that they are up".into(),
            Self::Unresponsive(id) => format!("member {id} is not responding; start it or remove it"),
            Self::NotReady(id) => format!("member {id} lags, or its disk is full or stalled; wait until it is healthy"),
            Self::NotAVoter(id) => format!("member {id} is not a voter, so it cannot lead"),
            Self::InvalidId(last) => format!("ids are never reused; a new member needs one from {} to 65535", last + 1),
            Self::Full => format!("a cluster has at most {MEMBERS_MAX} members; remove one first"),
            Self::AlreadyMember(id) => {
                format!("another command has added a member {id}; get its cluster file, and try again")
            }
            Self::NeededForQuorum(id) => {
                format!("without member {id}, no majority of the voters would be running; start or remove the others")
            }
            Self::OlderRelease { id, logic_version } => format!(
                "member {id} supports only logic version {logic_version}; restart it with the new release, and \
                 without --logic-version"
            ),
        };
        formatter.write_str(&text)
    }
}
