//! The snapshot section of risk entries: sessions, then accounts, by ascending id, each with its positions. Open order
//! counts and quantities are derived on load.

use super::statuses::next_name;
use super::{Reader, SnapshotError, Writer};
use crate::engine::Engine;
use crate::logic::{CONFIRMED_LOGONS, GRACE_PERIODS, OWNERSHIP};
use crate::protocol::command::{CancelOn, ConfigureSession, RiskScope, SetLimits};
use crate::protocol::optional::Optional;
use crate::rules::check;
use crate::venue::risk::{Holding, Limits, RateWindow, RiskEntry, Scope};
use crate::venue::users::{OPERATOR, UserName};
use std::collections::BTreeMap;

/// An entry's position in one instrument, split into the part that was traded and the part that `SetPosition` set.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SavedPosition {
    entry: u32,
    instrument: u32,
    traded: i128,
    set: i128,
}

impl Engine {
    pub(super) fn save_risk(&self, out: &mut Writer) {
        let names: BTreeMap<u32, &UserName> = self.users.by_name().map(|(name, user)| (user, name)).collect();
        let mut entries: Vec<_> = self.risk.entries.iter().collect();
        entries.sort_unstable_by_key(|(_, entry)| (entry.scope, entry.id, names[&entry.user]));
        let positions = self.positions();
        let positions_of = |index: u32| {
            &positions[positions.partition_point(|saved| saved.entry < index)
                ..positions.partition_point(|saved| saved.entry <= index)]
        };
        // Each account starts with the operator's entry. Other users' entries differ from it only in their counters.
        for entries in entries.chunk_by(|left, right| (left.1.scope, left.1.id) == (right.1.scope, right.1.id)) {
            let ((index, entry), users) = (entries[0], &entries[1..]);
            save_limits(entry, out);
            if self.stores_grace(entry.scope) {
                out.i64(entry.own_grace_ns.raw());
                out.i64(Optional::from(self.grace_periods.until(entry.id)).raw());
            }
            let is_per_user = entry.scope == Scope::Account && self.logic_version >= OWNERSHIP;
            if !is_per_user {
                let positions = positions_of(index).iter().map(|saved| (saved.instrument, saved.traded + saved.set));
                self.save_counters(entry, positions, out);
                continue;
            }
            self.save_counters(entry, positions_of(index).iter().map(|saved| (saved.instrument, saved.traded)), out);
            save_positions(positions_of(index).iter().map(|saved| (saved.instrument, saved.set)), out);
            let has_counters = |index: u32, entry: &RiskEntry| {
                self.window(entry) != RateWindow::default() || positions_of(index).iter().any(|saved| saved.traded != 0)
            };
            let users: Vec<_> = users.iter().filter(|(index, entry)| has_counters(*index, entry)).collect();
            out.count(users.len());
            for (index, entry) in users {
                out.bytes(names[&entry.user]);
                self.save_counters(
                    entry,
                    positions_of(*index).iter().map(|saved| (saved.instrument, saved.traded)),
                    out,
                );
            }
        }
    }

    /// Returns true if entries of this scope store a grace period.
    fn stores_grace(&self, scope: Scope) -> bool {
        scope == Scope::Session && self.logic_version >= GRACE_PERIODS
    }

    /// Returns all positions, sorted by entry and instrument.
    fn positions(&self) -> Vec<SavedPosition> {
        let mut positions: Vec<_> = self
            .risk
            .positions
            .iter()
            .map(|&(entry, book, ref holding)| SavedPosition {
                entry,
                instrument: self.books.terms(book).id,
                traded: holding.traded,
                set: holding.set,
            })
            .collect();
        positions.sort_unstable();
        positions
    }

    /// Returns the entry's rate window, or the default if it has ended.
    fn window(&self, entry: &RiskEntry) -> RateWindow {
        entry.rate.current(self.time_ns, entry.limits.rate_interval_ns)
    }

    fn save_counters(&self, entry: &RiskEntry, positions: impl Iterator<Item = (u32, i128)>, out: &mut Writer) {
        let rate = self.window(entry);
        out.i64(rate.start_ns);
        out.u32(rate.messages);
        save_positions(positions, out);
    }

    pub(super) fn load_risk(&mut self, reader: &mut Reader) -> Result<(), SnapshotError> {
        let mut previous = None;
        while !reader.is_empty() {
            let scope = Scope::of(RiskScope::from(reader.u8()?)).ok_or_else(|| reader.invalid("invalid risk scope"))?;
            let id = reader.u32()?;
            reader.check(previous.is_none_or(|previous| (scope, id) > previous), "entries out of order")?;
            reader.check(id != 0 || scope == Scope::Session, "risk entry for account 0")?;
            previous = Some((scope, id));
            let index = self
                .risk
                .entries
                .add(scope, id, self.logic_version)
                .ok_or_else(|| reader.invalid("too many risk entries"))?;
            if scope == Scope::Session {
                self.users.count_risk_entry(id);
            }
            self.load_limits(reader, index)?;
            if self.stores_grace(scope) {
                self.load_grace(reader, index)?;
            }
            self.load_counters(reader, index)?;
            if scope == Scope::Account && self.logic_version >= OWNERSHIP {
                self.load_positions(reader, index, |holding| &mut holding.set)?;
                self.load_user_counters(reader, id)?;
            }
        }
        if self.risk.is_active() {
            let books = &self.books;
            books.orders.owned().for_each(|(slot, _)| self.risk.on_added(books.exposure(slot)));
        }
        Ok(())
    }

    fn load_user_counters(&mut self, reader: &mut Reader, account: u32) -> Result<(), SnapshotError> {
        let mut previous = OPERATOR;
        for _ in 0..reader.u32()? {
            let name = next_name(reader, &mut previous)?;
            let user = self.users.find(&name).ok_or_else(|| reader.invalid("unknown user"))?;
            let index = self.risk.entries.of_account(user, account).expect("the operator's entry exists");
            let has_counters = self.load_counters(reader, index)?;
            reader.check(has_counters, "user entry with empty counters")?;
        }
        Ok(())
    }

    fn load_limits(&mut self, reader: &mut Reader, index: u32) -> Result<(), SnapshotError> {
        let entry = &mut self.risk.entries[index];
        let scope = if entry.scope == Scope::Session { RiskScope::Session } else { RiskScope::Account };
        let (order_quantity_max, order_value_max, position_max) =
            (reader.optional()?, reader.optional()?, reader.optional()?);
        let (rate_interval_ns, messages_max) = (reader.i64()?, reader.u32()?);
        let open_orders_max = reader.optional_u32()?;
        let cancel_on = reader.u8()?;
        entry.limits = Limits {
            order_quantity_max,
            order_value_max,
            position_max,
            rate_interval_ns,
            messages_max,
            open_orders_max,
            cancel_on,
        };
        let set = SetLimits {
            scope,
            id: entry.id,
            order_quantity_max,
            order_value_max,
            position_max,
            rate_interval_ns,
            messages_max: (messages_max != 0).then_some(messages_max),
            open_orders_max,
            cancel_on: CancelOn(cancel_on),
        };
        reader.check(check::are_limits_valid(&set), "invalid risk limits")?;
        entry.killed = reader.flag()?;
        entry.own_cancel_on = reader.u8()?;
        let is_scope_valid = scope == RiskScope::Session || entry.own_cancel_on == 0;
        let mut cancel_flags = CancelOn(entry.own_cancel_on);
        if self.logic_version >= CONFIRMED_LOGONS {
            cancel_flags.set_unconfirmed_logon(false).set_keep_good_till(false); // checked with the grace period
        }
        reader.check(is_scope_valid && check::has_only_known_bits(cancel_flags), "invalid cancel-on flags")?;
        Ok(())
    }

    fn load_grace(&mut self, reader: &mut Reader, index: u32) -> Result<(), SnapshotError> {
        let entry = &mut self.risk.entries[index];
        entry.own_grace_ns = reader.optional()?;
        let requested = ConfigureSession { cancel_on: CancelOn(entry.own_cancel_on), grace_ns: entry.own_grace_ns };
        reader.check(check::are_session_options_valid(&requested, self.logic_version), "invalid grace period")?;
        if let Some(until_ns) = reader.optional()?.get() {
            let has_started = |grace_ns: i64| (grace_ns..=self.time_ns.saturating_add(grace_ns)).contains(&until_ns);
            reader.check(entry.own_grace_ns.get().is_some_and(has_started), "invalid end of grace period")?;
            self.grace_periods.begin(entry.id, until_ns);
        }
        Ok(())
    }

    /// Reads an entry's rate window and traded positions. Returns true unless both are empty.
    fn load_counters(&mut self, reader: &mut Reader, index: u32) -> Result<bool, SnapshotError> {
        let rate = RateWindow { start_ns: reader.i64()?, messages: reader.u32()? };
        let entry = &mut self.risk.entries[index];
        entry.rate = rate;
        let is_valid = (0..=self.time_ns).contains(&rate.start_ns)
            && rate.current(self.time_ns, entry.limits.rate_interval_ns) == rate;
        reader.check(is_valid, "invalid rate window")?;
        let traded = self.load_positions(reader, index, |holding| &mut holding.traded)?;
        Ok(rate != RateWindow::default() || traded)
    }

    fn load_positions(
        &mut self,
        reader: &mut Reader,
        index: u32,
        part: impl Fn(&mut Holding) -> &mut i128,
    ) -> Result<bool, SnapshotError> {
        let (count, mut next_min) = (reader.u32()?, 0);
        for _ in 0..count {
            let instrument = reader.u32()?;
            let book = self.books.find(instrument).ok_or_else(|| reader.invalid("undefined instrument"))?;
            reader.check(instrument >= next_min, "positions out of order")?;
            next_min = instrument + 1;
            let position = reader.i128()?;
            // The bound keeps later sums far from overflowing 128 bits.
            reader.check(position != 0 && position.unsigned_abs() < 1 << 120, "invalid position")?;
            *part(self.risk.positions.get_or_insert(index, book)) = position;
        }
        Ok(count > 0)
    }
}

/// Writes an entry's identity and settings.
fn save_limits(entry: &RiskEntry, out: &mut Writer) {
    out.u8(entry.scope as u8);
    out.u32(entry.id);
    let limits = &entry.limits;
    out.i64(limits.order_quantity_max.raw());
    out.i64(limits.order_value_max.raw());
    out.i64(limits.position_max.raw());
    out.i64(limits.rate_interval_ns);
    out.u32(limits.messages_max);
    out.optional_u32(limits.open_orders_max);
    out.u8(limits.cancel_on);
    out.flag(entry.killed);
    out.u8(entry.own_cancel_on);
}

/// Writes the non-zero `(instrument, lots)` positions.
fn save_positions(positions: impl Iterator<Item = (u32, i128)>, out: &mut Writer) {
    let positions: Vec<_> = positions.filter(|(_, lots)| *lots != 0).collect();
    out.count(positions.len());
    for (instrument, lots) in positions {
        out.u32(instrument);
        out.i128(lots);
    }
}
