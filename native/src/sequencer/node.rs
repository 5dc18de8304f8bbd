//! C ABI of a node. One thread runs it, the journal thread takes blocks from it, and any thread may stop it.

use super::replica::State;
use crate::engine::handle::elements;
use crate::error::guard;
use aeron_io::idle::IdleStrategy;
use aeron_io::parking::Parker;
use aeron_io::sys::{aeron_subscription_t, aeron_t};
use engine::Engine;
use engine::logic::{LOGIC_VERSION, LOGIC_VERSION_MIN};
use messages::assigned_kind::AssignedKind;
use messages::durability::Durability;
use messages::roles::Roles;
use sequencer::egress::Egress;
use sequencer::limits::ASSIGNED_MAX;
use sequencer::replica::Replica;
use sequencer::sequencer::{Sequencer, SequencerConfig};
use sequencer::session::users::{self, Assigned, UserName};
use sequencer_io::clock::Clock;
use sequencer_io::error::{Code, Error};
use sequencer_io::node::agent::Agent;
use sequencer_io::node::connections::Connections;
use sequencer_io::node::counters::{Counters, labels};
use sequencer_io::node::handoff::{JournalHandoff, Next};
use sequencer_io::node::ingress::Ingress;
use sequencer_io::node::notices::Notice;
use sequencer_io::node::tail::Tail;
use sequencer_io::node::users::{Credentials, Users};
use std::cell::UnsafeCell;
use std::ffi::{c_char, c_int};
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
    client: *mut aeron_t,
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
    logic_version: u32,
    durability: u8,
    hot: bool,
    responds_beyond_loopback: bool,
    listed_users_only: bool,
}

/// A block for the journal: `seriatim_block_t`.
#[repr(C)]
pub struct NextBlock {
    index: u64,
    bytes: *const u8,
    length: usize,
    packed: *const u8,
    packed_length: usize,
}

/// The agent is used only by the thread that runs it; the handoff is shared.
pub struct Node {
    handoff: JournalHandoff,
    agent: UnsafeCell<Agent>,
}

/// # Safety
/// `config` and all it points to are valid; the Aeron client, its subscriptions and counters outlive the node. The node
/// takes over `replica`, also when this fails.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_node_new(
    config: *const NodeConfig,
    replica: *mut Replica,
    node: *mut *mut Node,
) -> c_int {
    let (config, replica) = unsafe { (&*config, Box::from_raw(replica)) };
    guard(|| {
        let built = unsafe { build(config, *replica)? };
        unsafe { *node = Box::into_raw(Box::new(built)) };
        Ok(0)
    })
}

/// # Safety
/// `node` comes from `seriatim_node_new`, no thread is in a call on it, and it is not used afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_node_free(node: *mut Node) {
    if !node.is_null() {
        drop(unsafe { Box::from_raw(node) });
    }
}

/// # Safety
/// `node` is live, and only one thread ever runs it.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_node_run(node: *const Node) -> c_int {
    let (node, agent) = unsafe { (&*node, &mut *(*node).agent.get()) };
    guard(|| agent.run(&node.handoff).map(|()| 0))
}

/// # Safety
/// `node` is live, `tail` is its writer's, `block` is writable, and only one thread ever calls this.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_node_next_block(
    node: *const Node,
    timeout_ms: u32,
    tail: *mut Tail,
    block: *mut NextBlock,
) -> c_int {
    let (node, tail) = unsafe { (&*node, &mut *tail) };
    match node.handoff.next_block(Duration::from_millis(u64::from(timeout_ms)), tail) {
        Next::Block { index, bytes, length, packed } => {
            unsafe { *block = NextBlock { index, bytes, length, packed: packed.cast(), packed_length: packed.len() } };
            1
        }
        Next::Timeout => 0,
        Next::Ended => 2,
        Next::Notice => 3,
    }
}

/// # Safety
/// `node` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_node_pack_blocks(node: *const Node) {
    unsafe { (*node).handoff.pack_blocks() }
}

/// # Safety
/// `node` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_node_persisted(node: *const Node, index: u64) {
    unsafe { (*node).handoff.persisted(index) }
}

/// # Safety
/// `node` is live, and `notice` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_node_notice(node: *const Node, notice: *mut Notice) -> bool {
    let next = unsafe { (*node).handoff.notice() };
    next.inspect(|next| unsafe { *notice = *next }).is_some()
}

/// # Safety
/// `node` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_node_stop_intake(node: *const Node, stopped: bool) {
    unsafe { (*node).handoff.set_intake_stopped(stopped) };
}

/// # Safety
/// `node` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_node_stop(node: *const Node) {
    unsafe { (*node).handoff.stop() };
}

/// # Safety
/// `node` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_node_abort(node: *const Node) {
    unsafe { (*node).handoff.abort() };
}

/// # Safety
/// `node` is live and no thread runs it; `state` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_node_state(node: *const Node, state: *mut State) {
    unsafe {
        let sequencer = &(*(*node).agent.get()).node.sequencer;
        *state = State::of(sequencer.replica(), sequencer.log_position());
    }
}

/// # Safety
/// `config` and all it points to are valid; the Aeron client, its subscriptions and counters outlive the node.
unsafe fn build(config: &NodeConfig, mut replica: Replica) -> Result<Node, Error> {
    let durability = Durability::from(config.durability);
    if !matches!(durability, Durability::Relaxed | Durability::Fsync) {
        return Err(Error::new(Code::InvalidArgument, "durability is relaxed or fsync on one node"));
    }
    let (subscriptions, counters, users) = unsafe {
        (
            std::slice::from_raw_parts(config.subscriptions, config.subscription_count).to_vec(),
            std::slice::from_raw_parts(config.counters, labels().len()).to_vec(),
            known_users(std::slice::from_raw_parts(config.users, config.user_count)),
        )
    };
    let clock = Clock::start(replica.position().time_ns);
    let NodeConfig { tick_interval_ns, session_expiry_ns, .. } = *config;
    let logic_version = check_logic(config.logic_version, replica.logic_version())?;
    let config_of_order = SequencerConfig { durability, tick_interval_ns, session_expiry_ns, logic_version };
    replica.reserve_orders(config.room_orders).map_err(|_| no_room(config.room_orders))?;
    let assigned = unsafe { elements(config.assigned, config.assigned_count) };
    let assigned = check_assigned(assigned, logic_version)?;
    let mut sequencer = Sequencer::new(config_of_order, replica, clock.now_ns());
    assigned.iter().for_each(|assigned| sequencer.assign(assigned));
    sequencer.list_users(users.0.iter().map(|known| known.user.name), config.listed_users_only);
    let NodeConfig { client, nonce_seed, responds_beyond_loopback, backlog_bytes, .. } = *config;
    let connections = Connections::new(client, users, nonce_seed, responds_beyond_loopback, backlog_bytes as usize);
    let egress = Egress::new(connections, durability);
    let parker = Parker::new(config.asleep);
    let handoff = JournalHandoff::new(config.hot, parker.unparker());
    let park_max = Duration::from_nanos(config.park_max_ns);
    let idle = IdleStrategy::new(config.hot, park_max, parker);
    let node = sequencer::node::Node::new(sequencer, egress);
    let agent = Agent::new(node, Ingress::new(subscriptions), Counters::new(counters), idle, park_max, clock);
    Ok(Node { handoff, agent: UnsafeCell::new(agent) })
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

/// The label of counter `index`, or null after the last.
#[unsafe(no_mangle)]
pub extern "C" fn seriatim_node_counter_label(index: usize) -> *const c_char {
    labels().get(index).map_or(std::ptr::null(), |label| label.as_ptr())
}
