//! The receiver's side: packets in, books and their updates out.

use crate::python::buffer::{Buffer, Plain, row_bytes};
use gateways_io::books::ReceiverHandle;
use marketdata::message::{END_OF_EVENT, Side};
use marketdata::reader::books::FeedBooks;
use marketdata::receiver::{Counts, Gap};
use marketdata::{Indication, Statistics, Terms, Update};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::PyByteArray;
use std::sync::{Arc, PoisonError};
use std::time::Instant;

// SAFETY: a `repr(C)` struct of integers without padding.
unsafe impl Plain for Update {}

/// Order books that one thread builds, and that a gateway's threads may read.
#[pyclass(frozen, module = "seriatim._core.marketdata")]
#[derive(Default)]
pub struct Books(pub Arc<ReceiverHandle>);

/// The fields of `ReceiverState`.
#[derive(IntoPyObject)]
struct State {
    next_number: u64,
    seq: u64,
    time_ns: i64,
    gap: Option<(u64, u64)>,
    is_current: bool,
    is_exact: bool,
    is_consistent: bool,
    listed: u32,
    orders: usize,
    counts: [(&'static str, u64); 8],
}

/// The fields of `Statistics`.
#[derive(IntoPyObject)]
struct Day {
    open: Option<i64>,
    high: Option<i64>,
    low: Option<i64>,
    last: Option<i64>,
    volume: i64,
    trades: u64,
    phase: u8,
    indication: Option<(i64, i64, i64)>,
}

/// A decimal's mantissa and exponent.
type Decimal = (i64, i8);

impl Books {
    /// Runs a short operation on the books. Releases the GIL only if their lock is contended.
    pub fn with<T: Send>(&self, py: Python<'_>, work: impl FnOnce(&mut FeedBooks) -> T + Send) -> T {
        match self.0.try_lock().ok() {
            Some(mut feed) => work(&mut feed),
            None => self.detached(py, work),
        }
    }

    fn detached<T: Send>(&self, py: Python<'_>, work: impl FnOnce(&mut FeedBooks) -> T + Send) -> T {
        py.detach(|| work(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner)))
    }
}

#[pymethods]
impl Books {
    #[new]
    fn new() -> Self {
        Self::default()
    }

    fn take(&self, py: Python<'_>, packets: Packets<'_>, source: u32) -> PyResult<()> {
        let packets = split(&packets)?;
        self.detached(py, |feed| packets.for_each(|packet| feed.receive(source, packet)));
        Ok(())
    }

    fn measure(&self, py: Python<'_>, packets: Packets<'_>) -> PyResult<u128> {
        let (packets, start) = (split(&packets)?, Instant::now());
        Ok(self.detached(py, |feed| {
            for packet in packets {
                feed.receive(0, packet);
                feed.receiver.drop_updates(feed.receiver.updates().len());
            }
            start.elapsed().as_nanos()
        }))
    }

    fn updates<'py>(&self, py: Python<'py>) -> Rows<'py> {
        fn take<T>(books: &mut FeedBooks, copy: impl FnOnce(&[Update]) -> T) -> T {
            let (rows, count) = (copy(books.receiver.updates()), books.receiver.updates().len());
            books.receiver.drop_updates(count);
            rows
        }
        match self.0.try_lock().ok() {
            Some(mut books) => take(&mut books, |updates| row_bytes(py, updates)), // that runs no Python code
            None => row_bytes(py, &self.detached(py, |books| take(books, <[Update]>::to_vec))),
        }
    }

    fn gaps(&self, py: Python<'_>, count_max: usize) -> Vec<(u64, u64)> {
        self.with(py, |feed| feed.receiver.gaps().take(count_max).map(gap_fields).collect())
    }

    fn skip_gap(&self, py: Python<'_>) {
        self.detached(py, |feed| feed.receiver.skip_gap());
    }

    fn enable_arbitration(&self, py: Python<'_>) {
        self.with(py, |feed| feed.receiver.enable_arbitration());
    }

    fn enable_stepping(&self, py: Python<'_>) {
        self.with(py, |feed| feed.receiver.enable_stepping());
    }

    fn step(&self, py: Python<'_>) -> bool {
        self.with(py, |feed| feed.receiver.step())
    }

    fn state(&self, py: Python<'_>) -> State {
        self.with(py, |FeedBooks { receiver, .. }| {
            let position = receiver.position();
            let Counts { applied, gaps, skipped, snapshots, malformed, foreign, wrong, late } = receiver.counts();
            State {
                next_number: receiver.next_number(),
                seq: position.seq,
                time_ns: position.time_ns,
                gap: receiver.gap().map(gap_fields),
                is_current: receiver.is_all_current(),
                is_exact: receiver.is_exact(),
                is_consistent: position.flags & END_OF_EVENT != 0,
                listed: receiver.listed(),
                orders: receiver.book().orders_shown(),
                counts: [
                    ("applied", applied),
                    ("gaps", gaps),
                    ("skipped", skipped),
                    ("snapshots", snapshots),
                    ("malformed", malformed),
                    ("foreign", foreign),
                    ("wrong", wrong),
                    ("late", late),
                ],
            }
        })
    }

    #[getter]
    fn is_all_current(&self, py: Python<'_>) -> bool {
        self.with(py, |feed| feed.receiver.is_all_current())
    }

    fn is_current(&self, py: Python<'_>, instrument: u32) -> bool {
        self.with(py, |FeedBooks { receiver, .. }| {
            receiver.book().listing(instrument).is_some() && receiver.is_current(instrument)
        })
    }

    #[getter]
    fn feed(&self, py: Python<'_>) -> Option<u64> {
        self.with(py, |feed| feed.receiver.feed())
    }

    #[getter]
    fn received(&self, py: Python<'_>) -> (u64, u64) {
        self.with(py, |feed| feed.received_counts())
    }

    #[getter]
    fn ended_request(&self, py: Python<'_>) -> (u64, u8) {
        self.with(py, |feed| (feed.ended.correlation_id, feed.ended.reason))
    }

    fn find(&self, py: Python<'_>, symbol: &str) -> Option<u32> {
        self.with(py, |feed| feed.receiver.book().find(symbol.as_bytes()).map(|listing| listing.instrument))
    }

    fn current(&self, py: Python<'_>, instrument: u32) -> Option<u32> {
        self.with(py, |feed| feed.receiver.book().with_successors(instrument).last().map(|listing| listing.instrument))
    }

    fn instruments(&self, py: Python<'_>) -> Vec<u32> {
        self.with(py, |feed| feed.receiver.book().listings().iter().map(|listing| listing.instrument).collect())
    }

    fn levels<'py>(&self, py: Python<'py>, instrument: u32, side: u8, depth: i64) -> PyResult<Rows<'py>> {
        let side = book_side(side)?;
        let depth = usize::try_from(depth).map_err(|_| PyValueError::new_err("depth must not be negative"))?;
        let rows: Vec<_> = self.with(py, |feed| {
            let levels = feed.receiver.book().levels(instrument, side).take(depth);
            levels.map(|level| [level.price, level.quantity, level.orders.into()]).collect()
        });
        Ok(row_bytes(py, rows.as_flattened()))
    }

    fn orders<'py>(&self, py: Python<'py>, instrument: u32, side: u8) -> PyResult<Rows<'py>> {
        let side = book_side(side)?;
        let rows: Vec<_> = self.detached(py, |feed| {
            let queue = feed.receiver.book().queue(instrument, side);
            queue.map(|order| [order.order_id.cast_signed(), order.price, order.shown]).collect()
        });
        Ok(row_bytes(py, rows.as_flattened()))
    }

    fn statistics(&self, py: Python<'_>, instrument: u32) -> Option<Day> {
        self.with(py, |feed| {
            let listing = feed.receiver.book().listing(instrument)?;
            let Statistics { open, high, low, last, volume, trades, .. } = listing.statistics;
            let indication = listing.indication.map(|Indication { price, volume, surplus }| (price, volume, surplus));
            Some(Day { open, high, low, last, volume, trades, phase: listing.phase as u8, indication })
        })
    }

    fn terms(&self, py: Python<'_>, instrument: u32) -> Option<(String, Decimal, Decimal)> {
        self.with(py, |feed| {
            let Terms { symbol, tick_size: tick, lot_size: lot } = feed.receiver.book().listing(instrument)?.terms;
            let symbol = String::from_utf8_lossy(&symbol).trim_end_matches('\0').to_owned();
            Some((symbol, (tick.mantissa, tick.exponent), (lot.mantissa, lot.exponent)))
        })
    }
}

/// Data, and the offsets and lengths of the packets in it.
pub type Packets<'py> = (Buffer<'py, u8>, Buffer<'py, i64>, Buffer<'py, i64>);
/// The memory of a structured array.
type Rows<'py> = Bound<'py, PyByteArray>;

/// Returns the packets, if all of them lie within the data.
pub fn split<'a>(
    (data, offsets, lengths): &'a Packets<'_>,
) -> PyResult<impl Iterator<Item = &'a [u8]> + Send + use<'a>> {
    let (data, offsets, lengths): (&[u8], &[i64], &[i64]) = (data, offsets, lengths);
    if offsets.len() != lengths.len() {
        return Err(PyValueError::new_err(format!(
            "there are {} offsets and {} lengths",
            offsets.len(),
            lengths.len()
        )));
    }
    let packets = offsets
        .iter()
        .zip(lengths)
        .map(move |(&offset, &length)| data.get(usize::try_from(offset).ok()?..)?.get(..usize::try_from(length).ok()?));
    match packets.clone().position(|packet| packet.is_none()) {
        Some(index) => Err(PyValueError::new_err(format!("packet {index} lies outside the {} bytes", data.len()))),
        None => Ok(packets.flatten()),
    }
}

/// Converts a lag to seconds; infinite if it is unknown.
pub fn seconds(lag_ns: i64) -> f64 {
    if lag_ns == i64::MAX { f64::INFINITY } else { lag_ns as f64 / 1e9 }
}

fn book_side(side: u8) -> PyResult<Side> {
    match Side::from(side) {
        side @ (Side::Buy | Side::Sell) => Ok(side),
        _ => Err(PyValueError::new_err(format!("side is {side}; it must be Side.BUY or Side.SELL"))),
    }
}

fn gap_fields(gap: Gap) -> (u64, u64) {
    (gap.from_number, gap.count)
}
