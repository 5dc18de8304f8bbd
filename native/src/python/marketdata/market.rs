//! The publisher's side: a replica's events in, packets out.

use crate::python::buffer::{Buffer, row_bytes};
use crate::python::call::detached;
use crate::python::replica::ReplicaHandle;
use crate::sequencer::replica::{apply_block, loaded_replica};
use marketdata::packet::{HEADER_BYTES, Packet, PacketBounds, PacketBuffer};
use marketdata::snapshot::SNAPSHOT_HEADER_BYTES;
use marketdata::{Builder, HistorySnapshot, InconsistentEvent, Indication, Packetizer, snapshot};
use pyo3::prelude::*;
use pyo3::types::{PyByteArray, PyBytes};
use sequencer::log::block::split;
use sequencer::replica::snapshot::ClusterId;
use sequencer::replica::{Position, Replica};
use sequencer_io::error::{Code, Error};

/// The memory of two `int64` arrays: the offsets and the lengths of packets.
type Bounds<'py> = (Bound<'py, PyByteArray>, Bound<'py, PyByteArray>);
/// Data, and the bounds of the packets in it.
type Packets<'py> = (Bound<'py, PyByteArray>, Bounds<'py>);

/// The public books of a log, and the numbering of their messages.
#[pyclass(module = "seriatim._core.marketdata")]
pub struct Market {
    builder: Builder,
    packets: Packetizer,
    snapshot_packets: PacketBuffer,
    /// If true, each generation of the log begins a new feed.
    #[pyo3(set, get)]
    has_feed_per_generation: bool,
}

impl Market {
    fn of(builder: Builder, packets: Packetizer) -> Self {
        let snapshot_packets = PacketBuffer::new(SNAPSHOT_HEADER_BYTES);
        Self { builder, packets, snapshot_packets, has_feed_per_generation: false }
    }

    fn apply_block(&mut self, replica: &mut Replica, block: &[u8]) -> Result<(), Error> {
        let (builder, packets) = (&mut self.builder, &mut self.packets);
        let mut inconsistent: Option<InconsistentEvent> = None;
        let mut generation = replica.generation();
        apply_block(replica, block, |frame, replica| {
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

#[pymethods]
impl Market {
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

    fn begin_feed(&mut self, time_ns: i64) {
        self.packets.begin_feed(time_ns);
    }

    fn history<'py>(&self, py: Python<'py>) -> Bound<'py, PyBytes> {
        PyBytes::new(py, &py.detach(|| HistorySnapshot::save(self.builder.history(), &self.packets)))
    }

    fn save(&self, py: Python<'_>, replica: &ReplicaHandle, cluster_id: ClusterId) -> PyResult<Vec<u8>> {
        replica.call(py, |replica| Ok(marketdata::save(&self.builder, &self.packets, &replica.save(&cluster_id))))
    }

    fn apply<'py>(
        &mut self,
        py: Python<'py>,
        replica: &ReplicaHandle,
        blocks: Buffer<'_, u8>,
    ) -> PyResult<Packets<'py>> {
        let blocks = &*blocks;
        self.packets.clear();
        replica.call(py, |replica| split(blocks).try_for_each(|block| self.apply_block(replica, block)))?;
        let buffer = self.packets.close();
        Ok(packets(py, buffer.bytes(), buffer.bounds()))
    }

    fn heartbeat<'py>(&self, py: Python<'py>) -> Packets<'py> {
        let mut packet = [0; HEADER_BYTES];
        self.packets.heartbeat(&mut packet);
        packets(py, &packet, &[PacketBounds { offset: 0, length: HEADER_BYTES, count: 0 }])
    }

    fn snapshot<'py>(&mut self, py: Python<'py>, index: usize) -> Packets<'py> {
        let (book, position) = (self.builder.book(), self.builder.position());
        let Some(listing) = book.listings().get(index) else { return packets(py, &[], &[]) };
        py.detach(|| snapshot(book, &self.packets, &position, listing.instrument, &mut self.snapshot_packets));
        packets(py, self.snapshot_packets.bytes(), self.snapshot_packets.bounds())
    }

    #[getter]
    fn next_number(&self) -> u64 {
        self.packets.next_number()
    }

    #[getter]
    fn listed(&self) -> usize {
        self.builder.book().listings().len()
    }

    fn index_of(&self, instrument: u32) -> Option<usize> {
        self.builder.book().listings().iter().position(|listing| listing.instrument == instrument)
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
