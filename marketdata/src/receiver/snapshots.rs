//! Loads an instrument's book from snapshot pieces and catches it up with the stream.

use super::Receiver;
use crate::book::BookError;
use crate::decode::{decode_all, messages_of};
use crate::message::{END_OF_EVENT, EventPosition};
use crate::snapshot::SnapshotPiece;
use crate::update::Update;

impl Receiver {
    pub(super) fn on_piece(&mut self, source: u32, piece: &SnapshotPiece) {
        if self.valid.contains_key(&piece.instrument) || self.next_number == 0 {
            return; // not needed
        }
        if !decode_all(piece.count, piece.body, &mut self.decoded) || piece.piece >= piece.pieces {
            self.counts.malformed += 1;
            return;
        }
        if piece.piece == 0 {
            self.begin_loading(source, piece);
        }
        if !self.loads.accepts(source, piece) {
            return;
        }
        if self.load(piece).is_err() {
            self.counts.wrong += 1;
            self.loads.end(piece.instrument);
        } else if piece.piece + 1 == piece.pieces {
            self.finish_loading(piece);
        }
    }

    fn begin_loading(&mut self, source: u32, piece: &SnapshotPiece) {
        let can_catch_up = piece.next_number >= self.next_number || self.history.covers(piece.next_number);
        if can_catch_up && self.loads.begin(source, piece) {
            self.book.clear(piece.instrument);
        }
    }

    fn load(&mut self, piece: &SnapshotPiece) -> Result<(), BookError> {
        for (position, message) in messages_of(piece.body) {
            if position.instrument != piece.instrument {
                return Err(BookError::Instrument);
            }
            self.book.apply(&position, &message)?;
            self.loads.set_position(piece.instrument, position);
        }
        piece.predecessor.map_or(Ok(()), |predecessor| self.book.link(piece.instrument, predecessor))
    }

    /// Completes a snapshot and replays the messages received since it was taken.
    fn finish_loading(&mut self, piece: &SnapshotPiece) {
        let position = self.loads.end(piece.instrument).expect("the snapshot is in progress").position;
        self.book.flush_levels(|_, _, _| {});
        let SnapshotPiece { instrument, next_number, .. } = *piece;
        if next_number < self.next_number && !self.history.covers(next_number) {
            return; // the history has overflowed meanwhile
        }
        self.counts.snapshots += 1;
        self.continuity.advance(next_number, position.time_ns);
        self.mark_valid(instrument, next_number);
        if next_number == self.next_number && position.seq > self.position.seq {
            // The snapshot is newer than any message applied, and snapshots are taken between commands.
            self.position = EventPosition { flags: END_OF_EVENT, ..position };
        }
        self.updates.push(Update::of_snapshot(next_number, &position));
        let history = std::mem::take(&mut self.history);
        let (stream_position, until) = (self.position, self.next_number);
        for (number, position, message) in history.messages_from(next_number) {
            if position.instrument == instrument && (next_number..until).contains(&number) {
                self.apply(number, &position, &message);
            }
        }
        self.position = stream_position;
        self.history = history;
    }
}
