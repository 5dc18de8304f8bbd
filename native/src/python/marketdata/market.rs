//! The publisher's side: a replica's events in, packets out.

use crate::forked::{self, Job};
use crate::python::buffer::{Buffer, row_bytes, slice_bytes};
use crate::python::call::{ForkAwareMutex, catch_panic, detached, lock};
use crate::python::replica::ReplicaHandle;
use crate::sequencer::replica::{apply_block, loaded_replica};
use engine::command::Side;
use engine::event::Event;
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
use std::ops::Range;
use std::sync::MutexGuard;

/// The memory of two `int64` arrays: the offsets and the lengths of packets.
type Bounds<'py> = (Bound<'py, PyByteArray>, Bound<'py, PyByteArray>);
/// Data, and the bounds of the packets in it.
type Packets<'py> = (Bound<'py, PyByteArray>, Bounds<'py>);

/// A deeper book is read in a forked child. The limit is high, because each snapshot cycle then forks for that book.
const IN_PLACE_ORDERS_MAX: u32 = 50_000;
/// The same for the bars and trades of the price history, which are adjacent in memory.
const IN_PLACE_HISTORY_MAX: usize = 100_000;

/// The public books of a log, and the numbering of their messages.
pub struct Market {
    pub builder: Builder,
    pub packets: Packetizer,
    /// If true, each generation of the log begins a new feed.
    has_feed_per_generation: bool,
    /// The executed frames that the builder has yet to see, and their events. Gathering them lets it prefetch.
    frames: Vec<ExecutedFrame>,
    events: Vec<Event>,
    /// True once packets are published as they are made, so that no large read may delay them.
    pub is_live: bool,
}

struct ExecutedFrame {
    seq: u64,
    time_ns: i64,
    logic_version: u32,
    begins_generation: bool,
    events: Range<usize>,
}

impl Market {
    /// Executes a block, and adds its packets. `on_frame` sees each frame and the replica right after it.
    pub fn apply_block(
        &mut self,
        replica: &mut Replica,
        block: &[u8],
        mut on_frame: impl FnMut(&SequencedFrame, &Replica),
    ) -> Result<(), Error> {
        let (mut built, mut generation) = (Ok(()), replica.generation());
        apply_block(replica, block, |frame, replica| {
            on_frame(frame, replica);
            let (seq, time_ns, logic_version) = (frame.seq, frame.time_ns, replica.logic_version());
            let begins_generation = std::mem::replace(&mut generation, replica.generation()) != generation;
            let events = self.events.len()..self.events.len() + replica.events().len();
            self.events.extend_from_slice(replica.events());
            self.frames.push(ExecutedFrame { seq, time_ns, logic_version, begins_generation, events });
            if self.events.len() >= Builder::PREFETCH_EVENTS {
                built = built.and_then(|()| self.build());
            }
        })?;
        let built = catch_panic(|| Ok(built.and_then(|()| self.build())))?;
        let (builder, packets) = (&mut self.builder, &mut self.packets);
        if let Err(InconsistentEvent { seq, index, error }) = built {
            let message = format!("event {index} of seq {seq} contradicts the public book ({error:?}): report it");
            return Err(Error { seq, ..Error::new(Code::BadBlock, message) });
        }
        for (position, message) in builder.on_block_end(|instrument| Indication::of(replica.engine(), instrument)) {
            packets.push(position, message);
        }
        packets.end_packet(); // no packet spans blocks, so a snapshot falls on a packet boundary
        Ok(())
    }

    /// Adds the packets of the gathered frames.
    fn build(&mut self) -> Result<(), InconsistentEvent> {
        self.builder.prefetch(&self.events);
        for frame in self.frames.drain(..) {
            if frame.begins_generation && self.has_feed_per_generation {
                self.packets.begin_feed(frame.time_ns);
            }
            self.builder.set_logic_version(frame.logic_version);
            for (position, message) in self.builder.on_frame(frame.seq, frame.time_ns, &self.events[frame.events])? {
                self.packets.push(position, message);
            }
        }
        self.events.clear();
        Ok(())
    }

    /// Returns a publisher's snapshot, given that of its replica.
    pub fn save(&self, replica: &[u8]) -> Vec<u8> {
        marketdata::save(&self.builder, &self.packets, replica)
    }

    /// Starts the snapshot of the book at this index in the list. Its parts are the packets, their offsets and lengths.
    fn book_snapshot(&self, index: usize) -> Job {
        let (book, position) = (self.builder.book(), self.builder.position());
        let Some(instrument) = book.listings().get(index).map(|listing| listing.instrument) else {
            return Job::Done(vec![Vec::new(); 3]);
        };
        let (mut levels, mut orders) =
            (book.levels(instrument, Side::Buy).chain(book.levels(instrument, Side::Sell)), 0);
        let is_large = levels.any(|level| {
            orders += level.orders;
            orders > IN_PLACE_ORDERS_MAX
        });
        Job::start(self.is_live && is_large, || {
            let mut buffer = PacketBuffer::new(SNAPSHOT_HEADER_BYTES);
            snapshot(book, &self.packets, &position, instrument, &mut buffer);
            let [offsets, lengths] = columns(buffer.bounds()).map(|column| slice_bytes(&column).to_vec());
            vec![buffer.bytes().to_vec(), offsets, lengths]
        })
    }
}

#[pyclass(frozen, name = "Market", module = "seriatim._core.marketdata")]
pub struct MarketHandle(ForkAwareMutex<Market>);

impl MarketHandle {
    fn of(builder: Builder, packets: Packetizer) -> Self {
        let (has_feed_per_generation, frames, events, is_live) = Default::default();
        Self(ForkAwareMutex::new(Market { builder, packets, has_feed_per_generation, frames, events, is_live }))
    }

    pub fn lock(&self) -> MutexGuard<'_, Market> {
        self.0.lock()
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
            builder.on_block_end(|instrument| Indication::of(replica.engine(), instrument));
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
        let save = |market: &Market| vec![HistorySnapshot::save(market.builder.history(), &market.packets)];
        let is_large = |market: &Market| market.builder.history().entries() > IN_PLACE_HISTORY_MAX;
        Ok(self.read(py, |market| Job::start(market.is_live && is_large(market), || save(market)))?.remove(0))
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
    columns(packets).map(|column| row_bytes(py, &column)).into()
}

fn columns(packets: &[PacketBounds]) -> [Vec<i64>; 2] {
    let column = |field: fn(&PacketBounds) -> usize| packets.iter().map(|packet| field(packet) as i64).collect();
    [column(|packet| packet.offset), column(|packet| packet.length)]
}
