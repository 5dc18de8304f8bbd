//! The node's Aeron counters: statistics in shared memory that any process can read without blocking the node.

use super::Node;
use super::handoff::CommitTracker;
use super::statistics::{CommandStatistics, refusal_reasons};
use crate::histogram::LatencyHistogram;
use sequencer::replica::Replica;
use sequencer::sequencer::Sequencer;
use std::ffi::CString;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicI64, Ordering};

/// Labels of the node-wide counters.
const LABELS: [&str; 34] = [
    "stamped seq",
    "released seq",
    "persisted seq",
    "executed seq",
    "time ns",
    "epoch",
    "commands",
    "repeats",
    "refused",
    "bad frames",
    "tls failures",
    "events",
    "unheard events",
    "connections",
    "connections cut",
    "sessions",
    "live orders",
    "outcome hash",
    "commit to persisted ns",
    "commit to persisted ns max",
    "checked seq",
    "checked hash",
    "checked sum",
    "wall clock ahead ns",
    "blocks",
    "block bytes",
    "blocks waiting",
    "intake stopped",
    "orders accepted",
    "orders cancelled",
    "orders changed",
    "trades",
    "listing seq",
    "throttled sessions",
];

/// The latency stages that involve the journal.
const STAGES: [&str; 3] = ["gather", "commit", "wake"];

/// Returns the labels of all counters, in the order in which their addresses are passed to the node. Dimensions are in
/// braces.
pub fn labels() -> &'static [CString] {
    static ALL: LazyLock<Vec<CString>> = LazyLock::new(|| {
        let refusals = refusal_reasons().map(|(_, reason)| format!("refusals{{reason={reason:?}}}"));
        let stages = STAGES.into_iter().flat_map(LatencyHistogram::labels);
        let all = LABELS.map(String::from).into_iter().chain(refusals).chain(stages).chain(CommandStatistics::labels());
        let replica = Replica::default();
        let tables = replica.table_usage().flat_map(|usage| {
            ["entries", "capacity"].map(|counter| format!("table {counter}{{table={}}}", usage.table))
        });
        all.chain(tables).map(|label| CString::new(label).unwrap_or_default()).collect()
    });
    &ALL
}

/// A state hash for the recorder to compare with its own. It is taken at the engine's current seq and published once
/// that seq is journaled, so that every journal reader reaches it even if this node fails.
#[derive(Clone, Copy, Default)]
struct StateCheck {
    seq: u64,
    hash: u64,
}

/// The addresses of the counters; empty if they are disabled.
pub struct Counters {
    addresses: Vec<*const AtomicI64>,
    pending: Option<StateCheck>,
    published: StateCheck,
}

impl Counters {
    /// Takes one address per label.
    pub fn new(addresses: Vec<*const AtomicI64>) -> Self {
        Self { addresses, pending: None, published: StateCheck::default() }
    }

    /// Returns the seq and state hash to publish. The counters are not written atomically together, so a third one, seq
    /// xor hash, lets a reader detect a torn pair.
    fn state_check(&mut self, sequencer: &Sequencer) -> StateCheck {
        let (positions, replica) = (sequencer.positions(), sequencer.replica());
        if let Some(pending) = self.pending.take_if(|pending| pending.seq <= positions.persisted) {
            self.published = pending;
        }
        self.pending.get_or_insert(StateCheck { seq: replica.position().seq, hash: replica.state_hash() });
        self.published
    }

    /// Publishes the node-wide counters.
    pub fn publish(
        &mut self,
        node: &Node,
        commits: &CommitTracker,
        statistics: &CommandStatistics,
        wall_ahead_ns: i64,
        is_intake_stopped: bool,
    ) {
        let (sequencer, egress, counts) = (&node.sequencer, &node.egress, &node.counts);
        let checked = self.state_check(sequencer);
        let (positions, replica) = (sequencer.positions(), sequencer.replica());
        let values: [u64; LABELS.len()] = [
            positions.stamped,
            positions.released,
            positions.persisted,
            positions.executed,
            replica.position().time_ns as u64,
            u64::from(sequencer.epoch()),
            counts.commands,
            counts.repeats,
            counts.refused + egress.connections.refused,
            counts.bad_frames,
            egress.connections.tls_failures,
            egress.delivered.0,
            egress.undelivered.0,
            egress.connections.count() as u64,
            counts.cut,
            u64::from(replica.sessions().count()),
            replica.engine().live_orders(),
            replica.engine().outcome_hash(),
            commits.wake_latency_ns as u64,
            commits.wake_latency_ns_max as u64,
            checked.seq,
            checked.hash,
            checked.seq ^ checked.hash,
            wall_ahead_ns as u64,
            commits.blocks,
            commits.block_bytes,
            sequencer.blocks_waiting(),
            u64::from(is_intake_stopped),
            statistics.accepted.0,
            statistics.cancelled.0,
            statistics.changed.0,
            statistics.trades.0,
            replica.listing_seq(),
            node.throttler.throttled_sessions,
        ];
        write(&self.addresses, values.into_iter());
    }

    /// Publishes the counters of a cluster follower, which executes only committed blocks.
    pub fn publish_follower(&mut self, replica: &Replica, connection_count: usize, wall_ahead_ns: i64) {
        let (position, hash) = (replica.position(), replica.state_hash());
        (self.pending, self.published) = (None, StateCheck { seq: position.seq, hash });
        let value = |label| match label {
            "stamped seq" | "released seq" | "persisted seq" | "executed seq" | "checked seq" => Some(position.seq),
            "time ns" => Some(position.time_ns as u64),
            "epoch" => Some(u64::from(position.epoch)),
            "connections" => Some(connection_count as u64),
            "sessions" => Some(u64::from(replica.sessions().count())),
            "live orders" => Some(replica.engine().live_orders()),
            "outcome hash" => Some(replica.engine().outcome_hash()),
            "listing seq" => Some(replica.listing_seq()),
            "checked hash" => Some(hash),
            "checked sum" => Some(position.seq ^ hash),
            "wall clock ahead ns" => Some(wall_ahead_ns as u64),
            "blocks waiting" | "intake stopped" | "throttled sessions" => Some(0),
            _ => None,
        };
        for (slot, label) in LABELS.into_iter().enumerate() {
            write(self.addresses.get(slot..).unwrap_or_default(), value(label).into_iter());
        }
        self.publish_tables(replica);
    }

    /// Publishes the per-reason and latency counters. Call it less often than `publish`: there are so many that writing
    /// them evicts the node's working set from the cache.
    pub fn publish_details(&self, node: &Node, commits: &CommitTracker, statistics: &CommandStatistics) {
        let refusals = refusal_reasons().map(|(value, _)| node.counts.refusals[value]);
        write(
            self.addresses.get(LABELS.len()..).unwrap_or_default(),
            refusals.chain(stage_values(commits)).chain(statistics.values()),
        );
        self.publish_tables(node.sequencer.replica());
    }

    /// Publishes the entries and the capacity of each table. They are the last counters.
    fn publish_tables(&self, replica: &Replica) {
        let values = || replica.table_usage().flat_map(|usage| [usage.entries as u64, usage.capacity as u64]);
        write(&self.addresses[self.addresses.len().saturating_sub(values().count())..], values());
    }

    /// Publishes only the journal's latencies, for a cluster follower.
    pub fn publish_stages(&self, commits: &CommitTracker) {
        let first = LABELS.len() + refusal_reasons().count();
        write(self.addresses.get(first..).unwrap_or_default(), stage_values(commits));
    }
}

fn stage_values(commits: &CommitTracker) -> impl Iterator<Item = u64> {
    [&commits.gather, &commits.commit, &commits.wake].into_iter().flat_map(LatencyHistogram::values)
}

fn write(addresses: &[*const AtomicI64], values: impl Iterator<Item = u64>) {
    for (address, value) in addresses.iter().zip(values) {
        // SAFETY: the address is an aligned counter of an Aeron client that its owner keeps open while the node runs.
        unsafe { &**address }.store(value as i64, Ordering::Relaxed);
    }
}
