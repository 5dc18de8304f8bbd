//! The venue of a backtest: takes the recording's blocks, and hands out those of the result.

use super::host::Host;
use crate::python::buffer::{Buffer, row_bytes};
use crate::python::importing::PlayerHandle;
use crate::python::marketdata::{Books, MarketHandle};
use crate::python::replica::ReplicaHandle;
use crate::python::replica_state::State;
use backtest::{BacktestHost, Settings};
use dataset::import::log_builder::book_tag;
use dataset::log_writer::LogWriter;
use dataset::play::Step;
use engine::command::Command;
use pyo3::prelude::*;
use pyo3::types::PyByteArray;
use recorder::owners::Owners;
use sequencer::log::block::split;
use sequencer::replica::Replica;
use sequencer::replica::snapshot::ClusterId;
use sequencer_io::replica::{apply_block, new_replica};
use sequencer_io::secret::secret;
use simulator::actors::recorder::query::visible_funds;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::PathBuf;

#[pyclass(module = "seriatim._core.simulator")]
pub struct EarlierDay(backtest::EarlierDay);

#[pymethods]
impl EarlierDay {
    #[new]
    fn new(py: Python<'_>, replica: &ReplicaHandle, instruments: BTreeSet<u32>) -> PyResult<Self> {
        replica.call(py, |replica| Ok(Self(backtest::EarlierDay::new(replica, &instruments))))
    }

    fn apply(&mut self, py: Python<'_>, replica: &ReplicaHandle, blocks: Buffer<'_, u8>) -> PyResult<()> {
        let blocks = &*blocks;
        replica.call(py, |replica| {
            split(blocks).try_for_each(|block| {
                apply_block(replica, block, |frame, replica| self.0.observe(frame, replica)).map(drop)
            })
        })
    }

    #[getter]
    fn is_complete(&self) -> bool {
        self.0.is_complete()
    }
}

#[pyclass(frozen, extends = Host, module = "seriatim._core.simulator")]
pub struct BacktestVenue(Host);

impl BacktestVenue {
    fn with<T>(&self, work: impl FnOnce(&mut BacktestHost) -> T) -> PyResult<T> {
        self.0.with_as(work)
    }

    fn with_result<T>(&self, work: impl FnOnce(&mut LogWriter, &Replica) -> T) -> PyResult<T> {
        Ok(self.with(|host| host.result().map(|(log, replica)| work(log, replica)))??)
    }
}

#[pymethods]
impl BacktestVenue {
    #[classattr]
    const FEED: u64 = backtest::FEED;

    #[new]
    fn new(
        py: Python<'_>,
        last_state: &ReplicaHandle,
        instruments: Vec<u32>,
        start_ns: i64,
        latencies_ns: (i64, i64),
        spool: PathBuf,
    ) -> PyResult<PyClassInitializer<Self>> {
        let (sessions, book_tag, terms) = last_state.call(py, |replica| {
            let terms = instruments.iter().filter_map(|id| replica.engine().instrument(*id).copied());
            Ok((replica.sessions().total_count(), book_tag(replica), Vec::from_iter(terms)))
        })?;
        let (order_latency_ns, market_data_latency_ns) = latencies_ns;
        let settings = Settings { start_ns, order_latency_ns, market_data_latency_ns, sessions, book_tag };
        let spool = Box::new(File::options().read(true).write(true).open(spool)?);
        let mut host = BacktestHost::new(settings, new_replica(), LogWriter::new(secret()), spool);
        host.steps.extend(terms.into_iter().map(|terms| (0, Step::Listing(Command::DefineInstrument(terms)))));
        let host = Host::new(Box::new(host));
        Ok(PyClassInitializer::from(host.share()).add_subclass(Self(host)))
    }

    fn carry_over(&self, earlier: &EarlierDay, player: &mut PlayerHandle) -> PyResult<()> {
        player.0.continue_day(earlier.0.day);
        self.with(|host| host.carry_over(&earlier.0))
    }

    fn carry_over_to(&self, market: &MarketHandle) -> PyResult<()> {
        self.with(|host| market.0.lock().builder.carry_over(&host.carried))
    }

    fn funds(&self, session: u32, all_owners: bool) -> PyResult<(Vec<u8>, Owners)> {
        self.with(|host| visible_funds(host.recorded(), session, all_owners))
    }

    fn orders<'py>(&self, py: Python<'py>, session: u32) -> PyResult<(Bound<'py, PyByteArray>, u64)> {
        self.with(|host| host.orders(session)).map(|(rows, last_event)| (row_bytes(py, &rows), last_event))
    }

    fn has_reservations(&self) -> PyResult<bool> {
        self.with(|host| host.recorded().services().has_reservations())
    }

    fn publish(&self, py: Python<'_>, books: &Books, skipped: usize) -> PyResult<Option<usize>> {
        books.with(py, |books| self.with(|host| host.publish(skipped, |packet| books.receive(0, packet))))
    }

    fn needs_blocks(&self) -> PyResult<bool> {
        self.with(|host| host.needs_steps())
    }

    fn feed(&self, player: &mut PlayerHandle) -> PyResult<()> {
        self.with(|host| host.steps.append(&mut player.0.steps))
    }

    fn end_recording(&self) -> PyResult<()> {
        self.with(|host| host.has_all_steps = true)
    }

    fn start(&self) -> PyResult<()> {
        self.with(BacktestHost::start)
    }

    fn set_alarm(&self, time_ns: Option<i64>) -> PyResult<()> {
        self.with(|host| host.alarm_ns = time_ns.unwrap_or(i64::MAX))
    }

    fn take_stuck(&self) -> PyResult<bool> {
        self.with(BacktestHost::take_stuck)
    }

    fn close_clients(&self) -> PyResult<()> {
        self.with(BacktestHost::close_clients)
    }

    fn finish(&self) -> PyResult<BTreeMap<Option<u8>, u64>> {
        self.with(BacktestHost::finish)?;
        self.with(|host| host.rejects().clone())
    }

    fn take_blocks(&self) -> PyResult<Vec<Vec<u8>>> {
        self.with_result(|log, _| std::mem::take(&mut log.blocks))
    }

    fn state(&self) -> PyResult<State> {
        self.with_result(|log, replica| State::of(replica, log.position()))
    }

    fn snapshot(&self, cluster_id: ClusterId) -> PyResult<Vec<u8>> {
        self.with_result(|log, replica| log.snapshot(replica, &cluster_id))
    }
}
