//! Samples one instrument's book at chosen times during a replay, through its amendments.

use crate::proven_depth::ProvenDepth;
use engine::command::Side;
use engine::event::Event;
use engine::{Engine, ListingStatus};

/// A price level at one sample time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct DepthRow {
    /// Index of the sample time.
    pub sample: u32,
    /// 1 for a bid, 2 for an ask.
    pub side: u32,
    /// Price in ticks.
    pub price: i64,
    /// Displayed lots.
    pub quantity: i64,
    /// The id that the instrument had, whose tick size and lot size apply.
    pub instrument: u64,
}

/// Takes each sample when all commands up to its time have been executed.
pub struct DepthSampler {
    instrument: u32,
    depth: usize,
    times_ns: Vec<i64>,
    last_seq: u64,
    taken: usize,
    evidence: Option<ProvenDepth>,
    rows: Vec<DepthRow>,
}

impl DepthSampler {
    /// Samples the best `depth` levels of each side at these times, which are in ascending order, but not after the
    /// command `last_seq`. If `needs_proof`, a level has only the orders that [`ProvenDepth`] finds.
    pub fn new(instrument: u32, depth: usize, times_ns: Vec<i64>, last_seq: u64, needs_proof: bool) -> Self {
        let evidence = needs_proof.then(ProvenDepth::default);
        Self { instrument, depth, times_ns, last_seq, taken: 0, evidence, rows: Vec::new() }
    }

    /// Takes the samples that are due before `engine` executes a command with this seq and timestamp.
    #[inline]
    pub fn before_command(&mut self, seq: u64, time_ns: i64, engine: &Engine) {
        while self.times_ns.get(self.taken).is_some_and(|&due_ns| due_ns < time_ns || seq > self.last_seq) {
            while let Some(ListingStatus::Amended { successor }) = engine.listing_status(self.instrument) {
                self.instrument = successor;
            }
            let (sample, instrument) = (self.taken as u32, self.instrument);
            for side in [Side::Buy, Side::Sell] {
                for (price, mut quantity, _) in engine.levels(instrument, side, self.depth) {
                    if let Some(evidence) = &mut self.evidence {
                        quantity = evidence.sample(engine, instrument, (side, price), self.rows.len());
                    }
                    self.rows.push(DepthRow {
                        sample,
                        side: side as u32,
                        price,
                        quantity,
                        instrument: instrument.into(),
                    });
                }
            }
            self.taken += 1;
        }
    }

    /// Takes note of the events of a command with this timestamp.
    #[inline]
    pub fn after_command(&mut self, time_ns: i64, events: &[Event]) {
        if let Some(evidence) = &mut self.evidence {
            evidence.observe(time_ns, events, self.instrument, &mut self.rows);
        }
    }

    /// Returns true if no later command can change the samples.
    pub fn is_done(&self) -> bool {
        self.taken == self.times_ns.len() && !self.evidence.as_ref().is_some_and(ProvenDepth::is_pending)
    }

    /// Takes the remaining samples, and returns all, each side with its best level first.
    pub fn finish(&mut self, engine: &Engine) -> Vec<DepthRow> {
        self.before_command(u64::MAX, i64::MAX, engine);
        self.after_command(i64::MAX, &[]);
        self.rows.drain(..).filter(|row| row.quantity > 0).collect()
    }
}
