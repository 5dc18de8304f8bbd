//! Samples one instrument's book at chosen times during a replay, through its amendments.

use engine::command::Side;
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
    taken: usize,
    /// The samples so far, each side with its best level first.
    pub rows: Vec<DepthRow>,
}

impl DepthSampler {
    /// Samples the best `depth` levels of each side at these times, which are in ascending order.
    pub fn new(instrument: u32, depth: usize, times_ns: Vec<i64>) -> Self {
        Self { instrument, depth, times_ns, taken: 0, rows: Vec::new() }
    }

    /// Takes the samples that are due before `engine` executes a command with this timestamp.
    #[inline]
    pub fn before_command(&mut self, time_ns: i64, engine: &Engine) {
        while self.times_ns.get(self.taken).is_some_and(|&due_ns| due_ns < time_ns) {
            while let Some(ListingStatus::Amended { successor }) = engine.listing_status(self.instrument) {
                self.instrument = successor;
            }
            let (sample, instrument) = (self.taken as u32, self.instrument.into());
            for side in [Side::Buy, Side::Sell] {
                let row = |(price, quantity, _)| DepthRow { sample, side: side as u32, price, quantity, instrument };
                self.rows.extend(engine.levels(self.instrument, side, self.depth).map(row));
            }
            self.taken += 1;
        }
    }
}
