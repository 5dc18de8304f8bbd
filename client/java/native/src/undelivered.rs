//! The results whose events have left the session's queue, but have not reached the program. They must not count
//! towards its last event, or a program that stores that and crashes would never get them.

use seriatim_client::LastEvent;
use std::collections::BTreeMap;

/// For each such call, the event before its first.
#[derive(Default)]
pub struct Undelivered {
    /// The epoch of that event, by its number and the call's id.
    epochs: BTreeMap<(u64, u64), u32>,
    /// Its number, by the call's id.
    numbers: BTreeMap<u64, u64>,
}

impl Undelivered {
    pub fn insert(&mut self, id: u64, before: Option<LastEvent>) {
        if let Some(LastEvent { number, epoch }) = before {
            self.epochs.insert((number, id), epoch);
            self.numbers.insert(id, number);
        }
    }

    pub fn remove(&mut self, id: u64) {
        self.numbers.remove(&id).map(|number| self.epochs.remove(&(number, id)));
    }

    /// Lowers the session's last event to that before the oldest of them.
    pub fn limit(&self, taken: LastEvent) -> LastEvent {
        let oldest = self.epochs.first_key_value().map(|(&(number, _), &epoch)| LastEvent { number, epoch });
        oldest.filter(|oldest| oldest.number < taken.number).unwrap_or(taken)
    }
}
