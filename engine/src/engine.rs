//! The engine's state and its basic accessors.

use crate::book::books::Books;
use crate::book::busted_lots::BustedLots;
use crate::book::prefetcher::Prefetcher;
use crate::collections::NONE;
use crate::limits::{ASSIGNED_ID_MAX, ORDERS_MAX, TRADES_KEPT};
use crate::logic::{GENERATIONS, LOGIC_VERSION};
use crate::protocol::command::{Instrument, Side, TradingPhase};
use crate::protocol::event::Event;
use crate::protocol::event_sink::EventSink;
use crate::protocol::hash;
use crate::venue::account_names::AccountNames;
use crate::venue::busts::Busts;
use crate::venue::calendars::Calendars;
use crate::venue::credentials::Credentials;
use crate::venue::customers::Customers;
use crate::venue::funds::Funds;
use crate::venue::grace_periods::GracePeriods;
use crate::venue::instrument_rules::InstrumentRules;
use crate::venue::life_cycles::LifeCycles;
use crate::venue::phases::Phases;
use crate::venue::risk::Risk;
use crate::venue::schedule::Schedule;
use crate::venue::statuses::Statuses;
use crate::venue::tasks::Tasks;
use crate::venue::trades::Trades;
use crate::venue::users::Users;
use std::collections::TryReserveError;

/// Number of live orders below which the books fit in the cache and prefetching does not pay.
const PREFETCH_ORDERS_MIN: u32 = 8_192;

/// A venue's books, controls and outcome hash. Executes one command at a time and reports every effect as an event.
#[derive(Debug)]
pub struct Engine {
    pub(crate) books: Books,
    pub(crate) outcome_hash: u64,
    pub(crate) last_order_id: u64,
    pub(crate) orders_max: u32,
    pub(crate) logic_version: u32,
    pub(crate) time_ns: i64,
    pub(crate) tasks: Tasks,
    pub(crate) trades: Trades,
    pub(crate) busts: Busts,
    pub(crate) busted_lots: BustedLots,
    pub(crate) account_names: AccountNames,
    pub(crate) phases: Phases,
    pub(crate) schedule: Schedule,
    pub(crate) calendars: Calendars,
    pub(crate) instrument_rules: InstrumentRules,
    pub(crate) life_cycles: LifeCycles,
    pub(crate) risk: Risk,
    pub(crate) funds: Funds,
    pub(crate) grace_periods: GracePeriods,
    pub(crate) users: Users,
    pub(crate) statuses: Statuses,
    pub(crate) customers: Customers,
    pub(crate) credentials: Credentials,
    pub(crate) prefetcher: Prefetcher,
}

impl Default for Engine {
    fn default() -> Self {
        Self::new()
    }
}

impl Engine {
    /// Creates an engine without instruments.
    pub fn new() -> Self {
        Self::with_orders_max(ORDERS_MAX)
    }

    /// Creates an engine that holds at most `orders_max` live orders, up to [`ORDERS_MAX`].
    pub fn with_orders_max(orders_max: u32) -> Self {
        assert!(orders_max <= ORDERS_MAX, "orders_max must not exceed ORDERS_MAX");
        Self {
            books: Books::new(),
            outcome_hash: hash::SEED,
            last_order_id: 0,
            orders_max,
            logic_version: LOGIC_VERSION,
            time_ns: 0,
            tasks: Tasks::default(),
            trades: Trades::default(),
            busts: Busts::default(),
            busted_lots: BustedLots::default(),
            account_names: AccountNames::default(),
            phases: Phases::default(),
            schedule: Schedule::default(),
            calendars: Calendars::default(),
            instrument_rules: InstrumentRules::default(),
            life_cycles: LifeCycles::default(),
            risk: Risk::default(),
            funds: Funds::default(),
            grace_periods: GracePeriods::default(),
            users: Users::default(),
            statuses: Statuses::default(),
            customers: Customers::default(),
            credentials: Credentials::default(),
            prefetcher: Prefetcher::default(),
        }
    }

    /// Allocates and touches the memory for `orders` more orders and for the bustable trades, to avoid page faults
    /// later. The index is not preallocated, because an oversized index wastes cache. Fails if memory runs out.
    pub fn preallocate(&mut self, orders: u32) -> Result<(), TryReserveError> {
        self.books.orders.preallocate(orders as usize)?;
        self.funds.preallocate(self.books.orders.live() as usize + orders as usize)?;
        self.busts.preallocate()
    }

    /// Returns true if client order ids are hashed with a secret.
    pub fn has_hash_secret(&self) -> bool {
        self.books.has_hash_secret()
    }

    /// Hashes client order ids with `secret`, so that clients cannot choose colliding ids. Events and snapshots are
    /// unaffected.
    pub fn set_hash_secret(&mut self, secret: u64) {
        self.books.set_hash_secret(secret);
    }

    /// Returns the logic version in effect, by default the latest.
    pub fn logic_version(&self) -> u32 {
        self.logic_version
    }

    /// Returns the hash over all events so far; see [`crate::hash`].
    pub fn outcome_hash(&self) -> u64 {
        self.outcome_hash
    }

    /// Returns the number of live orders.
    pub fn live_orders(&self) -> u64 {
        u64::from(self.books.orders.live())
    }

    /// Returns true if the session has a live order.
    pub fn has_orders(&self, session: u32) -> bool {
        self.books.oldest_of(session) != NONE
    }

    /// Returns the last order id that was assigned or skipped.
    pub fn last_order_id(&self) -> u64 {
        self.last_order_id
    }

    /// Returns the last trade id that was assigned or skipped.
    pub fn last_trade_id(&self) -> u64 {
        self.trades.last_id
    }

    /// Makes all later order and trade ids greater than `last`, as a restore must. Returns false, with no change, if an
    /// id has already reached `last`, if `last` is too large, or if the logic version predates `GENERATIONS`.
    pub fn skip_ids(&mut self, last: u64) -> bool {
        let trade_id = self.trades.last_id;
        let is_in_range = (self.last_order_id.max(trade_id) + 1..=ASSIGNED_ID_MAX / 2).contains(&last);
        let is_allowed = is_in_range && self.logic_version >= GENERATIONS;
        if is_allowed {
            self.last_order_id = last;
            self.trades.last_id += (last - trade_id).next_multiple_of(TRADES_KEPT as u64);
            self.trades.skipped.push(trade_id + 1..=self.trades.last_id);
            self.funds.sources.values_mut().for_each(|source| source.restored_after = source.last_number);
            self.credentials.mark_restored();
        }
        is_allowed
    }

    /// Returns the best `depth` levels of one side: price in ticks, quantity in lots, number of orders. Empty for an
    /// unknown instrument.
    pub fn levels(&self, instrument: u32, side: Side, depth: usize) -> impl Iterator<Item = (i64, i64, u32)> + '_ {
        self.books.levels(instrument, side).take(depth)
    }

    /// Returns the definition of an instrument.
    pub fn instrument(&self, id: u32) -> Option<&Instrument> {
        self.books.find(id).map(|book| self.books.terms(book))
    }

    /// Returns the trading phase of an instrument.
    pub fn phase(&self, id: u32) -> Option<TradingPhase> {
        self.books.find(id).map(|book| self.phases.of(book))
    }

    /// Returns true if any stop order waits for its price.
    pub fn has_stops(&self) -> bool {
        self.books.specials.has_stops()
    }

    /// Returns all instruments by ascending id.
    pub fn instruments(&self) -> impl Iterator<Item = &Instrument> {
        self.books.in_order().map(|book| self.books.terms(book))
    }

    /// Returns true if the books or the wallets are too large for the cache, so that [`Engine::prefetch`] pays off.
    #[inline]
    pub fn should_prefetch(&self) -> bool {
        self.has_large_books() || self.funds.should_prefetch(self.last_order_id)
    }

    #[inline]
    pub(crate) fn has_large_books(&self) -> bool {
        self.books.orders.live() >= PREFETCH_ORDERS_MIN
    }

    #[inline]
    pub(crate) fn sink<'a>(&'a mut self, events: &'a mut Vec<Event>) -> EventSink<'a> {
        EventSink { events, hash: &mut self.outcome_hash }
    }
}
