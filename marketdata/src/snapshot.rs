//! Book snapshots: the public messages that rebuild one instrument, split into packets called pieces.

use crate::book::{Book, RestingOrder};
use crate::listing::Listing;
use crate::message::{EventPosition, Message, Side};
use crate::packet::{PacketBuffer, Packetizer, fields_of};
use messages::message_header_codec::ENCODED_LENGTH;
use messages::{ReadBuf, snapshot_packet_codec};

const BLOCK_BYTES: usize = snapshot_packet_codec::SBE_BLOCK_LENGTH as usize;
/// The length of a piece's header.
pub const SNAPSHOT_HEADER_BYTES: usize = ENCODED_LENGTH + BLOCK_BYTES;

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
    let position = EventPosition { instrument, flags: listing.flags(), ..*position };
    messages(book, listing).for_each(|message| {
        pieces.push(&position, &message);
    });
    write_headers(packets, instrument, pieces);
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
fn write_headers(packets: &Packetizer, instrument: u32, pieces: &mut PacketBuffer) {
    let total = pieces.bounds().len() as u32;
    for (piece, (bytes, count)) in (0..).zip(pieces.headers()) {
        let body_length = (bytes.len() - SNAPSHOT_HEADER_BYTES) as u16;
        engine::message!(snapshot_packet_codec::SnapshotPacketEncoder, bytes, |encoder| encoder
            .feed(packets.feed())
            .next_number(packets.next_number())
            .instruments(packets.instruments())
            .instrument(instrument)
            .piece(piece)
            .pieces(total)
            .count(count)
            .body_length(body_length));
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
        Some(Self {
            feed: header.feed(),
            next_number: header.next_number(),
            instrument: header.instrument(),
            piece: header.piece(),
            pieces: header.pieces(),
            count: header.count(),
            body,
        })
    }
}
