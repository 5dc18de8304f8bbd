//! The configuration of a node or a cluster member, and the parts that both build from it.

use super::engine::class::flag;
use super::tls::tls::ServerCertificate;
use aeron_io::idle::IdleStrategy;
use aeron_io::images::Images;
use aeron_io::invoker::SocketParker;
use aeron_io::parking::{Parker, Unparker};
use aeron_io::sender_parking::SenderWaker;
use engine::Engine;
use engine::logic::{LOGIC_VERSION, LOGIC_VERSION_MIN};
use journal_io::broadcast::{JOURNAL_CAPACITY_BYTES, Transmitter};
use messages::assigned_kind::AssignedKind;
use messages::durability::Durability;
use messages::roles::Roles;
use pyo3::prelude::*;
use sequencer::limits::{ASSIGNED_RANGES_MAX, TOPIC_GRANTS_MAX};
use sequencer::replica::Replica;
use sequencer::sequencer::{KeyLimits, SequencerConfig};
use sequencer::session::topic_grants::TopicGrant;
use sequencer::session::users::{self, Assignment, UserName};
use sequencer_io::error::{Code, Error};
use sequencer_io::node::connections::Connections;
use sequencer_io::node::counters::Counters;
use sequencer_io::node::encryption::TlsAcceptor;
use sequencer_io::node::idle::AgentIdle;
use sequencer_io::node::ingress::Ingress;
use sequencer_io::node::readers::Readers;
use sequencer_io::node::users::{Credentials, UserList, Users};
use std::path::PathBuf;
use std::time::Duration;

/// A node's configuration, from a dict. Python owns the Aeron objects and counters at these addresses, and keeps them
/// open until the node is closed.
#[derive(FromPyObject)]
#[pyo3(from_item_all)]
pub struct NodeConfig {
    /// The journal's directory.
    pub journal: PathBuf,
    /// The journal's cluster id.
    journal_id: Vec<u8>,
    /// The address of the node's `aeron_t`.
    pub client: usize,
    /// The address of each `aeron_subscription_t` of the ingress.
    subscriptions: Vec<usize>,
    /// The address of a counter's value for each label.
    counters: Vec<usize>,
    /// The address of the agent's futex word: the value of an Aeron counter of type 5304.
    asleep: usize,
    /// Name, key and roles of each user that may log on. The operator's name is empty.
    users: Vec<(UserName, Vec<u8>, u8)>,
    assigned: Vec<AssignedRange>,
    /// User, `TopicRight`, and topic or prefix.
    granted: Vec<(UserName, u8, String)>,
    /// The secret random seed of logon challenges.
    nonce_seed: [u8; 32],
    tick_interval_ns: i64,
    /// Time after which an unused session expires; 0 for never.
    pub session_expiry_ns: i64,
    /// Capacity for idempotency keys.
    idempotency_keys: u32,
    /// Lifetime of a key that states none.
    idempotency_key_life_ns: i64,
    park_max_ns: u64,
    /// The egress backlog limit per client.
    backlog_bytes: usize,
    /// Orders to preallocate memory for.
    room_orders: u32,
    /// The logic version of the epoch that the node opens; 0 for the newest.
    logic_version: u32,
    /// The schema's `Durability`.
    pub durability: u8,
    /// True to spin when idle.
    #[pyo3(from_py_with = flag)]
    pub hot: bool,
    #[pyo3(from_py_with = flag)]
    responds_beyond_loopback: bool,
    /// The certificate for encrypted clients.
    certificate: Option<Py<ServerCertificate>>,
    requires_tls: bool,
    listed: users::ListedUsers,
    /// True if gateways cannot log on for unlisted names.
    #[pyo3(from_py_with = flag)]
    pub listed_users_only: bool,
}

/// A range of accounts or self-trade groups reserved for one user: user, `AssignedKind`, first and last number.
type AssignedRange = (UserName, u8, u32, u32);

/// The checked settings and the Aeron resources of a node.
pub struct NodeParts {
    pub sequencer: SequencerConfig,
    pub assigned: Vec<Assignment>,
    pub granted: Vec<TopicGrant>,
    pub users: users::ListedUsers,
    pub connections: Connections,
    pub ingress: Ingress,
    pub counters: Counters,
    pub readers: Readers,
    pub idle: AgentIdle,
    pub unparker: Unparker,
}

impl NodeConfig {
    /// Checks the settings against `replica`, preallocates the replica's orders, and builds the parts.
    pub fn parts(&self, replica: &mut Replica) -> Result<NodeParts, Error> {
        let Self { nonce_seed, responds_beyond_loopback, tick_interval_ns, session_expiry_ns, .. } = *self;
        let (durability, logic_version) =
            (Durability::from(self.durability), check_logic(self.logic_version, replica.logic_version())?);
        replica.reserve_orders(self.room_orders).map_err(|_| allocation_error(self.room_orders))?;
        let assigned = check_assigned(&self.assigned, logic_version)?;
        let (users, key_limits) = (self.known_users(), self.key_limits()?);
        let (parker, park_max) = (Parker::new(self.asleep as _), Duration::from_nanos(self.park_max_ns));
        // SAFETY: Python keeps the client open while the node lives.
        let parker = parker.with_sockets(unsafe { SocketParker::open(self.client as _) });
        let tls = TlsAcceptor::new(self.certificate.as_ref().map(|shared| shared.get().0.clone()), self.requires_tls);
        // SAFETY: Python keeps the client open while the node lives.
        let images = unsafe { Images::new(self.client as _) };
        // SAFETY: Python keeps the client open while the node lives.
        let driver_counters = unsafe { aeron_io::counters::Counters::new(self.client as _) };
        Ok(NodeParts {
            sequencer: SequencerConfig { durability, tick_interval_ns, session_expiry_ns, key_limits, logic_version },
            assigned,
            granted: self.grants()?,
            users: self.listed.clone(),
            connections: Connections::new(
                self.client as _,
                // SAFETY: Python keeps the client open while the node lives.
                unsafe { SenderWaker::open(self.client as _) },
                users,
                nonce_seed,
                responds_beyond_loopback,
                self.requires_tls,
                self.backlog_bytes,
            ),
            ingress: Ingress::new(self.subscriptions.iter().map(|&address| address as _).collect(), tls),
            counters: Counters::new(self.counters.iter().map(|&address| address as _).collect()),
            readers: Readers::new(driver_counters, self.journal_id.clone()),
            unparker: parker.unparker(),
            idle: AgentIdle::new(IdleStrategy::new(self.hot, park_max, parker), images, park_max),
        })
    }

    /// Checks and returns the settings of idempotency keys. An epoch with invalid ones could not be executed.
    pub fn key_limits(&self) -> Result<KeyLimits, Error> {
        let limits = KeyLimits { keys_max: self.idempotency_keys, default_life_ns: self.idempotency_key_life_ns };
        let invalid = || Error::new(Code::InvalidArgument, format!("{limits:?} is out of range"));
        limits.is_valid().then_some(limits).ok_or_else(invalid)
    }

    /// Creates the ring for the blocks after `last_index`, if the system allows it. Otherwise followers read the files.
    pub fn broadcast(&self, last_index: u64) -> Option<Transmitter> {
        Transmitter::create(&self.journal, JOURNAL_CAPACITY_BYTES, last_index).ok()
    }

    /// Checks and returns the settings that a reload replaces.
    pub fn user_list(&self) -> Result<UserList, Error> {
        let assigned = check_assigned(&self.assigned, LOGIC_VERSION)?;
        Ok(UserList {
            users: self.known_users(),
            listed: self.listed.clone(),
            assigned,
            granted: self.grants()?,
            listed_users_only: self.listed_users_only,
        })
    }

    /// Converts the rights on topics for the log. Fails if a replica would reject them.
    fn grants(&self) -> Result<Vec<TopicGrant>, Error> {
        let grants = self.granted.iter().map(|(user, right, topic)| TopicGrant::new(*user, (*right).into(), topic));
        let grants = grants.collect::<Option<Vec<_>>>().filter(|grants| grants.len() <= TOPIC_GRANTS_MAX);
        grants.ok_or_else(|| Error::new(Code::InvalidArgument, "the rights on topics cannot be recorded in the log"))
    }

    fn known_users(&self) -> Users {
        let users = self.users.iter().cloned();
        Users(
            users
                .map(|(name, key, roles)| Credentials { user: users::User { name, roles: Roles::new(roles) }, key })
                .collect(),
        )
    }
}

/// Converts the configured assignments for the log. Fails if a replica would reject them.
fn check_assigned(rows: &[AssignedRange], logic_version: u32) -> Result<Vec<Assignment>, Error> {
    let mut trial = Engine::new();
    trial.set_logic_version(logic_version);
    let validate = |&(user, kind, first, last): &AssignedRange| {
        let assigned = Assignment { user, kind: AssignedKind::from(kind), first, last };
        trial.assign(assigned.kind, assigned.first, assigned.last, assigned.user).then_some(assigned)
    };
    let assigned = if rows.len() > ASSIGNED_RANGES_MAX { None } else { rows.iter().map(validate).collect() };
    assigned.ok_or_else(|| {
        Error::new(Code::InvalidArgument, "the account and self-trade group assignments cannot be recorded in the log")
    })
}

fn allocation_error(orders: u32) -> Error {
    let message =
        format!("cannot allocate {orders} live orders of at least 64 bytes each; ask for fewer (--preallocate-orders)");
    Error::new(Code::InvalidArgument, message)
}

/// Returns the logic version of the epoch that the node opens: the requested one, or the newest for 0.
fn check_logic(requested: u32, current: u32) -> Result<u32, Error> {
    let version = if requested == 0 { LOGIC_VERSION } else { requested };
    if !(LOGIC_VERSION_MIN..=LOGIC_VERSION).contains(&version) {
        let message =
            format!("logic version {version} is unknown; this release knows {LOGIC_VERSION_MIN} to {LOGIC_VERSION}");
        return Err(Error::new(Code::InvalidArgument, message));
    }
    if version < current {
        let message =
            format!("the journal already uses logic version {current}, and cannot go back to version {version}");
        return Err(Error::new(Code::InvalidArgument, message));
    }
    Ok(version)
}
