//! Gathers frames into large blocks as a replica executes them, and keeps the ledger that a snapshot needs.

use engine::event::Event;
use engine::index::Secret;
use engine::rows::EventRow;
use fix::client::SessionState;
use recorder::frame_rows::{append_rows, eventless_command};
use recorder::ledger::{Ledger, Record};
use sequencer::log::block::Block;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::snapshot::ClusterId;
use sequencer::replica::{LogPosition, Replica};

/// The initial value of the log epoch, the session epochs and the Raft term, as on a new node.
pub const FIRST: u32 = 1;
/// Upper bound on the size of a frame without a payload. The longest is `OpenSession`.
pub const FRAME_BYTES_MAX: usize = 512;

/// The blocks of a new log. The `replica` that its methods take has executed exactly the frames appended so far.
pub struct LogWriter {
    ledger: Ledger<SessionState>,
    /// The events of the open block.
    rows: Vec<EventRow>,
    /// The commands of the open block that produced no event for their sender.
    eventless: Vec<(u64, u32, u64)>,
    block: Block,
    position: LogPosition,
    /// Sealed blocks that the caller has not taken yet.
    pub blocks: Vec<Vec<u8>>,
}

impl LogWriter {
    /// Creates an empty log.
    pub fn new(secret: Secret) -> Self {
        let mut block = Block::default();
        block.clear();
        let (rows, eventless, position, blocks) = Default::default();
        Self { ledger: Ledger::new(secret), rows, eventless, block, position, blocks }
    }

    /// Returns the last sealed block.
    pub fn position(&self) -> LogPosition {
        self.position
    }

    /// Seals the open block unless `bytes` more fit into it.
    #[inline]
    pub fn reserve(&mut self, bytes: usize, replica: &Replica) {
        if self.block.remaining() < bytes {
            self.seal(replica);
        }
    }

    /// Adds the frame that `write` appends to the open block. `execute` returns its events.
    #[inline]
    pub fn append<'a>(&mut self, write: impl FnOnce(&mut Block), execute: impl FnOnce(&SequencedFrame) -> &'a [Event]) {
        let start = self.block.bytes().len();
        write(&mut self.block);
        let frame = SequencedFrame::read(&self.block.bytes()[start..]).expect("the frame was just written");
        let events = execute(&frame);
        append_rows(&frame, events, &mut self.rows);
        self.eventless.extend(eventless_command(&frame, events));
    }

    /// Seals the open block, unless it is empty.
    pub fn seal(&mut self, replica: &Replica) {
        if !self.block.is_empty() {
            let index = self.position.index + 1;
            self.position = LogPosition { index, hash: self.block.seal(index, FIRST.into(), &self.position.hash) };
            let record = Record { rows: &self.rows, eventless: &self.eventless, commands: &[], epoch: FIRST };
            self.ledger.apply(record, Some(replica));
            self.rows.clear();
            self.eventless.clear();
            self.blocks.push(self.block.bytes().to_vec());
            self.block.clear();
        }
    }

    /// Seals the open block, and returns a snapshot of the state after it.
    pub fn snapshot(&mut self, replica: &Replica, cluster_id: &ClusterId) -> Vec<u8> {
        self.seal(replica);
        self.ledger.prune(replica);
        replica.save_at(self.position, cluster_id, &replica.engine().snapshot(), Some(&self.ledger.encode(true)))
    }
}
