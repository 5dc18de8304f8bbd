//! Saves and restores a publisher's state. A restored publisher produces the same messages and numbers as one that ran
//! from the start. `docs/internals/snapshot-format.md` specifies the format.
//!
//! Books are saved as the public messages that rebuild them.

use crate::book::{Book, RestingOrder};
use crate::builder::{Auction, Builder};
use crate::decode::decode;
use crate::encode::encode;
use crate::hidden::{HiddenState, Stop};
use crate::history::PriceHistory;
use crate::limits::MESSAGE_BYTES_MAX;
use crate::message::{EventPosition, Side, Statistics};
use crate::packet::Packetizer;
use crate::snapshot::messages;
use engine::snapshot::{Reader, Sections, SnapshotError, Writer};

/// Magic bytes of a publisher's snapshot.
pub const MAGIC: [u8; 8] = *b"SRTMPUBL";
/// The format version of a new snapshot.
pub const FORMAT_VERSION: u32 = 2;

const NUMBERS: [u8; 4] = *b"NUMB";
const BOOKS: [u8; 4] = *b"BOOK";
const HIDDEN: [u8; 4] = *b"HIDE";
const DAYS: [u8; 4] = *b"DAYS";
const FEED: [u8; 4] = *b"FEED";
const SETTLED: [u8; 4] = *b"STAT";
const HISTORY: [u8; 4] = *b"HIST";
const REPLICA: [u8; 4] = *b"REPL";

/// Serialises the state between two blocks. `replica` is the snapshot of the engine and sessions at that point.
pub fn save(builder: &Builder, packets: &Packetizer, replica: &[u8]) -> Vec<u8> {
    let mut writer = Writer::new(MAGIC, FORMAT_VERSION);
    writer.section(NUMBERS, |out| {
        out.u64(packets.next_number());
        save_position(&builder.position, out);
        out.i64(builder.now_ns);
        out.u64(builder.last_trade_id);
    });
    writer.section(BOOKS, |out| save_books(builder, out));
    writer.section(HIDDEN, |out| save_hidden(builder, out));
    writer.section(DAYS, |out| save_days(builder, out));
    writer.section(FEED, |out| out.u64(packets.feed()));
    writer.section(SETTLED, |out| save_settled(builder, out));
    writer.section(HISTORY, |out| builder.history.save(out));
    writer.section(REPLICA, |out| out.bytes(replica));
    writer.finish()
}

/// Restores the builder and the packetizer, and returns them with the replica's snapshot. `feed` is the feed id for
/// format 1, which has none. Pass the replica's engine to [`Builder::link_amendments`] next.
pub fn load(bytes: &[u8], mut feed: u64) -> Result<(Builder, Packetizer, &[u8]), SnapshotError> {
    let mut sections = Sections::open(bytes, MAGIC)?;
    let mut builder = Builder::default();
    let next_number = sections.read(NUMBERS, |reader| {
        let next_number = reader.u64()?;
        reader.check(next_number > 0, "message number is 0")?;
        builder.position = load_position(reader)?;
        (builder.now_ns, builder.last_trade_id) = (reader.i64()?, reader.u64()?);
        Ok(next_number)
    })?;
    builder.book = sections.read(BOOKS, load_books)?;
    sections.read(HIDDEN, |reader| load_hidden(&mut builder, reader))?;
    sections.read(DAYS, |reader| load_days(&mut builder, reader))?;
    if sections.format() == 1 {
        let listings = builder.book.listings().iter();
        builder.days.settled = listings.map(|listing| (listing.instrument, listing.statistics)).collect();
    } else {
        feed = sections.read(FEED, Reader::u64)?;
        sections.read(SETTLED, |reader| load_settled(&mut builder, reader))?;
        builder.history = sections.read(HISTORY, |reader| PriceHistory::load(reader, 0))?;
    }
    let replica = sections.read(REPLICA, Reader::rest)?;
    sections.finish()?;
    let packets = Packetizer::resumed(feed, next_number, builder.book.listings().len() as u32);
    Ok((builder, packets, replica))
}

fn save_position(position: &EventPosition, out: &mut Writer) {
    out.u64(position.seq);
    out.i64(position.time_ns);
    out.u32(position.index);
    out.u32(position.instrument);
    out.u8(position.flags);
}

fn load_position(reader: &mut Reader) -> Result<EventPosition, SnapshotError> {
    Ok(EventPosition {
        seq: reader.u64()?,
        time_ns: reader.i64()?,
        index: reader.u32()?,
        instrument: reader.u32()?,
        flags: reader.u8()?,
    })
}

fn save_books(builder: &Builder, out: &mut Writer) {
    let mut buffer = [0; MESSAGE_BYTES_MAX];
    for listing in builder.book.listings() {
        let position = EventPosition { instrument: listing.instrument, flags: listing.flags(), ..builder.position };
        for message in messages(&builder.book, listing) {
            let length = encode(&position, &message, &mut buffer);
            out.bytes(&buffer[..length]);
        }
    }
}

fn load_books(reader: &mut Reader) -> Result<Book, SnapshotError> {
    let (mut book, mut rest) = (Book::default(), reader.rest()?);
    while !rest.is_empty() {
        let (position, message, length) = decode(rest).ok_or_else(|| reader.invalid("invalid public message"))?;
        book.apply(&position, &message).map_err(|_| reader.invalid("message does not apply to the book"))?;
        rest = &rest[length..];
    }
    book.flush_levels(|_, _, _| {});
    Ok(book)
}

fn save_hidden(builder: &Builder, out: &mut Writer) {
    let HiddenState { stops, icebergs } = &builder.hidden;
    out.count(stops.len());
    for (order_id, stop) in stops {
        out.u64(*order_id);
        out.u32(stop.instrument);
        out.u8(stop.side as u8);
        out.i64(stop.leaves);
        save_optional(stop.price, out);
        save_optional(stop.display, out);
    }
    out.count(icebergs.len());
    for (order_id, display) in icebergs {
        out.u64(*order_id);
        out.i64(*display);
    }
    out.flag(builder.refreshing.is_some());
    if let Some(order) = builder.refreshing {
        out.u64(order.order_id);
        out.i64(order.price);
        out.i64(order.shown);
        out.u32(order.instrument);
        out.u8(order.side as u8);
    }
}

fn load_hidden(builder: &mut Builder, reader: &mut Reader) -> Result<(), SnapshotError> {
    for _ in 0..reader.u32()? {
        let (order_id, instrument, side, leaves) = (reader.u64()?, reader.u32()?, load_side(reader)?, reader.i64()?);
        let (price, display) = (load_optional(reader)?, load_optional(reader)?);
        builder.hidden.stops.insert(order_id, Stop { instrument, side, price, leaves, display });
    }
    for _ in 0..reader.u32()? {
        let (order_id, display) = (reader.u64()?, reader.i64()?);
        builder.hidden.icebergs.insert(order_id, display);
    }
    if reader.flag()? {
        let (order_id, price, shown) = (reader.u64()?, reader.i64()?, reader.i64()?);
        let (instrument, side) = (reader.u32()?, load_side(reader)?);
        builder.refreshing = Some(RestingOrder { order_id, price, shown, instrument, side });
    }
    Ok(())
}

fn save_days(builder: &Builder, out: &mut Writer) {
    out.count(builder.days.closed.len());
    builder.days.closed.iter().for_each(|instrument| out.u32(*instrument));
    out.count(builder.days.boundaries.len());
    for (instrument, last_trade_id) in &builder.days.boundaries {
        out.u32(*instrument);
        out.u64(*last_trade_id);
    }
    out.count(builder.auctions.len());
    for (instrument, auction) in &builder.auctions {
        out.u32(*instrument);
        out.flag(auction.changed);
        out.i64(auction.due_ns);
    }
}

fn load_days(builder: &mut Builder, reader: &mut Reader) -> Result<(), SnapshotError> {
    for _ in 0..reader.u32()? {
        builder.days.closed.insert(reader.u32()?);
    }
    for _ in 0..reader.u32()? {
        let (instrument, last_trade_id) = (reader.u32()?, reader.u64()?);
        builder.days.boundaries.insert(instrument, last_trade_id);
    }
    for _ in 0..reader.u32()? {
        let instrument = reader.u32()?;
        reader.check(builder.book.listing(instrument).is_some(), "auction of an unlisted instrument")?;
        let (changed, due_ns) = (reader.flag()?, reader.i64()?);
        builder.auctions.insert(instrument, Auction { changed, due_ns });
    }
    Ok(())
}

fn save_settled(builder: &Builder, out: &mut Writer) {
    out.count(builder.days.settled.len());
    for (instrument, day) in &builder.days.settled {
        out.u32(*instrument);
        [day.open, day.high, day.low, day.last].into_iter().for_each(|price| save_optional(price, out));
        out.i64(day.volume);
        out.u64(day.trades);
    }
}

fn load_settled(builder: &mut Builder, reader: &mut Reader) -> Result<(), SnapshotError> {
    for _ in 0..reader.u32()? {
        let (instrument, open, high) = (reader.u32()?, load_optional(reader)?, load_optional(reader)?);
        let (low, last, volume, trades) =
            (load_optional(reader)?, load_optional(reader)?, reader.i64()?, reader.u64()?);
        builder.days.settled.insert(instrument, Statistics { open, high, low, last, volume, trades });
    }
    Ok(())
}

fn save_optional(value: Option<i64>, out: &mut Writer) {
    out.flag(value.is_some());
    out.i64(value.unwrap_or(0));
}

fn load_optional(reader: &mut Reader) -> Result<Option<i64>, SnapshotError> {
    let (is_present, value) = (reader.flag()?, reader.i64()?);
    reader.check(is_present || value == 0, "absent value is not zero")?;
    Ok(is_present.then_some(value))
}

fn load_side(reader: &mut Reader) -> Result<Side, SnapshotError> {
    let side = Side::from(reader.u8()?);
    reader.check(side != Side::NullVal, "invalid side")?;
    Ok(side)
}
