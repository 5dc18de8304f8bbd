//! `seriatim._core.node`. One thread runs a node, the journal thread takes blocks from it, and any thread may stop it.

use super::call::{Shared, detached, lock};
use super::journal::AppenderHandle;
use super::node_config::{NodeConfig, NodeParts};
use super::replica::ReplicaHandle;
use super::replica_state::State;
use messages::durability::Durability;
use pyo3::ffi;
use pyo3::prelude::*;
use sequencer::egress::Egress;
use sequencer::replica::Replica;
use sequencer::sequencer::Sequencer;
use sequencer::session::users::UserName;
use sequencer_io::clock::Clock;
use sequencer_io::error::{Code, Error};
use sequencer_io::node::agent::Agent;
use sequencer_io::node::handoff::JournalHandoff;
use sequencer_io::node::notices::Notice;
use std::mem::ManuallyDrop;
use std::sync::Mutex;
use std::time::Duration;

struct Node {
    handoff: JournalHandoff,
    agent: Mutex<Agent>,
}

/// Only `close` frees the node: the garbage collector could run after the Aeron client is closed, or in a forked child.
#[pyclass(frozen, name = "Node", module = "seriatim._core.node")]
pub struct NodeHandle(ManuallyDrop<Shared<Node>>);

/// A block's index, its bytes, and its stored form.
type BlockViews<'py> = (u64, Bound<'py, PyAny>, Bound<'py, PyAny>);

#[pymethods]
impl NodeHandle {
    #[new]
    fn new(py: Python<'_>, config: NodeConfig, term: u64, replica: &ReplicaHandle) -> PyResult<Self> {
        let replica = replica.take(py)?;
        detached(py, || Ok(Self(ManuallyDrop::new(Shared::new(build(&config, term, *replica)?)))))
    }

    fn suspend_timers(&self, py: Python<'_>) -> PyResult<()> {
        let node = self.0.get(py)?;
        detached(py, || {
            lock(&node.agent).node.sequencer.suspend_timers();
            Ok(())
        })
    }

    fn run(&self, py: Python<'_>, core: Option<usize>) -> PyResult<()> {
        let node = self.0.get(py)?;
        detached(py, || lock(&node.agent).run(&node.handoff, core))
    }

    fn append_blocks<'py>(
        &self,
        py: Python<'py>,
        appender: Option<&AppenderHandle>,
    ) -> PyResult<Option<BlockViews<'py>>> {
        let (node, appender) = (self.0.get(py)?, appender.map(|appender| appender.0.get(py)).transpose()?);
        let parts = |bytes: *const [u8]| (bytes.cast::<u8>() as usize, bytes.len());
        let block = detached(py, || {
            let refused = node.handoff.append_blocks(appender);
            Ok(refused.map(|block| (block.index, parts(block.bytes), parts(block.packed))))
        })?;
        // SAFETY: the agent keeps both buffers unchanged until the block is persisted; the caller uses neither after.
        let view = |(address, length): (usize, usize)| unsafe {
            Bound::from_owned_ptr_or_err(py, ffi::PyMemoryView_FromMemory(address as _, length as _, ffi::PyBUF_READ))
        };
        block.map(|(index, bytes, packed)| Ok((index, view(bytes)?, view(packed)?))).transpose()
    }

    fn replace_users(&self, py: Python<'_>, config: NodeConfig, timeout_ms: u64) -> PyResult<()> {
        let (node, timeout) = (self.0.get(py)?, Duration::from_millis(timeout_ms));
        detached(py, || config.user_list().map(|list| node.handoff.users.send(list, timeout)))
    }

    fn pack_blocks(&self, py: Python<'_>) -> PyResult<()> {
        self.0.get(py).map(|node| node.handoff.pack_blocks())
    }

    fn persisted(&self, py: Python<'_>, index: u64) -> PyResult<()> {
        self.0.get(py).map(|node| node.handoff.persisted(index))
    }

    fn take_notices(&self, py: Python<'_>) -> PyResult<Vec<NoticeFields>> {
        self.0.get(py).map(|node| notices(|| node.handoff.notices.take()))
    }

    fn set_intake_stopped(&self, py: Python<'_>, is_stopped: bool) -> PyResult<()> {
        self.0.get(py).map(|node| node.handoff.set_intake_stopped(is_stopped))
    }

    fn stop(&self, py: Python<'_>) -> PyResult<()> {
        self.0.get(py).map(|node| node.handoff.stop())
    }

    fn abort(&self, py: Python<'_>) -> PyResult<()> {
        self.0.get(py).map(|node| node.handoff.abort())
    }

    fn state(&self, py: Python<'_>) -> PyResult<State> {
        let node = self.0.get(py)?;
        detached(py, || {
            let sequencer = &lock(&node.agent).node.sequencer;
            Ok(State::of(sequencer.replica(), sequencer.log_position()))
        })
    }

    fn close(&self, py: Python<'_>) {
        let node = self.0.close(py);
        py.detach(|| drop(node));
    }
}

/// The fields of a [`Notice`].
pub type NoticeFields = (u8, UserName, [u8; 64], u64);

/// Takes all pending notices.
pub fn notices(take: impl FnMut() -> Option<Notice>) -> Vec<NoticeFields> {
    std::iter::from_fn(take).map(|notice| (notice.kind as u8, notice.user, notice.source, notice.count)).collect()
}

fn build(config: &NodeConfig, term: u64, mut replica: Replica) -> Result<Node, Error> {
    let durability = Durability::from(config.durability);
    if !matches!(durability, Durability::Relaxed | Durability::Fsync) {
        return Err(Error::new(Code::InvalidArgument, "a single node's durability must be relaxed or fsync"));
    }
    let NodeParts {
        sequencer: sequencer_config,
        assigned,
        granted,
        users,
        connections,
        ingress,
        counters,
        readers,
        mut idle,
        unparker,
    } = config.parts(&mut replica)?;
    if durability == Durability::Fsync {
        idle.strategy.yield_at_once();
    }
    let handoff = JournalHandoff::new(durability, unparker, config.broadcast(replica.log_position().index));
    let clock = Clock::start(replica.position().time_ns);
    let mut sequencer = Sequencer::in_term(sequencer_config, replica, clock.now_ns(), term);
    assigned.iter().for_each(|assigned| sequencer.assign(assigned));
    sequencer.list_users(&users, config.listed_users_only);
    sequencer.grant_topics(&granted);
    let node = sequencer::node::Node::new(sequencer, Egress::new(connections, durability));
    let agent = Agent::new(node, ingress, counters, readers, idle, clock);
    Ok(Node { handoff, agent: Mutex::new(agent) })
}

#[pymodule(submodule)]
pub mod node {
    use pyo3::prelude::*;
    use sequencer_io::node::{counters, response_channel};

    #[pymodule_export]
    use super::NodeHandle;

    #[pymodule_export]
    const READER_SEQ_TYPE_ID: i32 = sequencer_io::node::readers::READER_SEQ_TYPE_ID;

    #[pyfunction]
    fn counter_labels() -> Vec<String> {
        counters::labels().iter().map(|label| label.to_string_lossy().into()).collect()
    }

    #[pyfunction]
    fn is_allowed_response_channel(channel: &[u8], beyond_loopback: bool) -> bool {
        // Aeron would not read beyond a NUL.
        !channel.contains(&0) && response_channel::is_allowed_response_channel(channel, beyond_loopback)
    }
}
