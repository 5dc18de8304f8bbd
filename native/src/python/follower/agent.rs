//! The class `Agent`.

use super::outputs::{EventOutputHandle, MarketOutputHandle};
use crate::python::buffer::Buffer;
use crate::python::call::detached;
use crate::python::replica::ReplicaHandle;
use pyo3::prelude::*;
use pyo3::types::PyTuple;
use recorder_io::follower::agent::Agent;
use std::path::PathBuf;
use std::sync::Arc;

#[pyclass(frozen, name = "Agent", module = "seriatim._core.follower")]
pub struct AgentHandle(pub Agent);

#[pymethods]
impl AgentHandle {
    #[new]
    fn new(replica: &ReplicaHandle) -> Self {
        Self(Agent::new(Arc::clone(&replica.shared)))
    }

    fn set_event_output(&self, py: Python<'_>, output: &EventOutputHandle) {
        py.detach(|| self.0.set_event_output(Arc::clone(&output.0)));
    }

    fn set_market_output(&self, py: Python<'_>, output: Option<&MarketOutputHandle>) {
        py.detach(|| self.0.set_market_output(output.map(|output| Arc::clone(&output.0))));
    }

    fn set_seq_counter(&self, py: Python<'_>, address: usize) {
        // SAFETY: Python removes the address before it closes the counter.
        py.detach(|| unsafe { self.0.set_seq_counter(address) });
    }

    fn is_full(&self, py: Python<'_>) -> bool {
        py.detach(|| self.0.is_full())
    }

    fn execute(&self, py: Python<'_>, blocks: Buffer<'_, u8>) -> PyResult<()> {
        let blocks = &*blocks;
        detached(py, || self.0.execute(blocks))
    }

    fn open_ring(&self, journal: PathBuf) -> bool {
        self.0.open_ring(&journal)
    }

    fn follow(&self, py: Python<'_>) -> PyResult<()> {
        detached(py, || self.0.follow())
    }

    fn interrupt(&self) {
        self.0.interrupt();
    }

    fn __enter__(&self, py: Python<'_>) {
        py.detach(|| self.0.pause());
    }

    #[pyo3(signature = (*_exception))]
    fn __exit__(&self, py: Python<'_>, _exception: &Bound<'_, PyTuple>) {
        py.detach(|| self.0.resume());
    }
}
