//! The receiver, which builds books and updates from packets that may be lost, reordered or duplicated.
//!
//! Message numbers reveal gaps ([`Receiver::gap`]), and packets beyond a gap are buffered. The caller either requests a
//! retransmission or skips the gap ([`Receiver::skip_gap`]). Skipping invalidates all books until each instrument
//! receives a snapshot. Packets are kept meanwhile, so that a snapshot older than the stream can be caught up.
//!
//! Redundant publishers give each message the same number, so the first copy to arrive is applied
//! ([`Receiver::enable_arbitration`]).

mod continuity;
mod snapshots;

use crate::book::Book;
use crate::book::lookahead::Hint;
use crate::buffers::{PacketHistory, ReorderBuffer};
use crate::decode::{decode_all, messages_of};
use crate::loading::SnapshotLoads;
use crate::message::{END_OF_EVENT, EventPosition, Message};
use crate::packet::Packet;
use crate::snapshot::SnapshotPiece;
use crate::update::Update;
use continuity::Continuity;
use std::collections::BTreeMap;

/// A range of missing messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Gap {
    /// Number of the first missing message.
    pub from_number: u64,
    /// Number of messages known to be missing.
    pub count: u64,
}

/// A receiver's counters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(C)]
pub struct Counts {
    /// Public messages applied to a book that is current.
    pub applied: u64,
    /// Gaps detected.
    pub gaps: u64,
    /// Gaps skipped.
    pub skipped: u64,
    /// Snapshots loaded.
    pub snapshots: u64,
    /// Malformed packets.
    pub malformed: u64,
    /// Packets of another feed, or of another history of this one.
    pub foreign: u64,
    /// Messages that were inconsistent with the book, and invalidated it.
    pub wrong: u64,
    /// Packets that another, redundant publisher had already delivered.
    pub late: u64,
}

/// Builds exact books from packets that may be lost, reordered or duplicated.
#[derive(Debug, Default)]
pub struct Receiver {
    feed: Option<u64>,
    book: Book,
    /// Number of the next message to apply; 0 before the first packet.
    next_number: u64,
    /// Number of the first message after joining, or after the last skipped gap.
    joined_number: u64,
    /// The highest known message number plus one.
    end_number: u64,
    /// Number of instruments listed before `next_number`.
    listed: u32,
    /// Number of instruments listed before `end_number`.
    listed_by_end: u32,
    /// Maps each instrument with a valid book to the number of the first message to apply to that book.
    valid: BTreeMap<u32, u64>,
    /// The highest number in `valid`. It exceeds `next_number` while a snapshot is ahead of the stream.
    valid_from: u64,
    reorder_buffer: ReorderBuffer,
    history: PacketHistory,
    loads: SnapshotLoads,
    continuity: Continuity,
    position: EventPosition,
    updates: Vec<Update>,
    counts: Counts,
    /// Scratch buffer for the messages of one packet.
    decoded: Vec<(EventPosition, Message)>,
    /// If true, buffered packets wait for [`Receiver::step`] after a gap is filled.
    is_stepping: bool,
    /// The number of buffered packets that may still be applied; `None` for all.
    drain_budget: Option<usize>,
    /// True if the packets come from several publishers, any of which may lag.
    is_arbitrating: bool,
}

impl Receiver {
    /// Returns the books. Those that are not current show their last state.
    pub fn book(&self) -> &Book {
        &self.book
    }

    /// Returns the id of the feed being followed; `None` before the first packet.
    pub fn feed(&self) -> Option<u64> {
        self.feed
    }

    /// Returns the number of the next message to apply; 0 before the first packet.
    pub fn next_number(&self) -> u64 {
        self.next_number
    }

    /// Returns the position of the last message applied.
    pub fn position(&self) -> EventPosition {
        self.position
    }

    /// Returns the counters.
    pub fn counts(&self) -> Counts {
        self.counts
    }

    /// Returns the number of instruments known to be listed.
    pub fn listed(&self) -> u32 {
        self.listed
    }

    /// Returns true if an instrument's book matches the venue's just before message [`Receiver::next_number`].
    pub fn is_current(&self, instrument: u32) -> bool {
        !self.continuity.is_broken && self.valid.get(&instrument).is_some_and(|&from| from <= self.next_number)
    }

    /// Returns true if every book matches the venue's just before message [`Receiver::next_number`]. A gap may follow.
    pub fn is_exact(&self) -> bool {
        let has_every_book = self.valid.len() == self.listed as usize && self.valid_from <= self.next_number;
        self.next_number > 0 && has_every_book && !self.continuity.is_broken
    }

    /// Returns true if every book is current and no known message remains to be applied.
    pub fn is_all_current(&self) -> bool {
        self.is_exact() && !self.is_behind()
    }

    fn is_behind(&self) -> bool {
        !self.reorder_buffer.is_empty() || self.gap().is_some()
    }

    /// Returns the gap that blocks the next message.
    pub fn gap(&self) -> Option<Gap> {
        self.gaps().next()
    }

    /// Returns all known gaps.
    pub fn gaps(&self) -> impl Iterator<Item = Gap> + '_ {
        let starts = std::iter::once(self.first_missing()).chain(self.reorder_buffer.next_numbers());
        let ends = self.reorder_buffer.first_numbers().chain(std::iter::once(self.end_number));
        let ranges = starts.zip(ends).filter(|(from, until)| *from > 0 && until > from);
        ranges.map(|(from, until)| Gap { from_number: from, count: until - from })
    }

    /// Requires a new publisher, whose journal may have been replaced, to prove that it continues the same history.
    /// Call this before that publisher's first packet. The last message applied then counts as missing, so nothing
    /// more is applied until it is repeated or the gap is skipped.
    pub fn require_proof(&mut self) {
        // Packets that a drain budget has left are the old publisher's, and would hide the gap that asks for the proof.
        while !self.is_stepping && self.step() {}
        self.continuity.require_proof(self.next_number);
    }

    #[inline]
    fn first_missing(&self) -> u64 {
        self.next_number - u64::from(self.continuity.needs_proof)
    }

    /// Skips past the last gap. Every instrument then needs a snapshot.
    pub fn skip_gap(&mut self) {
        if self.gap().is_some() {
            self.counts.skipped += 1;
            self.continuity.needs_proof = false;
            self.next_number = self.reorder_buffer.keep_last_run(self.end_number);
            if self.next_number == self.end_number {
                self.listed = self.listed.max(self.listed_by_end); // otherwise the next packet has the count
            }
            self.valid.clear();
            (self.valid_from, self.joined_number) = (0, self.next_number);
            self.history.begin(self.next_number);
            self.drain_buffered();
        }
    }

    /// Leaves buffered packets to [`Receiver::step`] once a gap is filled, for callers that inspect the books after
    /// each packet.
    pub fn enable_stepping(&mut self) {
        self.is_stepping = true;
    }

    /// Limits the buffered packets that are applied from now on, until the next call. Applying a full buffer takes so
    /// long that a caller must read its streams in between.
    pub fn set_drain_budget(&mut self, packets: Option<usize>) {
        self.drain_budget = packets;
    }

    /// Applies the buffered packets that an earlier budget has left. Returns true if this one is used up too.
    pub fn drain(&mut self) -> bool {
        if !self.is_stepping {
            self.drain_buffered();
        }
        self.drain_budget == Some(0)
    }

    /// Expects packets from several publishers. Late packets are then dropped without a continuity check. The first
    /// feed seen is kept, because publishers of different feeds would otherwise displace each other for ever.
    pub fn enable_arbitration(&mut self) {
        self.is_arbitrating = true;
    }

    /// Applies the next buffered packet. Returns false if there is none, or if a gap precedes it.
    pub fn step(&mut self) -> bool {
        if self.continuity.needs_proof || self.continuity.is_broken {
            return false;
        }
        let buffered = self.reorder_buffer.take(self.next_number);
        if let Some(buffered) = &buffered {
            let messages: Vec<_> = messages_of(buffered.packet().body).collect();
            self.apply_packet(&buffered.packet(), &messages);
        }
        buffered.is_some()
    }

    /// Returns the updates that were applied and not yet dropped.
    pub fn updates(&self) -> &[Update] {
        &self.updates
    }

    /// Drops the first `count` updates.
    pub fn drop_updates(&mut self, count: usize) {
        self.updates.drain(..count);
    }

    /// Processes a packet or a snapshot piece. `source` distinguishes snapshot streams.
    pub fn receive(&mut self, source: u32, bytes: &[u8]) {
        if let Some(packet) = Packet::read(bytes) {
            if self.accepts_feed(packet.feed) {
                self.on_packet(&packet);
            }
        } else if let Some(piece) = SnapshotPiece::read(bytes) {
            if self.accepts_feed(piece.feed) {
                self.on_piece(source, &piece);
            }
        } else {
            self.counts.malformed += 1;
        }
    }

    /// Returns true for the feed being followed, which is the first one seen. Another feed replaces it as long as
    /// nothing has been applied, because the first packets may have come from a venue that has since stopped.
    fn accepts_feed(&mut self, feed: u64) -> bool {
        let may_change = !self.is_arbitrating && self.counts.applied == 0 && self.counts.snapshots == 0;
        if self.feed != Some(feed) && (may_change || self.feed.is_none()) {
            let Self { counts, is_stepping, drain_budget, is_arbitrating, .. } = *self;
            *self = Self { feed: Some(feed), counts, is_stepping, drain_budget, is_arbitrating, ..Self::default() };
        }
        let is_own_feed = self.feed == Some(feed) && !self.continuity.is_broken;
        self.counts.foreign += u64::from(!is_own_feed);
        is_own_feed
    }

    fn is_late(&self, packet: &Packet) -> bool {
        packet.first_number < self.next_number && (packet.count == 0 || packet.next_number() <= self.first_missing())
    }

    fn on_packet(&mut self, packet: &Packet) {
        if self.is_arbitrating && self.is_late(packet) {
            self.counts.late += 1;
            return;
        }
        let mut messages = std::mem::take(&mut self.decoded);
        if packet.first_number > 0 && decode_all(packet.count, packet.body, &mut messages) {
            self.on_decoded(packet, &messages);
        } else {
            self.counts.malformed += 1;
        }
        self.decoded = messages;
    }

    fn on_decoded(&mut self, packet: &Packet, messages: &[(EventPosition, Message)]) {
        if self.next_number == 0 {
            (self.next_number, self.joined_number) = (packet.first_number, packet.first_number);
            self.history.begin(self.next_number);
        }
        let was_behind = self.is_behind();
        self.continuity.check(packet, messages, self.next_number);
        if self.continuity.is_broken {
            self.counts.foreign += 1;
            return;
        }
        self.update_end(packet, messages);
        if packet.first_number > self.first_missing() {
            self.reorder_buffer.push(packet);
        } else {
            self.apply_packet(packet, messages);
            self.drain();
        }
        self.counts.gaps += u64::from(!was_behind && self.gap().is_some());
    }

    fn update_end(&mut self, packet: &Packet, messages: &[(EventPosition, Message)]) {
        if packet.next_number() >= self.end_number {
            let listings = messages.iter().filter(|(_, message)| is_listing(message));
            self.end_number = packet.next_number();
            self.listed_by_end = packet.instruments.saturating_add(listings.count() as u32);
        }
    }

    fn drain_buffered(&mut self) {
        while self.drain_budget != Some(0) && self.step() {
            self.drain_budget = self.drain_budget.map(|packets| packets - 1);
        }
    }

    /// Applies the new messages of a packet that starts at or before the next number.
    fn apply_packet(&mut self, packet: &Packet, messages: &[(EventPosition, Message)]) {
        if packet.next_number() < self.next_number {
            return;
        }
        self.listed = self.listed.max(packet.instruments);
        if packet.next_number() == self.next_number {
            return;
        }
        let was_valid = self.is_all_valid();
        let from = self.next_number;
        self.book.prefetch(messages.iter().filter_map(Hint::of_message));
        for (number, (position, message)) in (packet.first_number..).zip(messages) {
            if number >= from {
                self.next_number = number + 1;
                self.listed += u32::from(is_listing(message));
                self.apply(number, position, message);
            }
        }
        if let Some((position, _)) = messages.last() {
            self.continuity.advance(self.next_number, position.time_ns);
        }
        if was_valid && self.is_all_valid() {
            self.history.begin(self.next_number);
        } else {
            self.history.push(packet);
        }
    }

    fn is_all_valid(&self) -> bool {
        self.valid.len() == self.listed as usize && self.loads.is_empty()
    }

    #[inline]
    fn apply(&mut self, number: u64, position: &EventPosition, message: &Message) {
        let previous = std::mem::replace(&mut self.position, *position);
        // A receiver that joins in the middle of an amendment has missed the predecessor, and so needs a snapshot.
        let is_partial = || number == self.joined_number && position.index > 0;
        if is_listing(message) && !self.valid.contains_key(&position.instrument) && !is_partial() {
            self.book.clear(position.instrument);
            self.mark_valid(position.instrument, number);
        }
        if self.valid.get(&position.instrument).is_some_and(|&from| from <= number) {
            let mut result = self.book.apply(position, message);
            if is_listing(message) && result.is_ok() {
                result = self.book.link_amended(&previous, position);
            }
            match result {
                Ok(()) => {
                    self.counts.applied += 1;
                    self.updates.push(Update::of(number, position, message));
                }
                Err(_) => self.invalidate(position.instrument),
            }
        }
        if position.flags & END_OF_EVENT != 0 {
            self.book.flush_levels(|_, _, _| {});
        }
    }

    fn mark_valid(&mut self, instrument: u32, from: u64) {
        self.loads.end(instrument);
        self.valid.insert(instrument, from);
        self.valid_from = self.valid_from.max(from);
    }

    /// Invalidates a book. It has been applying messages, so it is not ahead of the stream and `valid_from` can stay.
    fn invalidate(&mut self, instrument: u32) {
        self.counts.wrong += 1;
        self.valid.remove(&instrument);
    }
}

/// Returns true for `InstrumentListed`. Each instrument is listed once, and each packet header counts the listings
/// before it.
#[inline]
fn is_listing(message: &Message) -> bool {
    matches!(message, Message::InstrumentListed { .. })
}
