//! `seriatim._core.simulator`: complete runs, and venues whose clients the caller drives.

mod backtest;
pub(super) mod clock;
mod feed;
mod fix;
mod handle;
mod host;
mod link;
mod scheduler;
mod venue;

use super::call::{detached, lock};
use ::simulator::faults::{FAULTS, Faults};
use ::simulator::report::{COUNT_NAMES, RunReport, reported_counts};
use ::simulator::world::WorldConfig;
use messages::durability::Durability;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use std::sync::Mutex;

#[pymodule(submodule)]
pub mod simulator {
    #[pymodule_export]
    use super::backtest::{BacktestVenue, EarlierDay};
    #[pymodule_export]
    use super::clock::set_clock;
    #[pymodule_export]
    use super::feed::QueueReader;
    #[pymodule_export]
    use super::fix::FixGateways;
    #[pymodule_export]
    use super::host::Host;
    #[pymodule_export]
    use super::link::Link;
    #[pymodule_export]
    use super::scheduler::Scheduler;
    #[pymodule_export]
    use super::venue::Venue;
    #[pymodule_export]
    use super::{Run, count_names, fault_names};
}

/// Steps, trace, counters by name, and the violation.
type Outcome = (u64, u64, Vec<(&'static str, u64)>, Option<String>);

/// A simulated world or run, wrapped so that it may move between threads.
struct Owned<T>(T);

// SAFETY: a world's reference counts are reachable only through it, so they move with it.
unsafe impl Send for Owned<::simulator::run::Run> {}
// SAFETY: a host's reference counts, including those of its links, are reachable only through it.
unsafe impl Send for Owned<Option<host::Running>> {}

/// The fields of `seriatim.simulator.Simulation`.
#[derive(FromPyObject)]
struct Simulation {
    seed: u64,
    steps: u64,
    clients: u8,
    real_clients: bool,
    faults: Vec<String>,
    durability: String,
    nodes: usize,
}

impl Simulation {
    fn config(&self) -> PyResult<WorldConfig> {
        let durability = match (&*self.durability, self.nodes) {
            ("relaxed", 1) => Durability::Relaxed,
            ("fsync", 1) => Durability::Fsync,
            ("quorum", 3 | 5) => Durability::Quorum,
            (name, nodes) => return Err(PyValueError::new_err(format!("{name} is not simulated on {nodes} nodes"))),
        };
        let named = FAULTS.into_iter().filter(|fault| self.faults.iter().any(|name| name == fault.name()));
        let faults = Faults(named.map(|fault| 1 << fault as u8).sum::<u64>() & Faults::all(self.nodes).0);
        let (clients, real_clients) = (self.clients.into(), self.real_clients);
        Ok(WorldConfig { durability, clients, real_clients, faults, ..WorldConfig::standard(self.nodes, self.seed) })
    }
}

fn outcome(config: &WorldConfig, report: &RunReport, violation: Option<String>) -> Outcome {
    let counts = reported_counts(config.nodes, config.real_clients);
    (report.steps, report.trace, counts.map(|index| (COUNT_NAMES[index], report.counts()[index])).collect(), violation)
}

#[pyfunction]
fn fault_names(nodes: usize) -> Vec<&'static str> {
    FAULTS.into_iter().filter(|fault| Faults::all(nodes).has(*fault)).map(|fault| fault.name()).collect()
}

#[pyfunction]
fn count_names(nodes: usize, real_clients: bool) -> Vec<&'static str> {
    reported_counts(nodes, real_clients).map(|index| COUNT_NAMES[index]).collect()
}

/// A simulation in progress. Its mutex is locked only while the GIL is released.
#[pyclass(frozen, module = "seriatim._core.simulator")]
struct Run(WorldConfig, Mutex<Owned<::simulator::run::Run>>);

#[pymethods]
impl Run {
    #[new]
    fn new(simulation: Simulation) -> PyResult<Self> {
        let config = simulation.config()?;
        Ok(Self(config, Mutex::new(Owned(::simulator::run::Run::new(config, simulation.steps)))))
    }

    fn advance(&self, py: Python, steps: u64) -> PyResult<Option<Outcome>> {
        detached(py, || {
            let run = &mut lock(&self.1).0;
            let ended = run.advance(steps).then(|| run.outcome());
            Ok(ended.map(|(report, violation)| outcome(&self.0, &report, violation.map(|violation| violation.what))))
        })
    }
}
