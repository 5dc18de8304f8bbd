//! The usage of each table whose capacity the whole venue shares.

use crate::engine::Engine;
use crate::limits::{
    ACCOUNT_NAMES_MAX, ASSETS_MAX, CALENDARS_MAX, CLIENTS_MAX, CUSTOMERS_MAX, INSTRUMENTS_MAX, KEYS_MAX,
    OWNER_RATES_MAX, RESTRICTED_USERS_MAX, RISK_ENTRIES_MAX, SOURCES_MAX,
};
use crate::logic::owner_limit;

/// The number of entries in a table, and its capacity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TableUsage {
    /// The table's name, as in metrics and `docs/reference/engine-limits.md`.
    pub table: &'static str,
    /// Entries in use.
    pub entries: usize,
    /// Entries at which the table takes no more.
    pub capacity: usize,
}

impl TableUsage {
    /// Returns the usage of a table.
    pub fn new(table: &'static str, entries: usize, capacity: usize) -> Self {
        Self { table, entries, capacity }
    }
}

impl Engine {
    /// Returns the usage of the engine's tables, in constant time. The names and their order never change.
    pub fn table_usage(&self) -> impl Iterator<Item = TableUsage> + use<> {
        let Self { funds, credentials, customers, .. } = self;
        let limit = |latest| owner_limit(latest, self.logic_version);
        [
            TableUsage::new("orders", self.books.orders.live() as usize, self.orders_max as usize),
            TableUsage::new("instruments", self.books.count(), INSTRUMENTS_MAX as usize),
            TableUsage::new("calendars", self.calendars.by_name.len(), CALENDARS_MAX),
            TableUsage::new("risk_entries", self.risk.entries.count(), limit(RISK_ENTRIES_MAX)),
            TableUsage::new("own_risk_entries", self.risk.entries.count(), self.own_entries_max()),
            TableUsage::new("restricted_users", self.statuses.restricted_count(), limit(RESTRICTED_USERS_MAX)),
            TableUsage::new("customers", customers.count(), CUSTOMERS_MAX),
            TableUsage::new("customer_keys", customers.key_count(), KEYS_MAX),
            TableUsage::new("clients", credentials.aliases().len().max(credentials.bindings.len()), CLIENTS_MAX),
            TableUsage::new("account_names", self.account_names.count(), ACCOUNT_NAMES_MAX),
            TableUsage::new("assets", funds.assets.len(), ASSETS_MAX),
            TableUsage::new("wallets", funds.wallets_in_use(), funds.capacity.wallets_max),
            TableUsage::new("owner_rates", funds.rates.count(), limit(OWNER_RATES_MAX)),
            TableUsage::new("sources", funds.sources.len(), SOURCES_MAX),
            TableUsage::new("withdrawals", funds.withdrawals.count(), funds.capacity.withdrawals_max),
        ]
        .into_iter()
    }
}
