//! Snapshots of the engine's whole state. `docs/internals/snapshot-format.md` specifies the format.
//!
//! Snapshots are canonical: the same state gives the same bytes, regardless of history and slot assignment. Everything
//! is written in a defined order (by id, price or queue position), and derived data such as sums, indexes, heaps and
//! lists is rebuilt on load. Loading validates every byte. Corrupt input gives an error with an offset, never a panic,
//! and memory use is bounded by the input's length.

mod calendars;
mod customers;
mod error;
mod extensions;
mod fills;
mod format;
mod funds;
mod funds_entries;
mod instruments;
mod orders;
mod reader;
mod risk;
mod settlements;
mod statuses;
mod tasks;
mod users;
mod walk;
mod writer;

pub use customers::{CredentialEntries, CustomerEntry, read_credentials, read_customers};
pub use error::{SnapshotError, SnapshotFault};
pub use format::{FORMAT_VERSION, format_version};
pub use funds_entries::{FundsEntry, WalletBalance, read_balances, read_funds};
pub use reader::{Reader, Sections};
pub use writer::Writer;

use crate::engine::Engine;
use crate::limits::{ASSIGNED_ID_MAX, ORDERS_MAX, TRADES_KEPT};
use crate::logic::{GENERATIONS, LOGIC_VERSION, LOGIC_VERSION_MIN, OWNERSHIP, USER_STATUS};
use crate::venue::funds::Capacity;

/// Magic bytes of an engine snapshot.
pub const MAGIC: [u8; 8] = *b"SRTMENGN";

/// Section names, in file order.
const VENUE: [u8; 4] = *b"VENU";
const USERS: [u8; 4] = *b"USER";
const TENANTS: [u8; 4] = *b"TENA";
const CUSTOMERS: [u8; 4] = *b"CUST";
const CREDENTIALS: [u8; 4] = *b"CRED";
const STATUSES: [u8; 4] = *b"STAT";
const INSTRUMENTS: [u8; 4] = *b"INST";
const QUEUES: [u8; 4] = *b"QUEU";
const STOPS: [u8; 4] = *b"STOP";
const RISK: [u8; 4] = *b"RISK";
const TASKS: [u8; 4] = *b"TASK";
const FILLS: [u8; 4] = *b"FILL";
const CALENDARS: [u8; 4] = *b"CALE";
const FUNDS: [u8; 4] = *b"FUND";
const SETTLEMENTS: [u8; 4] = *b"SETL";

impl Engine {
    /// Serialises the state. [`Engine::load`] restores an engine that behaves identically.
    pub fn snapshot(&self) -> Vec<u8> {
        let mut writer = Writer::new(MAGIC, format_version(self.logic_version));
        writer.section(VENUE, |out| self.save_venue(out));
        if self.customers.count() != 0 {
            writer.section(CUSTOMERS, |out| self.save_customers(self.users.by_name().map(|(_, user)| user), out));
        }
        if !self.credentials.is_empty() {
            writer.section(CREDENTIALS, |out| self.save_credentials(out));
        }
        if self.logic_version >= OWNERSHIP {
            writer.section(USERS, |out| self.save_users(out));
        }
        if self.logic_version >= USER_STATUS {
            writer.section(TENANTS, |out| self.save_tenants(out));
            writer.section(STATUSES, |out| self.save_statuses(out));
        }
        writer.section(INSTRUMENTS, |out| self.save_instruments(out));
        writer.section(QUEUES, |out| self.save_queues(out));
        writer.section(STOPS, |out| self.save_stops(out));
        writer.section(RISK, |out| self.save_risk(out));
        writer.section(TASKS, |out| self.save_tasks(out));
        writer.section(FILLS, |out| self.save_fills(out));
        self.save_extensions(&mut writer);
        if !self.calendars.is_empty() {
            writer.section(CALENDARS, |out| self.save_calendars(out));
        }
        if self.has_funds() {
            writer.section(FUNDS, |out| self.save_funds(None, true, out));
            writer.section(SETTLEMENTS, |out| self.save_settlements(out));
        }
        writer.finish()
    }

    /// Restores an engine from a snapshot.
    pub fn load(bytes: &[u8]) -> Result<Self, SnapshotError> {
        let mut sections = Sections::open(bytes, MAGIC)?;
        let mut engine = sections.read(VENUE, Self::load_venue)?;
        sections.check_format(engine.logic_version)?;
        if engine.logic_version >= crate::logic::CUSTOMERS && sections.is_next(CUSTOMERS) {
            sections.read(CUSTOMERS, |reader| engine.load_customers(reader))?;
        }
        if engine.logic_version >= crate::logic::CUSTOMERS && sections.is_next(CREDENTIALS) {
            sections.read(CREDENTIALS, |reader| engine.load_credentials(reader))?;
        }
        if engine.logic_version >= OWNERSHIP {
            sections.read(USERS, |reader| engine.load_users(reader))?;
        }
        if engine.logic_version >= USER_STATUS {
            sections.read(TENANTS, |reader| engine.load_tenants(reader))?;
            sections.read(STATUSES, |reader| engine.load_statuses(reader))?;
        }
        sections.read(INSTRUMENTS, |reader| engine.load_instruments(reader))?;
        let mut live = sections.read(QUEUES, |reader| engine.load_queues(reader))?;
        sections.read(STOPS, |reader| {
            engine.load_stops(reader, &mut live)?;
            engine.link_live(reader, live)
        })?;
        sections.read(RISK, |reader| engine.load_risk(reader))?;
        sections.read(TASKS, |reader| engine.load_tasks(reader))?;
        sections.read(FILLS, |reader| engine.load_fills(reader))?;
        engine.load_extensions(&mut sections)?;
        if engine.logic_version >= crate::logic::CALENDARS && sections.is_next(CALENDARS) {
            sections.read(CALENDARS, |reader| engine.load_calendars(reader))?;
        }
        if engine.logic_version >= crate::logic::FUNDS && sections.is_next(FUNDS) {
            let holds = sections.read(FUNDS, |reader| engine.load_funds(reader))?;
            sections.read(SETTLEMENTS, |reader| engine.load_settlements(reader, holds))?;
        }
        sections.finish()?;
        Ok(engine)
    }

    fn save_venue(&self, out: &mut Writer) {
        out.u32(self.logic_version);
        out.u32(self.orders_max);
        out.i64(self.time_ns);
        out.u64(self.outcome_hash);
        out.u64(self.last_order_id);
        out.u64(self.trades.last_id);
        for ids in &self.trades.skipped {
            out.u64(*ids.start());
            out.u64(*ids.end());
        }
    }

    fn load_venue(reader: &mut Reader) -> Result<Self, SnapshotError> {
        let logic_version = reader.u32()?;
        reader.check((LOGIC_VERSION_MIN..=LOGIC_VERSION).contains(&logic_version), "unsupported logic version")?;
        let orders_max = reader.u32()?;
        reader.check(orders_max <= ORDERS_MAX, "order capacity above the maximum")?;
        let mut engine = Self::with_orders_max(orders_max);
        engine.logic_version = logic_version;
        engine.funds.capacity = Capacity::of(logic_version);
        engine.time_ns = reader.i64()?;
        reader.check(engine.time_ns >= 0, "negative time")?;
        engine.outcome_hash = reader.u64()?;
        engine.last_order_id = reader.u64()?;
        reader.check(engine.last_order_id <= ASSIGNED_ID_MAX, "order count out of range")?;
        engine.trades.last_id = reader.u64()?;
        reader.check(engine.trades.last_id <= ASSIGNED_ID_MAX, "trade count out of range")?;
        while logic_version >= GENERATIONS && !reader.is_empty() {
            let previous = engine.trades.skipped.last().map_or(0, |ids| *ids.end());
            let (first, last) = (reader.u64()?, reader.u64()?);
            let is_ordered = previous < first && first < last && last <= engine.trades.last_id;
            let is_valid = is_ordered && (last - first + 1).is_multiple_of(TRADES_KEPT as u64);
            reader.check(is_valid, "invalid range of skipped trade ids")?;
            engine.trades.skipped.push(first..=last);
        }
        Ok(engine)
    }
}
