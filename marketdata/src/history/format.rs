//! Serialises a price history, for a publisher's snapshot and for gateways. `docs/internals/snapshot-format.md`
//! specifies the format.

use super::PriceHistory;
use crate::bars::{Bar, Bars};
use crate::limits::BARS_KEPT;
use crate::packet::Packetizer;
use engine::RecentTrade;
use engine::limits::TRADES_KEPT;
use engine::snapshot::{Reader, Sections, SnapshotError, Writer};

const MAGIC: [u8; 8] = *b"SRTMBARS";
const FORMAT_VERSION: u32 = 1;
const HISTORY: [u8; 4] = *b"HIST";

/// A publisher's price history at one point of its feed.
#[derive(Debug)]
pub struct HistorySnapshot {
    /// Feed id.
    pub feed: u64,
    /// Number of the first message that the history does not reflect.
    pub next_number: u64,
    /// The history. Each bar's `number` is `next_number - 1`.
    pub history: PriceHistory,
}

impl HistorySnapshot {
    /// Serialises `history`, with the feed id and next message number of `packets`.
    pub fn save(history: &PriceHistory, packets: &Packetizer) -> Vec<u8> {
        let mut writer = Writer::new(MAGIC, FORMAT_VERSION);
        writer.section(HISTORY, |out| {
            out.u64(packets.feed());
            out.u64(packets.next_number());
            history.save(out);
        });
        writer.finish()
    }

    /// Loads the result of [`HistorySnapshot::save`].
    pub fn load(bytes: &[u8]) -> Result<Self, SnapshotError> {
        let mut sections = Sections::open(bytes, MAGIC)?;
        let snapshot = sections.read(HISTORY, |reader| {
            let (feed, next_number) = (reader.u64()?, reader.u64()?);
            Ok(Self { feed, next_number, history: PriceHistory::load(reader, next_number.saturating_sub(1))? })
        })?;
        sections.finish().map(|()| snapshot)
    }
}

impl PriceHistory {
    pub(crate) fn save(&self, out: &mut Writer) {
        out.count(self.recent.len());
        for (time_ns, trade) in &self.recent {
            out.u64(trade.id);
            [*time_ns, trade.price, trade.quantity].into_iter().for_each(|field| out.i64(field));
            out.u32(trade.instrument);
            out.flag(trade.is_busted);
        }
        out.count(self.bars.len());
        for (instrument, bars) in &self.bars {
            out.u32(*instrument);
            for series in &bars.0 {
                save_bar(&series.settled, out);
                out.count(series.bars.len());
                series.bars.iter().for_each(|bar| save_bar(bar, out));
            }
        }
    }

    /// Loads a history, and sets each bar's message number to `number`.
    pub(crate) fn load(reader: &mut Reader, number: u64) -> Result<Self, SnapshotError> {
        let mut history = Self::default();
        for _ in 0..load_count(reader, TRADES_KEPT)? {
            let (id, time_ns, price, quantity) = (reader.u64()?, reader.i64()?, reader.i64()?, reader.i64()?);
            let (instrument, is_busted) = (reader.u32()?, reader.flag()?);
            history.recent.push_back((time_ns, RecentTrade { id, price, quantity, instrument, is_busted }));
        }
        for _ in 0..reader.u32()? {
            let (instrument, mut bars) = (reader.u32()?, Bars::default());
            for series in &mut bars.0 {
                series.settled = load_bar(reader, number)?;
                for _ in 0..load_count(reader, BARS_KEPT)? {
                    series.bars.push_back(load_bar(reader, number)?);
                }
            }
            history.bars.insert(instrument, bars);
        }
        Ok(history)
    }
}

fn save_bar(bar: &Bar, out: &mut Writer) {
    [bar.time_s, bar.open, bar.high, bar.low, bar.close, bar.volume].into_iter().for_each(|field| out.i64(field));
}

fn load_bar(reader: &mut Reader, number: u64) -> Result<Bar, SnapshotError> {
    let (time_s, open, high, low) = (reader.i64()?, reader.i64()?, reader.i64()?, reader.i64()?);
    Ok(Bar { time_s, number, open, high, low, close: reader.i64()?, volume: reader.i64()? })
}

fn load_count(reader: &mut Reader, count_max: usize) -> Result<u32, SnapshotError> {
    let count = reader.u32()?;
    reader.check(count as usize <= count_max, "too many entries").map(|()| count)
}
