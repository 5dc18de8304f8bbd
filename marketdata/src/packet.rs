//! Market data packets. Each holds as many messages as fit one network frame, after a header with the number of the
//! first message.

use crate::encode::encode;
use crate::limits::{MESSAGE_BYTES_MAX, PACKET_BYTES_MAX};
use crate::message::{EventPosition, Message};
use messages::message_header_codec::ENCODED_LENGTH;
use messages::{ReadBuf, SBE_SCHEMA_ID, market_packet_codec};

/// Alignment of packets that are stored back to back.
pub const ALIGNMENT: usize = 8;
/// The length of a packet's header.
pub const HEADER_BYTES: usize = ENCODED_LENGTH + market_packet_codec::SBE_BLOCK_LENGTH as usize;

/// The location of a packet in a buffer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PacketBounds {
    /// Offset in bytes.
    pub offset: usize,
    /// Length in bytes.
    pub length: usize,
    /// Number of messages.
    pub count: u16,
}

/// Messages split into packets of at most [`PACKET_BYTES_MAX`], each with space for a header.
#[derive(Debug)]
pub struct PacketBuffer {
    header_bytes: usize,
    bytes: Vec<u8>,
    bounds: Vec<PacketBounds>,
    /// True if the next message must start a new packet.
    needs_new_packet: bool,
}

impl PacketBuffer {
    /// Creates a buffer for packets with headers of this length.
    pub fn new(header_bytes: usize) -> Self {
        Self { header_bytes, bytes: Vec::new(), bounds: Vec::new(), needs_new_packet: false }
    }

    /// Appends a message. Returns true if it starts a new packet.
    #[inline]
    pub fn push(&mut self, position: &EventPosition, message: &Message) -> bool {
        let fits = !self.needs_new_packet
            && self.bounds.last().is_some_and(|last| last.length + MESSAGE_BYTES_MAX <= PACKET_BYTES_MAX);
        if !fits {
            self.needs_new_packet = false;
            let offset = self.bytes.len().next_multiple_of(ALIGNMENT);
            self.bytes.resize(offset + self.header_bytes, 0);
            self.bounds.push(PacketBounds { offset, length: self.header_bytes, count: 0 });
        }
        let start = self.bytes.len();
        self.bytes.resize(start + MESSAGE_BYTES_MAX, 0);
        let length = encode(position, message, &mut self.bytes[start..]);
        self.bytes.truncate(start + length);
        let last = self.bounds.last_mut().expect("a packet has been started");
        last.length += length;
        last.count += 1;
        !fits
    }

    /// Returns each packet's bytes and message count, so that the caller can write the header.
    pub fn headers(&mut self) -> impl Iterator<Item = (&mut [u8], u16)> {
        let (mut rest, mut consumed) = (&mut self.bytes[..], 0);
        self.bounds.iter().map(move |bounds| {
            let (_, tail) = std::mem::take(&mut rest).split_at_mut(bounds.offset - consumed);
            let (packet, after) = tail.split_at_mut(bounds.length);
            (rest, consumed) = (after, bounds.offset + bounds.length);
            (packet, bounds.count)
        })
    }

    /// Removes all packets.
    pub fn clear(&mut self) {
        self.bytes.clear();
        self.bounds.clear();
    }

    /// Removes all packets, and sets the length of the next ones' headers.
    pub(crate) fn reset(&mut self, header_bytes: usize) {
        self.clear();
        self.header_bytes = header_bytes;
    }

    /// Returns all packets, back to back.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns the location of each packet.
    pub fn bounds(&self) -> &[PacketBounds] {
        &self.bounds
    }
}

/// Numbers public messages and packs them into packets.
#[derive(Debug)]
pub struct Packetizer {
    feed: u64,
    next_number: u64,
    instruments: u32,
    /// Each packet's feed id, its first message number, and the number of instruments listed before it.
    packet_starts: Vec<(u64, u64, u32)>,
    packets: PacketBuffer,
}

impl Packetizer {
    /// Creates a packetizer for `feed`. The first message number is 1.
    pub fn new(feed: u64) -> Self {
        Self {
            feed,
            next_number: 1,
            instruments: 0,
            packet_starts: Vec::new(),
            packets: PacketBuffer::new(HEADER_BYTES),
        }
    }

    /// Creates a packetizer that continues at `next_number`, with `instruments` listed so far.
    pub fn resumed(feed: u64, next_number: u64, instruments: u32) -> Self {
        Self { next_number, instruments, ..Self::new(feed) }
    }

    /// Begins a new feed at `time_ns`, because a lost history may already have used the next numbers. The feed id
    /// changes, and the numbers skip ahead to the microseconds since 1970. That is beyond any earlier feed that has
    /// averaged under a million messages a second, and below 2^53, which JSON readers keep exact.
    pub fn begin_feed(&mut self, time_ns: i64) {
        self.feed = engine::hash::chain(self.feed, time_ns.cast_unsigned());
        self.next_number = self.next_number.max(u64::try_from(time_ns / 1_000).unwrap_or(0));
        self.end_packet();
    }

    /// Returns the feed id.
    pub fn feed(&self) -> u64 {
        self.feed
    }

    /// Returns the number of the next message.
    pub fn next_number(&self) -> u64 {
        self.next_number
    }

    /// Returns the number of instruments listed so far.
    pub fn instruments(&self) -> u32 {
        self.instruments
    }

    /// Adds the next message.
    #[inline]
    pub fn push(&mut self, position: &EventPosition, message: &Message) {
        if self.packets.push(position, message) {
            self.packet_starts.push((self.feed, self.next_number, self.instruments));
        }
        self.next_number += 1;
        if matches!(message, Message::InstrumentListed { .. }) {
            self.instruments += 1;
        }
    }

    /// Makes the next message start a new packet.
    pub fn end_packet(&mut self) {
        self.packets.needs_new_packet = true;
    }

    /// Writes the headers and returns all packets.
    pub fn close(&mut self) -> &PacketBuffer {
        for ((packet, count), &start) in self.packets.headers().zip(&self.packet_starts) {
            write_header(packet, start, count);
        }
        &self.packets
    }

    /// Discards the packets. Message numbering continues.
    pub fn clear(&mut self) {
        self.packets.clear();
        self.packet_starts.clear();
    }

    /// Writes an empty packet, which announces the next message number.
    pub fn heartbeat(&self, buffer: &mut [u8; HEADER_BYTES]) {
        write_header(buffer, (self.feed, self.next_number, self.instruments), 0);
    }
}

fn write_header(bytes: &mut [u8], (feed, first_number, instruments): (u64, u64, u32), count: u16) {
    let body_length = (bytes.len() - HEADER_BYTES) as u16;
    engine::message!(market_packet_codec::MarketPacketEncoder, bytes, |encoder| encoder
        .feed(feed)
        .first_number(first_number)
        .instruments(instruments)
        .count(count)
        .body_length(body_length));
}

/// A received packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Packet<'a> {
    /// Feed id.
    pub feed: u64,
    /// Number of its first message or, in a heartbeat, of the next one.
    pub first_number: u64,
    /// Number of instruments listed before its first message.
    pub instruments: u32,
    /// Number of messages.
    pub count: u16,
    /// The encoded messages.
    pub body: &'a [u8],
}

impl<'a> Packet<'a> {
    /// Decodes the packet at the front of `bytes`, if there is one.
    pub fn read(bytes: &'a [u8]) -> Option<Self> {
        let (fields, rest) = fields_of(bytes, market_packet_codec::SBE_TEMPLATE_ID, HEADER_BYTES - ENCODED_LENGTH)?;
        let header = market_packet_codec::MarketPacketDecoder::default().wrap(ReadBuf::new(fields), 0, 0, u16::MAX);
        let body = rest.get(..usize::from(header.body_length()))?;
        let (feed, first_number) = (header.feed(), header.first_number());
        Some(Self { feed, first_number, instruments: header.instruments(), count: header.count(), body })
    }

    /// Returns the message number that follows this packet.
    pub fn next_number(&self) -> u64 {
        self.first_number.saturating_add(u64::from(self.count))
    }

    /// Iterates over packets that are stored back to back in `bytes`.
    pub fn split(bytes: &'a [u8]) -> impl Iterator<Item = (PacketBounds, Self)> {
        let mut offset = 0;
        std::iter::from_fn(move || {
            let packet = Self::read(bytes.get(offset..)?)?;
            let length = HEADER_BYTES + packet.body.len();
            let bounds = PacketBounds { offset, length, count: packet.count };
            offset = (offset + length).next_multiple_of(ALIGNMENT);
            Some((bounds, packet))
        })
    }
}

/// Splits an SBE message into its root block and the bytes after it. Returns `None` unless it has this template and a
/// block of at least `block_bytes_min`.
pub fn fields_of(bytes: &[u8], template: u16, block_bytes_min: usize) -> Option<(&[u8], &[u8])> {
    let header = ReadBuf::new(bytes.get(..ENCODED_LENGTH)?);
    let block = usize::from(header.get_u16_at(0));
    if header.get_u16_at(2) != template || header.get_u16_at(4) != SBE_SCHEMA_ID || block < block_bytes_min {
        return None;
    }
    Some((bytes.get(ENCODED_LENGTH..ENCODED_LENGTH + block)?, &bytes[ENCODED_LENGTH + block..]))
}
