//! The configuration of a node or a cluster member in the C ABI, and the parts that both build from it.

use crate::engine::handle::elements;
use aeron_io::idle::IdleStrategy;
use aeron_io::parking::{Parker, Unparker};
use aeron_io::sys::{aeron_subscription_t, aeron_t};
use engine::Engine;
use engine::logic::{LOGIC_VERSION, LOGIC_VERSION_MIN};
use messages::assigned_kind::AssignedKind;
use messages::durability::Durability;
use messages::roles::Roles;
use sequencer::limits::ASSIGNED_MAX;
use sequencer::replica::Replica;
use sequencer::sequencer::SequencerConfig;
use sequencer::session::users::{self, Assigned, UserName};
use sequencer_io::error::{Code, Error};
use sequencer_io::node::connections::Connections;
use sequencer_io::node::counters::{Counters, labels};
use sequencer_io::node::ingress::Ingress;
use sequencer_io::node::users::{Credentials, Users};
use std::sync::atomic::AtomicI64;
use std::time::Duration;

/// A user that may log on: `seriatim_user_t`.
#[repr(C)]
pub struct User {
    key: *const u8,
    key_length: usize,
    name: UserName,
    roles: u8,
}

/// A range assigned to a user: `seriatim_assigned_t`.
#[repr(C)]
pub struct AssignedRow {
    first: u32,
    last: u32,
    user: UserName,
    kind: u8,
}

/// A node's configuration: `seriatim_node_config_t`.
#[repr(C)]
pub struct NodeConfig {
    /// The node's Aeron client.
    pub client: *mut aeron_t,
    subscriptions: *const *mut aeron_subscription_t,
    subscription_count: usize,
    counters: *const *const AtomicI64,
    asleep: *const AtomicI64,
    users: *const User,
    user_count: usize,
    assigned: *const AssignedRow,
    assigned_count: usize,
    nonce_seed: [u8; 32],
    tick_interval_ns: i64,
    session_expiry_ns: i64,
    park_max_ns: u64,
    backlog_bytes: u64,
    room_orders: u32,
    /// The requested logic version; 0 for the default.
    pub logic_version: u32,
    /// The schema's `Durability`.
    pub durability: u8,
    /// True to spin when idle.
    pub hot: bool,
    responds_beyond_loopback: bool,
    /// True if gateways cannot log on for unlisted names.
    pub listed_users_only: bool,
}

/// The checked settings and the Aeron resources of a node.
pub struct Parts {
    pub sequencer: SequencerConfig,
    pub assigned: Vec<Assigned>,
    pub users: Vec<UserName>,
    pub connections: Connections,
    pub ingress: Ingress,
    pub counters: Counters,
    pub idle: IdleStrategy,
    pub unparker: Unparker,
    pub park_max: Duration,
}

impl NodeConfig {
    /// Checks the settings against `replica`, in which it reserves memory, and builds the parts.
    ///
    /// # Safety
    /// All that `self` points to is valid; the Aeron client, its subscriptions and counters outlive the parts.
    pub unsafe fn parts(&self, replica: &mut Replica) -> Result<Parts, Error> {
        let Self { client, nonce_seed, responds_beyond_loopback, tick_interval_ns, session_expiry_ns, .. } = *self;
        let (durability, logic_version) =
            (Durability::from(self.durability), check_logic(self.logic_version, replica.logic_version())?);
        replica.reserve_orders(self.room_orders).map_err(|_| no_room(self.room_orders))?;
        let assigned = check_assigned(unsafe { elements(self.assigned, self.assigned_count) }, logic_version)?;
        let users = unsafe { known_users(elements(self.users, self.user_count)) };
        let (parker, park_max) = (Parker::new(self.asleep), Duration::from_nanos(self.park_max_ns));
        Ok(Parts {
            sequencer: SequencerConfig { durability, tick_interval_ns, session_expiry_ns, logic_version },
            assigned,
            users: users.0.iter().map(|known| known.user.name).collect(),
            connections: Connections::new(
                client,
                users,
                nonce_seed,
                responds_beyond_loopback,
                self.backlog_bytes as usize,
            ),
            ingress: Ingress::new(unsafe { elements(self.subscriptions, self.subscription_count) }.to_vec()),
            counters: Counters::new(unsafe { elements(self.counters, labels().len()) }.to_vec()),
            unparker: parker.unparker(),
            idle: IdleStrategy::new(self.hot, park_max, parker),
            park_max,
        })
    }
}

/// # Safety
/// Each user's `key` points to `key_length` readable bytes.
unsafe fn known_users(users: &[User]) -> Users {
    let known = |user: &User| Credentials {
        user: users::User { name: user.name, roles: Roles::new(user.roles) },
        key: unsafe { std::slice::from_raw_parts(user.key, user.key_length) }.to_vec(),
    };
    Users(users.iter().map(known).collect())
}

/// Converts the configured assignments for the log, if every replica will accept them.
fn check_assigned(rows: &[AssignedRow], logic_version: u32) -> Result<Vec<Assigned>, Error> {
    let mut trial = Engine::new();
    trial.set_logic_version(logic_version);
    let fits = |row: &AssignedRow| {
        let assigned =
            Assigned { user: row.user, kind: AssignedKind::from(row.kind), first: row.first, last: row.last };
        trial.assign(assigned.kind, assigned.first, assigned.last, assigned.user).then_some(assigned)
    };
    let assigned = if rows.len() > ASSIGNED_MAX { None } else { rows.iter().map(fits).collect() };
    assigned.ok_or_else(|| Error::new(Code::InvalidArgument, "the assignments to users cannot be recorded in the log"))
}

fn no_room(orders: u32) -> Error {
    let why = format!("cannot allocate {orders} live orders of at least 64 bytes each; ask for fewer (--room-orders)");
    Error::new(Code::InvalidArgument, why)
}

/// Returns the logic version of the epoch that the node opens: the requested one, or the newest for 0.
fn check_logic(wanted: u32, before: u32) -> Result<u32, Error> {
    let version = if wanted == 0 { LOGIC_VERSION } else { wanted };
    if !(LOGIC_VERSION_MIN..=LOGIC_VERSION).contains(&version) {
        let known =
            format!("logic version {version} is unknown; this release knows {LOGIC_VERSION_MIN} to {LOGIC_VERSION}");
        return Err(Error::new(Code::InvalidArgument, known));
    }
    if version < before {
        let back =
            format!("the journal follows logic version {before} already, and cannot go back to version {version}");
        return Err(Error::new(Code::InvalidArgument, back));
    }
    Ok(version)
}
