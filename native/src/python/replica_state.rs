//! The class `State` of `seriatim._core.replica`.

use pyo3::prelude::*;
use sequencer::replica::{LogPosition, Replica};

/// A replica's position and hashes.
#[derive(Clone, Copy, Default)]
#[pyclass(frozen, get_all, module = "seriatim._core.replica")]
pub struct State {
    seq: u64,
    time_ns: i64,
    index: u64,
    outcome_hash: u64,
    state_hash: u64,
    live_orders: u64,
    last_order_id: u64,
    epoch: u32,
    sessions: u32,
    logic_version: u32,
    header_hash: [u8; 32],
    generation: u32,
}

impl State {
    /// Captures the state of a replica that has executed the log up to position `log`.
    pub fn of(replica: &Replica, log: LogPosition) -> Self {
        let position = replica.position();
        Self {
            seq: position.seq,
            time_ns: position.time_ns,
            index: log.index,
            outcome_hash: replica.engine().outcome_hash(),
            state_hash: replica.state_hash(),
            live_orders: replica.engine().live_orders(),
            last_order_id: replica.engine().last_order_id(),
            epoch: position.epoch,
            sessions: replica.sessions().count(),
            logic_version: replica.logic_version(),
            header_hash: log.hash,
            generation: replica.generation(),
        }
    }
}

impl From<&Replica> for State {
    fn from(replica: &Replica) -> Self {
        Self::of(replica, replica.log_position())
    }
}
