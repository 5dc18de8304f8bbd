//! The publisher's state: a replica's events in, packets out.

use crate::forked::Job;
use engine::command::Side;
use engine::event::Event;
use marketdata::packet::{PacketBounds, PacketBuffer};
use marketdata::snapshot::SNAPSHOT_HEADER_BYTES;
use marketdata::{Builder, HistorySnapshot, InconsistentEvent, Indication, Packetizer, snapshot};
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::snapshot::ClusterId;
use sequencer::replica::{Position, Replica};
use sequencer_io::error::{Code, Error};
use sequencer_io::panics::catch_panic;
use sequencer_io::replica::{apply_block, loaded_replica};
use std::ops::Range;

/// A deeper book is read in a forked child. The limit is high, because each snapshot cycle then forks for that book.
const IN_PLACE_ORDERS_MAX: u32 = 50_000;
/// The same for the bars and trades of the price history, which are adjacent in memory.
const IN_PLACE_HISTORY_MAX: usize = 100_000;

/// The public books of a log, and the numbering of their messages.
pub struct Market {
    /// The books.
    pub builder: Builder,
    /// The numbering, and the packets that were not sent yet.
    pub packets: Packetizer,
    /// If true, each generation of the log begins a new feed.
    pub has_feed_per_generation: bool,
    /// The executed frames that the builder has yet to see, and their events. Gathering them lets it prefetch.
    frames: Vec<ExecutedFrame>,
    events: Vec<Event>,
    /// True once packets are published as they are made, so that no large read may delay them.
    pub(crate) is_live: bool,
}

struct ExecutedFrame {
    seq: u64,
    time_ns: i64,
    logic_version: u32,
    begins_generation: bool,
    events: Range<usize>,
}

impl Market {
    /// Creates the market of an empty log.
    pub fn new(feed: u64) -> Self {
        Self::of(Builder::default(), Packetizer::new(feed))
    }

    fn of(builder: Builder, packets: Packetizer) -> Self {
        let (has_feed_per_generation, frames, events, is_live) = Default::default();
        Self { builder, packets, has_feed_per_generation, frames, events, is_live }
    }

    /// Restores a market and its replica from a publisher's snapshot.
    pub fn load(snapshot: &[u8], cluster_id: &ClusterId, feed: u64) -> Result<(Self, Replica), Error> {
        let (mut builder, packets, replica) = marketdata::load(snapshot, feed)?;
        let replica = loaded_replica(replica, cluster_id)?;
        builder.link_amendments(replica.engine()).map_err(|error| {
            Error::new(Code::BadSnapshot, format!("the public books do not match the engine's ({error:?})"))
        })?;
        Ok((Self::of(builder, packets), replica))
    }

    /// Derives the books from a replica's engine, and numbers the messages of `feed` from 1.
    pub fn from_replica(replica: &Replica, feed: u64) -> Result<Self, Error> {
        let Position { seq, time_ns, .. } = replica.position();
        let mut builder = Builder::from_engine(replica.engine(), seq, time_ns).map_err(|error| {
            let message = format!("the books after seq {seq} cannot be published ({error:?}): report it");
            Error { seq, ..Error::new(Code::BadBlock, message) }
        })?;
        builder.on_block_end(|instrument| Indication::of(replica.engine(), instrument));
        let packets = Packetizer::resumed(feed, 1, builder.book().listings().len() as u32);
        Ok(Self::of(builder, packets))
    }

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

    /// Starts the snapshot of the price history, which has one part.
    pub fn history_snapshot(&self) -> Job {
        let history = self.builder.history();
        let forks = self.is_live && history.entries() > IN_PLACE_HISTORY_MAX;
        Job::start(forks, || vec![HistorySnapshot::save(history, &self.packets)])
    }

    /// Starts the snapshot of the book at this index in the list. Its parts are the packets, their offsets and lengths.
    pub fn book_snapshot(&self, index: usize) -> Job {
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
            let [offsets, lengths] = columns(buffer.bounds());
            vec![buffer.bytes().to_vec(), offsets, lengths]
        })
    }
}

/// Returns the offsets and the lengths of packets, each as native-endian `i64`s.
pub fn columns(packets: &[PacketBounds]) -> [Vec<u8>; 2] {
    let column = |field: fn(&PacketBounds) -> usize| {
        Vec::from_iter(packets.iter().map(|packet| (field(packet) as i64).to_ne_bytes())).into_flattened()
    };
    [column(|packet| packet.offset), column(|packet| packet.length)]
}
