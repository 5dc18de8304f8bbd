//! Snapshots that are being loaded piece by piece, at most one per instrument.

use crate::message::EventPosition;
use crate::snapshot::SnapshotPiece;
use std::collections::BTreeMap;

/// Progress of one snapshot.
#[derive(Debug)]
pub struct SnapshotLoad {
    source: u32,
    /// Number of the first feed message that the snapshot does not reflect.
    next_number: u64,
    pieces: u32,
    next_piece: u32,
    /// True if another stream has started a snapshot of the same instrument since the last piece.
    is_contested: bool,
    /// The position of the message that was applied last.
    pub position: EventPosition,
}

impl SnapshotLoad {
    fn new(source: u32, piece: &SnapshotPiece) -> Self {
        let SnapshotPiece { next_number, pieces, .. } = *piece;
        Self { source, next_number, pieces, next_piece: 0, is_contested: false, position: EventPosition::default() }
    }

    /// Advances and returns true if `piece` is the next one of this snapshot.
    fn accepts(&mut self, source: u32, piece: &SnapshotPiece) -> bool {
        let is_next = self.source == source
            && self.next_number == piece.next_number
            && self.pieces == piece.pieces
            && self.next_piece == piece.piece;
        if is_next {
            self.next_piece += 1;
            self.is_contested = false;
        }
        is_next
    }
}

/// Snapshots in progress, by instrument.
#[derive(Debug, Default)]
pub struct SnapshotLoads(BTreeMap<u32, SnapshotLoad>);

impl SnapshotLoads {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Starts a snapshot and returns true, unless another stream's snapshot of the instrument is making progress. A
    /// snapshot that has not advanced since a competing start may have lost a piece, and is replaced.
    pub fn begin(&mut self, source: u32, piece: &SnapshotPiece) -> bool {
        let current = self.0.get_mut(&piece.instrument);
        let may_begin = current
            .is_none_or(|current| current.source == source || std::mem::replace(&mut current.is_contested, true));
        if may_begin {
            self.0.insert(piece.instrument, SnapshotLoad::new(source, piece));
        }
        may_begin
    }

    /// Advances and returns true if `piece` is the next one of a snapshot in progress.
    pub fn accepts(&mut self, source: u32, piece: &SnapshotPiece) -> bool {
        self.0.get_mut(&piece.instrument).is_some_and(|loading| loading.accepts(source, piece))
    }

    /// Records the position of the message that was applied last.
    pub fn set_position(&mut self, instrument: u32, position: EventPosition) {
        self.0.get_mut(&instrument).expect("the snapshot is in progress").position = position;
    }

    /// Removes and returns an instrument's snapshot, complete or not.
    pub fn end(&mut self, instrument: u32) -> Option<SnapshotLoad> {
        self.0.remove(&instrument)
    }
}
