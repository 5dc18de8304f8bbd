//! The messages that have been read ahead of the event that is being imported.

use super::row::MarketRow;
use std::collections::VecDeque;

/// Messages in the file's order, except that an instrument's messages with one timestamp stay together. A file that
/// merges several channels has other instruments' messages between them, whose times may be later.
#[derive(Default)]
pub struct Lookahead {
    pub rows: VecDeque<MarketRow>,
    /// By instrument id: the time of its last message.
    times_ns: Vec<i64>,
}

impl Lookahead {
    pub fn push(&mut self, row: &MarketRow) {
        let index = row.instrument as usize;
        if index >= self.times_ns.len() {
            self.times_ns.resize(index + 1, 0);
        }
        let continues_event = std::mem::replace(&mut self.times_ns[index], row.time_ns) == row.time_ns;
        let previous = continues_event.then(|| self.rows.iter().rposition(|each| each.instrument == row.instrument));
        let Some(previous) = previous.flatten() else { return self.rows.push_back(*row) };
        let same_time = self.rows.range(previous..).take_while(|each| each.time_ns == row.time_ns).count();
        self.rows.insert(previous + same_time, *row);
    }
}
