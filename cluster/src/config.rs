//! A member's configuration.

use journal::membership::Membership;
use sequencer::sequencer::SequencerConfig;
use sequencer::session::topic_grants::TopicGrant;
use sequencer::session::users::{Assignment, ListedUsers};

/// Id of a member, never 0.
pub type MemberId = u64;
/// Id of a cluster, which is also the id of its journal.
pub type ClusterId = [u8; 16];

/// Raft ticks in an election timeout.
pub(crate) const ELECTION_TICKS: usize = 10;
/// Raft ticks between two heartbeats, and between two status reports.
pub(crate) const HEARTBEAT_TICKS: usize = 2;

/// [`ClusterConfig::presence_timeout_ns`] for clients in real time, which repeat their presence logons every 200 ms.
pub const PRESENCE_TIMEOUT_NS: i64 = 500_000_000;

/// Settings of the replication.
#[derive(Clone, Debug)]
pub struct ClusterConfig {
    /// The cluster's id.
    pub cluster: ClusterId,
    /// This member's id.
    pub id: MemberId,
    /// The other members whose addresses are known at the start, whether or not the membership names them.
    pub peers: Vec<MemberId>,
    /// The membership with which the journal was created. It applies until the hard state stores a membership.
    pub first_membership: Membership,
    /// Time without a leader after which a follower is willing to vote. The first voter campaigns after 1.1 times
    /// this, the second after 1.3 times, and so on. Fixed timeouts make a simulation repeatable.
    pub election_timeout_ns: i64,
    /// Time for which a write may be outstanding before a leader hands over.
    pub stall_timeout_ns: i64,
    /// Time for which a follower counts a client's presence logon. The times in which a member must do its job are
    /// multiples of it.
    pub presence_timeout_ns: i64,
    /// Memory for recent blocks. A follower that is further behind must copy segments.
    pub retained_bytes: usize,
    /// Digest of the settings that must be equal on all members, such as the users.
    pub settings_digest: u64,
}

impl ClusterConfig {
    /// Returns the interval of Raft's ticks.
    pub fn tick_ns(&self) -> i64 {
        self.election_timeout_ns / ELECTION_TICKS as i64
    }
}

/// Settings with which a leader opens its epoch.
#[derive(Clone, Debug)]
pub struct EpochConfig {
    /// The sequencer's settings. The durability is always `Quorum`. The logic version is the highest that this member
    /// supports; a leader keeps the log's version until an upgrade, because the other members may not know a newer one.
    pub sequencer: SequencerConfig,
    /// Accounts and self-trade groups of users.
    pub assigned: Vec<Assignment>,
    /// Their rights on topics.
    pub granted: Vec<TopicGrant>,
    /// All users.
    pub users: ListedUsers,
    /// True if a gateway may log on only for the names in `users`.
    pub listed_users_only: bool,
}
