//! The publisher's side: a replica's events in, packets out.

use crate::python::buffer::Buffer;
use crate::python::call::{ForkAwareMutex, detached, lock};
use crate::python::replica::ReplicaHandle;
use marketdata::packet::{HEADER_BYTES, Packet, PacketBounds};
use pyo3::prelude::*;
use pyo3::types::PyByteArray;
use recorder_io::forked::{self, Job};
use recorder_io::market::{Market, columns};
use sequencer::log::block::split;
use sequencer::replica::snapshot::ClusterId;

/// The memory of two `int64` arrays: the offsets and the lengths of packets.
type Bounds<'py> = (Bound<'py, PyByteArray>, Bound<'py, PyByteArray>);
/// Data, and the bounds of the packets in it.
type Packets<'py> = (Bound<'py, PyByteArray>, Bounds<'py>);

#[pyclass(frozen, name = "Market", module = "seriatim._core.marketdata")]
pub struct MarketHandle(pub ForkAwareMutex<Market>);

impl MarketHandle {
    fn of(market: Market) -> Self {
        Self(ForkAwareMutex::new(market))
    }

    /// Runs `call` without the GIL.
    fn call<T: Send>(&self, py: Python<'_>, call: impl FnOnce(&mut Market) -> T + Send) -> PyResult<T> {
        let market = self.0.get(py)?;
        detached(py, || Ok(call(&mut lock(market))))
    }

    /// Waits for a job without the GIL, and without the lock.
    fn read(&self, py: Python<'_>, start: impl Fn(&Market) -> Job + Sync) -> PyResult<forked::Parts> {
        let market = self.0.get(py)?;
        detached(py, || Ok(forked::read(|| Ok(((), start(&lock(market)))))?.1))
    }
}

#[pymethods]
impl MarketHandle {
    #[new]
    fn new(feed: u64) -> Self {
        Self::of(Market::new(feed))
    }

    #[staticmethod]
    fn load(
        py: Python<'_>,
        snapshot: Buffer<'_, u8>,
        cluster_id: ClusterId,
        feed: u64,
    ) -> PyResult<(Self, ReplicaHandle)> {
        let snapshot = &*snapshot;
        detached(py, || {
            let (market, replica) = Market::load(snapshot, &cluster_id, feed)?;
            Ok((Self::of(market), ReplicaHandle::of(replica)))
        })
    }

    #[staticmethod]
    fn from_replica(py: Python<'_>, replica: &ReplicaHandle, feed: u64) -> PyResult<Self> {
        replica.call(py, |replica| Market::from_replica(replica, feed).map(Self::of))
    }

    fn begin_feed(&self, py: Python<'_>, time_ns: i64) -> PyResult<()> {
        self.call(py, |market| market.packets.begin_feed(time_ns))
    }

    fn begin_feed_per_generation(&self, py: Python<'_>) -> PyResult<()> {
        self.call(py, |market| market.has_feed_per_generation = true)
    }

    fn history(&self, py: Python<'_>) -> PyResult<Vec<u8>> {
        Ok(self.read(py, Market::history_snapshot)?.remove(0))
    }

    fn save(&self, py: Python<'_>, replica: &ReplicaHandle, cluster_id: ClusterId) -> PyResult<Vec<u8>> {
        let market = self.0.get(py)?;
        replica.call(py, |replica| Ok(lock(market).save(&replica.save(&cluster_id))))
    }

    fn apply<'py>(&self, py: Python<'py>, replica: &ReplicaHandle, blocks: Buffer<'_, u8>) -> PyResult<Packets<'py>> {
        let (market, blocks) = (self.0.get(py)?, &*blocks);
        replica.call(py, |replica| {
            let mut market = lock(market);
            market.packets.clear();
            split(blocks).try_for_each(|block| market.apply_block(replica, block, |_, _| {}))
        })?;
        let mut market = lock(market);
        let buffer = market.packets.close();
        Ok(packets(py, buffer.bytes(), buffer.bounds()))
    }

    fn heartbeat<'py>(&self, py: Python<'py>) -> PyResult<Packets<'py>> {
        let mut packet = [0; HEADER_BYTES];
        self.call(py, |market| market.packets.heartbeat(&mut packet))?;
        Ok(packets(py, &packet, &[PacketBounds { offset: 0, length: HEADER_BYTES, count: 0 }]))
    }

    fn snapshot<'py>(&self, py: Python<'py>, index: usize) -> PyResult<Packets<'py>> {
        let parts = self.read(py, |market| market.book_snapshot(index))?;
        let [data, offsets, lengths] = [0, 1, 2].map(|part| PyByteArray::new(py, &parts[part]));
        Ok((data, (offsets, lengths)))
    }

    #[getter]
    fn next_number(&self, py: Python<'_>) -> PyResult<u64> {
        self.call(py, |market| market.packets.next_number())
    }

    #[getter]
    fn listed(&self, py: Python<'_>) -> PyResult<usize> {
        self.call(py, |market| market.builder.book().listings().len())
    }

    fn index_of(&self, py: Python<'_>, instrument: u32) -> PyResult<Option<usize>> {
        self.call(py, |market| market.builder.book().listings().iter().position(|it| it.instrument == instrument))
    }
}

#[pyfunction]
pub fn find_packets<'py>(py: Python<'py>, data: Buffer<'_, u8>, from_number: u64, to_number: u64) -> Bounds<'py> {
    let is_wanted = |packet: &Packet| packet.next_number() > from_number && packet.first_number < to_number;
    let data = &*data;
    let found: Vec<_> =
        py.detach(|| Packet::split(data).filter(|found| is_wanted(&found.1)).map(|found| found.0).collect());
    bounds(py, &found)
}

fn packets<'py>(py: Python<'py>, data: &[u8], packets: &[PacketBounds]) -> Packets<'py> {
    (PyByteArray::new(py, data), bounds(py, packets))
}

fn bounds<'py>(py: Python<'py>, packets: &[PacketBounds]) -> Bounds<'py> {
    columns(packets).map(|column| PyByteArray::new(py, &column)).into()
}
