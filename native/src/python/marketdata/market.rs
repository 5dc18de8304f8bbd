//! The publisher's side: a replica's events in, packets out.

use crate::python::buffer::{Buffer, row_bytes};
use crate::python::call::{ForkAwareMutex, detached, lock};
use crate::python::replica::ReplicaHandle;
use crate::sequencer::replica::{apply_block, loaded_replica};
use marketdata::packet::{HEADER_BYTES, Packet, PacketBounds, PacketBuffer};
use marketdata::snapshot::SNAPSHOT_HEADER_BYTES;
use marketdata::{Builder, HistorySnapshot, InconsistentEvent, Indication, Packetizer, snapshot};
use pyo3::prelude::*;
use pyo3::types::PyByteArray;
use sequencer::log::block::split;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::snapshot::ClusterId;
use sequencer::replica::{Position, Replica};
use sequencer_io::error::{Code, Error};
use std::sync::MutexGuard;

/// The memory of two `int64` arrays: the offsets and the lengths of packets.
type Bounds<'py> = (Bound<'py, PyByteArray>, Bound<'py, PyByteArray>);
/// Data, and the bounds of the packets in it.
type Packets<'py> = (Bound<'py, PyByteArray>, Bounds<'py>);

/// The public books of a log, and the numbering of their messages.
pub struct Market {
    builder: Builder,
    pub packets: Packetizer,
    /// If true, each generation of the log begins a new feed.
    has_feed_per_generation: bool,
}

impl Market {
    /// Executes a block, and adds its packets. `on_frame` sees each frame and the replica right after it.
    pub fn apply_block(
        &mut self,
        replica: &mut Replica,
        block: &[u8],
        mut on_frame: impl FnMut(&SequencedFrame, &Replica),
    ) -> Result<(), Error> {
        let (builder, packets) = (&mut self.builder, &mut self.packets);
        let mut inconsistent: Option<InconsistentEvent> = None;
        let mut generation = replica.generation();
        apply_block(replica, block, |frame, replica| {
            on_frame(frame, replica);
            if std::mem::replace(&mut generation, replica.generation()) != generation && self.has_feed_per_generation {
                packets.begin_feed(frame.time_ns);
            }
            if inconsistent.is_none() {
                builder.set_logic_version(replica.logic_version());
                match builder.on_frame(frame.seq, frame.time_ns, replica.events()) {
                    Ok(messages) => messages.iter().for_each(|(position, message)| packets.push(position, message)),
                    Err(event) => inconsistent = Some(event),
                }
            }
        })?;
        if let Some(InconsistentEvent { seq, index, error }) = inconsistent {
            let message = format!("event {index} of seq {seq} contradicts the public book ({error:?}): report it");
            return Err(Error { seq, ..Error::new(Code::BadBlock, message) });
        }
        for (position, message) in builder.on_block_end(|instrument| indication(replica, instrument)) {
            packets.push(position, message);
        }
        packets.end_packet(); // no packet spans blocks, so a snapshot falls on a packet boundary
        Ok(())
    }
}

#[pyclass(frozen, name = "Market", module = "seriatim._core.marketdata")]
pub struct MarketHandle(ForkAwareMutex<Market>);

impl MarketHandle {
    fn of(builder: Builder, packets: Packetizer) -> Self {
        Self(ForkAwareMutex::new(Market { builder, packets, has_feed_per_generation: false }))
    }

    pub fn lock(&self) -> MutexGuard<'_, Market> {
        self.0.lock()
    }

    /// Runs `call` without the GIL.
    fn call<T: Send>(&self, py: Python<'_>, call: impl FnOnce(&mut Market) -> T + Send) -> PyResult<T> {
        let market = self.0.get(py)?;
        detached(py, || Ok(call(&mut lock(market))))
    }
}

#[pymethods]
impl MarketHandle {
    #[new]
    fn new(feed: u64) -> Self {
        Self::of(Builder::default(), Packetizer::new(feed))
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
            let (mut builder, packets, replica) = marketdata::load(snapshot, feed)?;
            let replica = loaded_replica(replica, &cluster_id)?;
            builder.link_amendments(replica.engine()).map_err(|error| {
                Error::new(Code::BadSnapshot, format!("the public books do not match the engine's ({error:?})"))
            })?;
            Ok((Self::of(builder, packets), ReplicaHandle::of(replica)))
        })
    }

    #[staticmethod]
    fn from_replica(py: Python<'_>, replica: &ReplicaHandle, feed: u64) -> PyResult<Self> {
        replica.call(py, |replica| {
            let Position { seq, time_ns, .. } = replica.position();
            let mut builder = Builder::from_engine(replica.engine(), seq, time_ns).map_err(|error| {
                let message = format!("the books after seq {seq} cannot be published ({error:?}): report it");
                Error { seq, ..Error::new(Code::BadBlock, message) }
            })?;
            builder.on_block_end(|instrument| indication(replica, instrument));
            let packets = Packetizer::resumed(feed, 1, builder.book().listings().len() as u32);
            Ok(Self::of(builder, packets))
        })
    }

    fn begin_feed(&self, py: Python<'_>, time_ns: i64) -> PyResult<()> {
        self.call(py, |market| market.packets.begin_feed(time_ns))
    }

    fn begin_feed_per_generation(&self, py: Python<'_>) -> PyResult<()> {
        self.call(py, |market| market.has_feed_per_generation = true)
    }

    fn history(&self, py: Python<'_>) -> PyResult<Vec<u8>> {
        self.call(py, |market| HistorySnapshot::save(market.builder.history(), &market.packets))
    }

    fn save(&self, py: Python<'_>, replica: &ReplicaHandle, cluster_id: ClusterId) -> PyResult<Vec<u8>> {
        let market = self.0.get(py)?;
        replica.call(py, |replica| {
            let market = lock(market);
            Ok(marketdata::save(&market.builder, &market.packets, &replica.save(&cluster_id)))
        })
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
        let mut buffer = PacketBuffer::new(SNAPSHOT_HEADER_BYTES);
        self.call(py, |market| {
            let (book, position) = (market.builder.book(), market.builder.position());
            if let Some(listing) = book.listings().get(index) {
                snapshot(book, &market.packets, &position, listing.instrument, &mut buffer);
            }
        })?;
        Ok(packets(py, buffer.bytes(), buffer.bounds()))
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

/// The indicative uncross, from the engine, which alone knows the hidden quantities and the orders that are due.
fn indication(replica: &Replica, instrument: u32) -> Option<Indication> {
    let found = replica.engine().indicative(instrument)?;
    Some(Indication { price: found.price, volume: found.volume, surplus: found.surplus })
}

fn packets<'py>(py: Python<'py>, data: &[u8], packets: &[PacketBounds]) -> Packets<'py> {
    (PyByteArray::new(py, data), bounds(py, packets))
}

fn bounds<'py>(py: Python<'py>, packets: &[PacketBounds]) -> Bounds<'py> {
    let column = |field: fn(&PacketBounds) -> usize| {
        row_bytes(py, &packets.iter().map(|packet| field(packet) as i64).collect::<Vec<_>>())
    };
    (column(|packet| packet.offset), column(|packet| packet.length))
}
