//! `seriatim._core.importing`: converts market data into journal blocks, and a journal into commands for a live venue.

use super::buffer::{Buffer, Plain, row_bytes};
use super::call::detached;
use super::replica::ReplicaHandle;
use super::replica_state::State;
use dataset::import::importer::{Crossing, Importer};
use dataset::import::itch::{ItchDecoder, Stock, message_bytes};
use dataset::import::row::MarketRow;
use dataset::play::script::{self, Script, Session};
use dataset::play::{OrderTotals, Player, Target};
use engine::command::{Decimal, Instrument};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::PyByteArray;
use sequencer::log::block::split;
use sequencer::replica::snapshot::ClusterId;
use sequencer_io::replica::{apply_block, new_replica};
use sequencer_io::secret::secret;
use std::collections::BTreeMap;

// SAFETY: a `repr(C)` struct of integers without padding.
unsafe impl Plain for MarketRow {}

type Rows<'py> = Bound<'py, PyByteArray>;

#[pyclass(name = "Importer", module = "seriatim._core.importing")]
struct ImporterHandle(Box<Importer>);

#[pymethods]
impl ImporterHandle {
    #[new]
    fn new(crossing: &str) -> PyResult<Self> {
        let crossing = match crossing {
            "match" => Crossing::Match,
            "suspend" => Crossing::Suspend,
            "remove_stale" => Crossing::RemoveStale,
            _ => return Err(PyValueError::new_err("crossing must be match, suspend or remove_stale")),
        };
        Ok(Self(Box::new(Importer::new(new_replica(), secret(), crossing))))
    }

    fn declare(&mut self, instrument: u32, symbol: [u8; 16], tick_size: (i64, i8), lot_size: (i64, i8)) {
        let [tick_size, lot_size] = [tick_size, lot_size].map(|(mantissa, exponent)| Decimal { mantissa, exponent });
        self.0.declare(Instrument { id: instrument, symbol, tick_size, lot_size });
    }

    fn apply(&mut self, py: Python<'_>, rows: Buffer<'_, MarketRow>) -> PyResult<()> {
        let rows = &*rows;
        detached(py, || {
            rows.iter().for_each(|row| self.0.apply(row));
            Ok(())
        })
    }

    fn apply_with_depth(
        &mut self,
        py: Python<'_>,
        rows: Buffer<'_, MarketRow>,
        depth: Buffer<'_, i64>,
    ) -> PyResult<()> {
        let (rows, depth) = (&*rows, &*depth);
        let width = depth.len().checked_div(rows.len()).filter(|width| *width > 0 && width % 4 == 0);
        let width = width.ok_or_else(|| PyValueError::new_err("each row needs four numbers for each level"))?;
        detached(py, || {
            rows.iter().zip(depth.chunks_exact(width)).for_each(|(row, levels)| self.0.apply_with_depth(row, levels));
            Ok(())
        })
    }

    fn describe(&mut self, book_tag: [u8; 16], states_hours: bool) {
        self.0.describe(book_tag, states_hours);
    }

    fn set_tape(&mut self, trades: Buffer<'_, MarketRow>) {
        self.0.set_tape(&trades);
    }

    fn volumes(&self) -> Vec<(i128, i128, i128)> {
        self.0.volumes().iter().map(|volume| (volume.in_file(), volume.matched, volume.reported)).collect()
    }

    #[getter]
    fn trades(&self) -> u64 {
        self.0.replica().engine().last_trade_id()
    }

    #[getter]
    fn trades_out_of_hours(&self) -> u64 {
        self.0.trades_out_of_hours()
    }

    fn state(&self) -> State {
        self.0.replica().into()
    }

    fn snapshot(&mut self, py: Python<'_>, cluster_id: ClusterId) -> PyResult<Vec<u8>> {
        detached(py, || Ok(self.0.snapshot(&cluster_id)))
    }

    fn finish(&mut self) {
        self.0.finish();
    }

    fn take_output<'py>(&mut self, py: Python<'py>) -> (Vec<Vec<u8>>, Rows<'py>, u64, u64, i64) {
        let output = self.0.take_output();
        let findings = row_bytes(py, &output.findings);
        (output.blocks, findings, output.confirmations, output.times_adjusted, output.adjustment_max_ns)
    }
}

#[pyclass(name = "ItchDecoder", module = "seriatim._core.importing")]
struct ItchHandle(ItchDecoder);

#[pymethods]
impl ItchHandle {
    #[new]
    fn new(midnight_ns: i64, has_prefixes: bool, wanted: Vec<Stock>) -> Self {
        Self(ItchDecoder::new(midnight_ns, has_prefixes, wanted.into_iter().collect()))
    }

    fn decode<'py>(&mut self, py: Python<'py>, data: Buffer<'_, u8>) -> PyResult<(Rows<'py>, usize)> {
        let (data, mut rows) = (&*data, Vec::new());
        let length = detached(py, || Ok(self.0.decode(data, &mut rows)))?.map_err(PyValueError::new_err)?;
        Ok((row_bytes(py, &rows), length))
    }

    fn stocks(&self, start: usize) -> Vec<Stock> {
        self.0.stocks.get(start..).unwrap_or_default().to_vec()
    }

    #[getter]
    fn messages(&self) -> u64 {
        self.0.messages
    }

    #[getter]
    fn unwanted(&self) -> u64 {
        self.0.unwanted
    }
}

#[pyfunction]
fn itch_message_bytes(kind: u8) -> Option<usize> {
    message_bytes(kind)
}

/// The fields of a [`Target`], in its order.
type TargetFields = (u32, u8, (i64, i64), (i64, i64));

/// A Python object with the methods of a [`Session`].
struct PythonSession<'py>(Bound<'py, PyAny>);

impl Session for PythonSession<'_> {
    type Error = PyErr;

    fn send(&mut self, Script { times_ns, rows, bodies, precautions }: Script) -> PyResult<()> {
        let py = self.0.py();
        self.0.call_method1("send", (row_bytes(py, &times_ns), row_bytes(py, &rows), bodies, precautions)).map(drop)
    }

    fn unseen_lots(&mut self) -> PyResult<i64> {
        self.0.call_method0("unseen_lots")?.extract()
    }

    fn removed_lots(&mut self) -> PyResult<i64> {
        self.0.call_method0("removed_lots")?.extract()
    }

    fn sets_last_prices(&mut self) -> PyResult<bool> {
        self.0.call_method0("sets_last_prices")?.extract()
    }
}

#[pyclass(name = "Player", module = "seriatim._core.importing")]
pub struct PlayerHandle(pub Player, OrderTotals);

#[pymethods]
impl PlayerHandle {
    #[classattr]
    const UNSEEN_ID: u64 = dataset::play::fills::UNSEEN_ID;

    #[new]
    fn new(targets: BTreeMap<u32, TargetFields>, first_seq: u64) -> Self {
        let target =
            |(instrument, phase, ticks, lots): TargetFields| Target { instrument, phase: phase.into(), ticks, lots };
        Self(
            Player::new(targets.into_iter().map(|(id, fields)| (id, target(fields))).collect(), first_seq),
            OrderTotals::default(),
        )
    }

    fn apply(&mut self, py: Python<'_>, replica: &ReplicaHandle, blocks: Buffer<'_, u8>) -> PyResult<()> {
        let blocks = &*blocks;
        replica.call(py, |replica| {
            self.0.start_if_due(replica);
            split(blocks).try_for_each(|block| {
                apply_block(replica, block, |frame, replica| self.0.observe(frame, replica)).map(drop)
            })
        })
    }

    fn finish(&mut self, next_ns: Option<i64>) {
        self.0.finish(next_ns);
    }

    fn play(&mut self, session: Bound<'_, PyAny>) -> PyResult<()> {
        script::play(self.0.steps.drain(..), &mut self.1, &mut PythonSession(session))
    }

    #[getter]
    fn off_grid(&self) -> u64 {
        self.0.off_grid
    }
}

#[pymodule(submodule)]
pub mod importing {
    #[pymodule_export]
    use super::{ImporterHandle, ItchHandle, PlayerHandle, itch_message_bytes};
}
