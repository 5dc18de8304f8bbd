//! A read-only view of the settings: instruments, risk entries, users and calendars. Like a snapshot, it is sorted and
//! does not depend on the history that led to the state.

use crate::engine::Engine;
use crate::protocol::command::{
    CalendarName, CalendarPhase, CancelOn, Instrument, OrderMinimums, RiskScope, SchedulePhase, SetInstrumentRules,
    SetLimits, Side, TradingPhase, ZoneName,
};
use crate::protocol::extensions::AccountName;
use crate::venue::credentials::BindingStatus;
use crate::venue::instrument_rules::NO_RULES;
use crate::venue::life_cycles::ListingStatus;
use crate::venue::risk::{RiskEntry, Scope};
use crate::venue::statuses::UserStatus;
use crate::venue::users::UserName;
use messages::assigned_kind::AssignedKind;
use std::collections::{BTreeMap, BTreeSet};

/// All settings of an engine.
#[derive(Debug)]
pub struct Settings {
    /// The engine's time.
    pub time_ns: i64,
    /// The logic version.
    pub logic_version: u32,
    /// Maximum number of live orders.
    pub orders_max: u32,
    /// The instruments by ascending id, including the retired ones.
    pub instruments: Vec<InstrumentSettings>,
    /// Sessions by ascending id, then accounts by id and user.
    pub owners: Vec<OwnerSettings>,
    /// The user, kind, first and last number of each assigned range, sorted.
    pub assigned: Vec<(UserName, AssignedKind, u32, u32)>,
    /// All tenants, and the users that have a status, by name.
    pub users: Vec<UserSettings>,
    /// The name, time zone and phases of each calendar, by name.
    pub calendars: Vec<(CalendarName, ZoneName, Vec<CalendarPhase>)>,
}

/// The settings of one instrument id.
#[derive(Debug)]
pub struct InstrumentSettings {
    /// The definition.
    pub terms: Instrument,
    /// Listed, amended or delisted.
    pub status: ListingStatus,
    /// The effective phase.
    pub phase: TradingPhase,
    /// During a halt, the phase that it overrides.
    pub under_halt: Option<TradingPhase>,
    /// The price of the latest trade, in ticks.
    pub last_price: Option<i64>,
    /// The price bands and maximum order sizes.
    pub rules: SetInstrumentRules,
    /// The minimum order sizes.
    pub minimums: OrderMinimums,
    /// The pending phase changes, in the order in which they were scheduled.
    pub schedule: Vec<SchedulePhase>,
    /// The trading calendar.
    pub calendar: Option<CalendarName>,
}

/// The risk entry of a session, or of one user's account.
#[derive(Debug)]
pub struct OwnerSettings {
    /// The scope, id and limits.
    pub limits: SetLimits,
    /// The account's user; the operator for a session.
    pub user: UserName,
    /// True if the kill switch is engaged.
    pub killed: bool,
    /// The cancel conditions that the session has requested.
    pub own_cancel_on: CancelOn,
    /// The grace period that the session has requested.
    pub own_grace_ns: Option<i64>,
    /// The end of its running grace period.
    pub grace_until_ns: Option<i64>,
    /// Number of live orders.
    pub open_orders: u32,
    /// Number of messages in the open rate window.
    pub messages: u32,
    /// The start of that window.
    pub window_start_ns: Option<i64>,
    /// The instrument, position, open buy lots and open sell lots of each holding that is not empty, by instrument.
    pub holdings: Vec<(u32, i128, i64, i64)>,
}

/// The status of a user or a tenant.
#[derive(Debug)]
pub struct UserSettings {
    /// The name.
    pub name: UserName,
    /// The status. A locked credential counts as disabled.
    pub status: UserStatus,
    /// A tenant's user.
    pub tenant_of: Option<UserName>,
    /// The sessions, ascending. A user's exclude those of its tenants.
    pub sessions: Vec<u32>,
}

/// The totals of some live orders, including untriggered stops.
#[derive(Clone, Copy, Debug, Default)]
pub struct OrderTotals {
    /// Number of orders.
    pub orders: u32,
    /// Open lots of the buy orders.
    pub open_buys: i64,
    /// Open lots of the sell orders.
    pub open_sells: i64,
}

impl Engine {
    /// Returns the settings. It does not visit the orders.
    pub fn settings(&self) -> Settings {
        let calendars = self.calendars.by_name.iter();
        Settings {
            time_ns: self.time_ns,
            logic_version: self.logic_version,
            orders_max: self.orders_max,
            instruments: self.books.in_order().map(|book| self.instrument_settings(book)).collect(),
            owners: self.owner_settings(),
            assigned: self.assigned_ranges(),
            users: self.user_settings(),
            calendars: calendars.map(|(name, it)| (*name, it.zone, it.timetable.phases.clone())).collect(),
        }
    }

    /// Returns the totals of all live orders by session, account and instrument.
    pub fn order_totals(&self) -> BTreeMap<(u32, u32, u32), OrderTotals> {
        let mut all = BTreeMap::<_, OrderTotals>::new();
        for order in self.books.orders.owned().map(|(slot, _)| self.books.exposure(slot)) {
            let totals = all.entry((order.session, order.account, self.books.terms(order.book).id)).or_default();
            totals.orders += 1;
            *if order.side == Side::Buy { &mut totals.open_buys } else { &mut totals.open_sells } += order.leaves;
        }
        all
    }

    /// Returns the owner, name and number of each named account, by number and owner.
    pub fn account_names(&self) -> impl Iterator<Item = (UserName, AccountName, u32)> {
        self.account_names.in_order().map(|(&(number, owner), name)| (owner, *name, number))
    }

    fn instrument_settings(&self, book: u32) -> InstrumentSettings {
        let (terms, state) = (*self.books.terms(book), self.phases.state(book));
        let (instrument, timers) = (terms.id, self.schedule.of(terms.id).iter());
        let schedule = timers.map(|it| SchedulePhase {
            instrument,
            time_ns: it.time_ns,
            interval_ns: it.interval_ns,
            phase: it.phase,
        });
        InstrumentSettings {
            terms,
            status: self.life_cycles.status(book),
            phase: state.effective(),
            under_halt: state.halted.then_some(state.phase),
            last_price: self.trades.last_price(book),
            rules: SetInstrumentRules { instrument, ..*self.instrument_rules.of(book).unwrap_or(&NO_RULES) },
            minimums: self.instrument_rules.minimums(book),
            schedule: schedule.collect(),
            calendar: self.calendars.assigned().get(&instrument).map(|(name, _)| *name),
        }
    }

    /// Lists an account once for each user who has an order, a trade or a rate window in it, or else for the operator.
    fn owner_settings(&self) -> Vec<OwnerSettings> {
        let (mut books, mut has_traded) = (BTreeMap::<u32, Vec<u32>>::new(), BTreeSet::new());
        for &(index, book, holding) in self.risk.positions.iter() {
            books.entry(index).or_default().push(book);
            has_traded.extend((holding.traded != 0).then_some(index));
        }
        let mut entries = Vec::from_iter(self.risk.entries.iter());
        entries.sort_unstable_by_key(|(_, entry)| (entry.scope, entry.id, self.users.name(entry.user)));
        let mut owners = Vec::new();
        for group in entries.chunk_by(|left, right| (left.1.scope, left.1.id) == (right.1.scope, right.1.id)) {
            let (operator, first) = (group[0], owners.len());
            let settings_of = |(index, entry)| {
                let books = [operator.0, index].into_iter().filter_map(|index| books.get(&index)).flatten();
                self.risk_entry_settings(index, entry, books.copied())
            };
            for &(index, entry) in group {
                let owner = settings_of((index, entry));
                if owner.open_orders > 0 || owner.messages > 0 || has_traded.contains(&index) {
                    owners.push(owner);
                }
            }
            if owners.len() == first {
                owners.push(settings_of(operator));
            }
        }
        owners
    }

    fn risk_entry_settings(&self, index: u32, entry: &RiskEntry, books: impl Iterator<Item = u32>) -> OwnerSettings {
        let holdings =
            BTreeMap::from_iter(books.map(|book| (self.books.terms(book).id, self.risk.holding(index, book))));
        let holdings = holdings.into_iter().map(|(instrument, it)| (instrument, it.position(), it.buys, it.sells));
        let (limits, is_session) = (entry.limits, entry.scope == Scope::Session);
        let window = entry.rate.current(self.time_ns, limits.rate_interval_ns);
        OwnerSettings {
            limits: SetLimits {
                scope: if is_session { RiskScope::Session } else { RiskScope::Account },
                id: entry.id,
                order_quantity_max: limits.order_quantity_max,
                order_value_max: limits.order_value_max,
                position_max: limits.position_max,
                rate_interval_ns: limits.rate_interval_ns,
                messages_max: (limits.messages_max != 0).then_some(limits.messages_max),
                open_orders_max: limits.open_orders_max,
                cancel_on: CancelOn(limits.cancel_on),
            },
            user: *self.users.name(entry.user),
            killed: entry.killed,
            own_cancel_on: CancelOn(entry.own_cancel_on),
            own_grace_ns: entry.own_grace_ns.get(),
            grace_until_ns: self.grace_periods.until(entry.id).filter(|_| is_session),
            open_orders: entry.open_orders,
            messages: window.messages,
            window_start_ns: (window.messages != 0).then_some(window.start_ns),
            holdings: holdings.filter(|&(_, position, buys, sells)| (position, buys, sells) != (0, 0, 0)).collect(),
        }
    }

    fn assigned_ranges(&self) -> Vec<(UserName, AssignedKind, u32, u32)> {
        let mut all = Vec::new();
        for kind in [AssignedKind::Account, AssignedKind::SelfTradeGroup] {
            let ranges = self.users.assigned(kind).iter();
            all.extend(ranges.map(|range| (*self.users.name(range.user), kind, range.first, range.last)));
        }
        all.sort_unstable_by_key(|&(user, kind, first, _)| (user, kind as u8, first));
        all
    }

    fn user_settings(&self) -> Vec<UserSettings> {
        let settings_of = |(name, user): (&UserName, u32)| {
            let (status, parent) = (self.statuses.of(user), self.users.parent(user));
            (status != UserStatus::default() || parent.is_some()).then(|| {
                let is_locked = self.credentials.status(name) == Some(BindingStatus::Locked);
                UserSettings {
                    name: *name,
                    status: UserStatus { disabled: status.disabled || is_locked, ..status },
                    tenant_of: parent.map(|parent| *self.users.name(parent)),
                    sessions: self.users.sessions_of(user).filter(|&session| self.users.of(session) == user).collect(),
                }
            })
        };
        self.users.by_name().filter_map(settings_of).collect()
    }
}
