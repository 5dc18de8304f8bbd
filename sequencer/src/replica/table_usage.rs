//! The usage of the replica's tables, for metrics.

use crate::limits::SESSION_QUOTA;
use crate::replica::Replica;
use engine::TableUsage;

impl Replica {
    /// Returns the usage of each table whose capacity the whole venue shares. The names and their order never change.
    pub fn table_usage(&self) -> impl Iterator<Item = TableUsage> {
        let sessions = [
            TableUsage::new("sessions", self.sessions.count() as usize, SESSION_QUOTA.max as usize),
            TableUsage::new("session_ids", self.sessions.next_id() as usize - 1, u32::MAX as usize - 1),
        ];
        self.engine.table_usage().chain(sessions).chain(self.keys.table_usage())
    }
}
