//! Book snapshots: the public messages that rebuild one instrument, split into packets called pieces.

use crate::book::{Book, RestingOrder};
use crate::listing::{Listing, Predecessor};
use crate::message::{EventPosition, Message, Side};
use crate::packet::{PacketBuffer, Packetizer, fields_of};
use messages::message_header_codec::ENCODED_LENGTH;
use messages::{ReadBuf, WriteBuf, snapshot_packet_codec};

const BLOCK_BYTES: usize = snapshot_packet_codec::SBE_BLOCK_LENGTH as usize;
/// The length of a piece's header.
pub const SNAPSHOT_HEADER_BYTES: usize = ENCODED_LENGTH + BLOCK_BYTES;
/// An id that an amendment listed has a longer block, with its predecessor (u32) and `is_same_day` (u8). A decoder of
/// schema version 6 skips them.
const PREDECESSOR_BYTES: usize = 5;

const _: () = assert!(BLOCK_BYTES == 36, "the next fields of SnapshotPacket must be those of the predecessor");

/// Replaces the contents of `pieces` with an instrument's snapshot at `position`. Leaves it empty if the instrument is
/// not listed.
pub fn snapshot(
    book: &Book,
    packets: &Packetizer,
    position: &EventPosition,
    instrument: u32,
    pieces: &mut PacketBuffer,
) {
    pieces.clear();
    let Some(listing) = book.listing(instrument) else { return };
    pieces.reset(header_bytes(listing));
    let position = EventPosition { instrument, flags: listing.flags(), ..*position };
    messages(book, listing).for_each(|message| {
        pieces.push(&position, &message);
    });
    write_headers(packets, listing, pieces);
}

fn header_bytes(listing: &Listing) -> usize {
    SNAPSHOT_HEADER_BYTES + listing.predecessor.map_or(0, |_| PREDECESSOR_BYTES)
}

/// Returns the messages that rebuild an instrument.
pub fn messages<'a>(book: &'a Book, listing: &Listing) -> impl Iterator<Item = Message> + 'a {
    let instrument = listing.instrument;
    let orders = [Side::Buy, Side::Sell].into_iter().flat_map(move |side| book.queue(instrument, side));
    listing_messages(listing).into_iter().chain(orders.map(|order| {
        let RestingOrder { order_id, price, shown, side, .. } = order;
        Message::OrderAdded { order_id, price, shown, side }
    }))
}

fn listing_messages(listing: &Listing) -> [Message; 4] {
    let terms = listing.terms;
    [
        Message::InstrumentListed { symbol: terms.symbol, tick_size: terms.tick_size, lot_size: terms.lot_size },
        Message::MarketPhase { phase: listing.phase },
        Message::Indicative(listing.indication),
        Message::Statistics(listing.statistics),
    ]
}

/// Writes the headers last, because each contains the total number of pieces.
fn write_headers(packets: &Packetizer, listing: &Listing, pieces: &mut PacketBuffer) {
    let total = pieces.bounds().len() as u32;
    for (piece, (bytes, count)) in (0..).zip(pieces.headers()) {
        let body_length = (bytes.len() - header_bytes(listing)) as u16;
        engine::message!(snapshot_packet_codec::SnapshotPacketEncoder, bytes, |encoder| encoder
            .feed(packets.feed())
            .next_number(packets.next_number())
            .instruments(packets.instruments())
            .instrument(listing.instrument)
            .piece(piece)
            .pieces(total)
            .count(count)
            .body_length(body_length));
        if let Some(Predecessor { instrument, is_same_day }) = listing.predecessor {
            let mut header = WriteBuf::new(bytes);
            header.put_u16_at(0, (BLOCK_BYTES + PREDECESSOR_BYTES) as u16);
            header.put_u32_at(SNAPSHOT_HEADER_BYTES, instrument);
            header.put_u8_at(SNAPSHOT_HEADER_BYTES + size_of::<u32>(), is_same_day.into());
        }
    }
}

/// A received piece of a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotPiece<'a> {
    /// Feed id.
    pub feed: u64,
    /// Number of the first message that the snapshot does not reflect.
    pub next_number: u64,
    /// Instrument id.
    pub instrument: u32,
    /// The previous id, if an amendment listed this one.
    pub predecessor: Option<Predecessor>,
    /// Index of this piece, from 0.
    pub piece: u32,
    /// Total number of pieces.
    pub pieces: u32,
    /// Number of messages.
    pub count: u16,
    /// The encoded messages.
    pub body: &'a [u8],
}

impl<'a> SnapshotPiece<'a> {
    /// Decodes the piece at the front of `bytes`, if there is one.
    pub fn read(bytes: &'a [u8]) -> Option<Self> {
        let (fields, rest) = fields_of(bytes, snapshot_packet_codec::SBE_TEMPLATE_ID, BLOCK_BYTES)?;
        let header = snapshot_packet_codec::SnapshotPacketDecoder::default().wrap(ReadBuf::new(fields), 0, 0, u16::MAX);
        let body = rest.get(..usize::from(header.body_length()))?;
        let predecessor = fields[BLOCK_BYTES..].first_chunk::<PREDECESSOR_BYTES>().map(|&[id @ .., is_same_day]| {
            Predecessor { instrument: u32::from_le_bytes(id), is_same_day: is_same_day != 0 }
        });
        Some(Self {
            feed: header.feed(),
            next_number: header.next_number(),
            instrument: header.instrument(),
            predecessor,
            piece: header.piece(),
            pieces: header.pieces(),
            count: header.count(),
            body,
        })
    }
}
