//! C ABI of a node. One thread runs it, the journal thread takes blocks from it, and any thread may stop it.

use super::node_config::{NodeConfig, Parts};
use super::replica::State;
use crate::error::guard;
use journal_io::Appender;
use messages::durability::Durability;
use sequencer::egress::Egress;
use sequencer::replica::Replica;
use sequencer::sequencer::Sequencer;
use sequencer_io::clock::Clock;
use sequencer_io::error::{Code, Error};
use sequencer_io::node::agent::Agent;
use sequencer_io::node::counters::labels;
use sequencer_io::node::handoff::{JournalHandoff, Next};
use sequencer_io::node::notices::Notice;
use std::cell::UnsafeCell;
use std::ffi::{c_char, c_int};
use std::time::Duration;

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
    term: u64,
    replica: *mut Replica,
    node: *mut *mut Node,
) -> c_int {
    let (config, replica) = unsafe { (&*config, Box::from_raw(replica)) };
    guard(|| {
        let built = unsafe { build(config, term, *replica)? };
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
/// `node` is live, `appender` is live or null, `block` is writable, and only one thread ever calls this.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_node_next_block(
    node: *const Node,
    timeout_ms: u32,
    appender: *const Appender,
    block: *mut NextBlock,
) -> c_int {
    let (node, appender) = unsafe { (&*node, appender.as_ref()) };
    match node.handoff.next_block(Duration::from_millis(u64::from(timeout_ms)), appender) {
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
unsafe fn build(config: &NodeConfig, term: u64, mut replica: Replica) -> Result<Node, Error> {
    let durability = Durability::from(config.durability);
    if !matches!(durability, Durability::Relaxed | Durability::Fsync) {
        return Err(Error::new(Code::InvalidArgument, "durability is relaxed or fsync on one node"));
    }
    let Parts {
        sequencer: sequencer_config,
        assigned,
        users,
        connections,
        ingress,
        counters,
        idle,
        unparker,
        park_max,
    } = unsafe { config.parts(&mut replica)? };
    let clock = Clock::start(replica.position().time_ns);
    let mut sequencer = Sequencer::in_term(sequencer_config, replica, clock.now_ns(), term);
    assigned.iter().for_each(|assigned| sequencer.assign(assigned));
    sequencer.list_users(users, config.listed_users_only);
    let handoff = JournalHandoff::new(config.hot, unparker);
    let node = sequencer::node::Node::new(sequencer, Egress::new(connections, durability));
    let agent = Agent::new(node, ingress, counters, idle, park_max, clock);
    Ok(Node { handoff, agent: UnsafeCell::new(agent) })
}

/// The label of counter `index`, or null after the last.
#[unsafe(no_mangle)]
pub extern "C" fn seriatim_node_counter_label(index: usize) -> *const c_char {
    labels().get(index).map_or(std::ptr::null(), |label| label.as_ptr())
}
