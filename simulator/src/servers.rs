//! The machines that serve the clients: a single node, or the members of a cluster.

pub mod cluster;
pub mod profile;
pub mod single;

use self::cluster::Cluster;
use self::single::SingleHost;
use crate::actors::outbound::Outbound;
use crate::actors::recorder::state::Journal;
use crate::context::Context;
use crate::faults::Fault;
use sequencer::node::Node;

/// A fault, and the index of the node that it targets; `None` for a random node.
pub type Injection = (Fault, Option<usize>);

/// The server side of a world.
pub enum Servers {
    /// One node.
    Single(Box<SingleHost>),
    /// Three or five members.
    Cluster(Box<Cluster>),
}

impl Servers {
    /// Chooses the fault to inject before the next step, if any.
    pub fn next_fault(&mut self, context: &mut Context) -> Option<Fault> {
        match self {
            Self::Single(host) => host.next_fault(context),
            Self::Cluster(cluster) => cluster.profile.next_fault(),
        }
    }

    /// Runs one step of a node. Returns a fault to inject into the node if it is at a critical moment, such as an
    /// election.
    pub fn step(&mut self, node: usize, context: &mut Context) -> Option<Injection> {
        match self {
            Self::Single(host) => {
                host.step(context);
                None
            }
            Self::Cluster(cluster) => cluster.step(node, context).map(|fault| (fault, Some(node))),
        }
    }

    /// Injects a fault of the machines or of the network between them. A lasting fault ends at `end_ns`.
    pub fn inject(&mut self, (fault, target): Injection, end_ns: i64, context: &mut Context) {
        match self {
            Self::Single(host) => host.inject(fault, end_ns, context),
            Self::Cluster(cluster) => cluster.inject(fault, target, end_ns, context),
        }
    }

    /// Makes a duty cycle of every running node due, under production timing.
    pub fn wake(&mut self) {
        match self {
            Self::Single(host) => host.wake(),
            Self::Cluster(cluster) => cluster.wake(),
        }
    }

    /// Clears the lasting faults.
    pub fn clear_faults(&mut self) {
        match self {
            Self::Single(host) => host.clear_faults(),
            Self::Cluster(cluster) => cluster.clear_faults(),
        }
    }

    /// Returns the node that serves clients, if it is running and the other members have caught up with it.
    pub fn node(&self) -> Option<&Node<Outbound>> {
        match self {
            Self::Single(host) => host.node().filter(|node| !node.sequencer.is_draining()),
            Self::Cluster(cluster) => cluster.converged_node(),
        }
    }

    /// Like [`Servers::node`], but only once the node has nothing left to do.
    pub fn settled_node(&self) -> Option<&Node<Outbound>> {
        self.node().filter(|node| {
            node.is_finished() && !node.sequencer.is_work_due() && !node.sequencer.has_status_to_enforce()
        })
    }

    /// Describes the state of the machines.
    pub fn describe(&self) -> String {
        match self {
            Self::Single(host) if host.node().is_none() => "the node is down".into(),
            Self::Single(_) if self.settled_node().is_none() => "the node is not done".into(),
            Self::Single(_) => "the node is done".into(),
            Self::Cluster(cluster) => cluster.describe(),
        }
    }

    /// Brings the recorders' views of the journals up to date.
    pub fn show_journals(&self, context: &mut Context) {
        let (now_ns, committed) = (context.now_ns, context.checker.committed_log().block_count());
        for (index, journal) in context.recorders.journals.iter_mut().enumerate() {
            let (blocks, is_down, is_paused, is_stale) = match self {
                Self::Single(host) => (committed, host.node().is_none(), false, false),
                Self::Cluster(cluster) => (
                    cluster.journal_blocks(index, now_ns).max(journal.blocks).min(committed),
                    cluster.member(index).is_none(),
                    cluster.is_paused(index, now_ns),
                    !cluster.reaches_leader(index, now_ns),
                ),
            };
            let (stops, is_silent) = (journal.stops + u32::from(is_down && !journal.is_down), is_down || is_paused);
            *journal = Journal { blocks, executed: blocks, is_stale, is_silent, stops, is_down };
        }
    }

    /// Returns the committed blocks; the first has index 1.
    pub fn log(&self) -> &[Vec<u8>] {
        match self {
            Self::Single(host) => host.log(),
            Self::Cluster(cluster) => cluster.checker.log(),
        }
    }
}
