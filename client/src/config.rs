//! The settings of a link and of its sessions, and the fixed limits that apply to every link.

use engine::UserName;
use sequencer::session::names::{ClientTag, SessionName};

/// One millisecond.
pub const MS_NS: i64 = 1_000_000;
/// One second.
pub const SECOND_NS: i64 = 1_000 * MS_NS;

/// Silence after which a single node or a recorder counts as lost. They send a heartbeat every second.
pub const NODE_SILENCE_NS: i64 = 5 * SECOND_NS;
/// Silence after which a member counts as lost, unless it is an undisputed leader. Members announce the leader five
/// times per second.
pub const MEMBER_SILENCE_NS: i64 = 1_500 * MS_NS;
/// Silence after which a client with a fallback gives up UDP.
pub const UDP_SILENCE_NS: i64 = 2_500 * MS_NS;
/// Maximum number of events (72 MiB) that a session buffers for a program that sends commands but does not poll.
pub const EVENTS_KEPT_MAX: usize = 1 << 19;
/// Maximum number of outcomes that a session keeps of commands that were reported as unknown: two full windows.
pub const OUTCOMES_KEPT_MAX: usize = 1 << 17;
/// Number of events decoded ahead of a poll, unless the poll asks for more. A node's message always holds fewer.
pub const EVENTS_PER_POLL: usize = 16_384;
/// Capacity, in events, that an empty queue retains. A poll for at most this many does not allocate.
pub const SHARED_QUEUE_CAPACITY: usize = 16;
/// Unacknowledged bytes of a session at which a batch of messages waits. A window of the largest would take 1 GB.
pub const BATCH_PENDING_BYTES_MAX: usize = 8 << 20;
/// Interval at which a batch flushes its messages and reads their acks.
pub const BATCH_FLUSH_INTERVAL_NS: i64 = 100_000;

/// The settings of a link.
#[derive(Clone, Debug, Default)]
pub struct Config {
    /// The ingress channel of a single node, or those of a cluster's members. A link adds those that it learns,
    /// and leaves an empty text in place of one that it has forgotten.
    pub members: Vec<String>,
    /// True if `members` belong to a cluster, even if only one is listed.
    pub is_cluster: bool,
    /// The number of recorders.
    pub recorders: usize,
    /// Their channels, unless the transport needs none.
    pub recorder_channels: Vec<String>,
    /// True if the recorders that members advertise are used too.
    pub learns_recorders: bool,
    /// True if no recorder is configured. The default channel is tried, but may have no recorder.
    pub uses_default_recorder: bool,
    /// True if the transport has a second path to the node or the leader.
    pub has_fallback: bool,
    /// True if many sessions share the link, so that none may hold up the others.
    pub is_shared: bool,
    /// True for a link without sessions that connects to the members only while a read needs them.
    pub connects_on_demand: bool,
    /// The user that logs on; zeros for the operator.
    pub user: UserName,
    /// That user's key.
    pub key: Vec<u8>,
    /// Timeout for a connection, a logon or a response.
    pub timeout_ns: i64,
    /// How long to keep retrying a lost node or a missing recorder.
    pub reconnect_ns: i64,
}

/// The session that a client asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The session's id; 0 for a new session, or for the one called `name`.
    pub session: u32,
    /// Random number that distinguishes this client from others.
    pub instance: u64,
    /// True if this instance held the session before. The logon is then refused if another instance has taken it over.
    pub resumes: bool,
    /// The session's name, or zeros.
    pub name: SessionName,
    /// The user who owns the session, or zeros for the one who logs on.
    pub on_behalf_of: UserName,
    /// If true, the logon is refused while another client is logged on to the session, instead of taking it over.
    pub yields: bool,
    /// The gateway's client that owns the session, or zeros.
    pub tenant: SessionName,
    /// A tag to store with the session; ignored if it is all zeros.
    pub client_tag: ClientTag,
}

impl Claim {
    /// Asks for a new session.
    pub fn new(instance: u64) -> Self {
        let (name, on_behalf_of, tenant, client_tag) = ([0; 64], [0; 16], [0; 64], [0; 16]);
        Self { session: 0, instance, resumes: false, name, on_behalf_of, yields: false, tenant, client_tag }
    }
}
