//! Entry points that execute a command, given as bytes, as a value or as a row, and dispatch it to `rules`. Limit
//! orders and cancels, the most common commands, take fast paths that never build a [`Command`].

use crate::book::prefetcher::LOOKAHEAD;
use crate::engine::Engine;
use crate::logic::{
    CUSTOMERS, EXTENSIONS, FUNDS, GENERATIONS, GRACE_PERIODS, LAST_PRICES, LIFE_CYCLES, LOGIC_VERSION,
    LOGIC_VERSION_MIN, ORDER_ADDRESSING, ORDER_MINIMUMS, OWNER_CAPACITY, OWNERSHIP, REPORTED_TRADES, USER_STATUS,
    VENUE_CONTROLS,
};
use crate::protocol::command::{CancelOrder, Command, PrefetchHint};
use crate::protocol::decode::{Rejection, decode, decode_cancel};
use crate::protocol::event::{CancelReason, Event, RejectReason};
use crate::protocol::limit_order::LimitOrder;
use crate::protocol::rows::CommandRow;
use crate::protocol::trailer::{after_origin, starts_with_extension};
use crate::rules::CommandResult;
use crate::venue::funds::Capacity;
use crate::venue::grace_periods::GracePeriods;

impl Engine {
    /// Starts an epoch under logic `version`, which clears all account and group assignments. Returns false, with no
    /// change, if the version is unknown or too old for the engine's state: users, tenants, user statuses, skipped ids,
    /// calendars, retired instruments, reported trades, funds, minimums, account names, customers or credentials.
    ///
    /// Call [`Engine::cancel_uncovered_orders`] next.
    pub fn set_logic_version(&mut self, version: u32) -> bool {
        let is_known = (LOGIC_VERSION_MIN..=LOGIC_VERSION).contains(&version);
        let supports_statuses = version >= USER_STATUS || self.statuses.is_empty() && !self.users.has_tenants();
        let supports_state = supports_statuses && (version >= GENERATIONS || self.trades.skipped.is_empty());
        let supports_state = supports_state && (version >= crate::logic::CALENDARS || self.calendars.is_empty());
        let supports_state = supports_state && (version >= EXTENSIONS || self.account_names.is_empty());
        let supports_state = supports_state && (version >= LIFE_CYCLES || self.life_cycles.is_empty());
        let supports_state =
            supports_state && (version >= self.logic_version.min(REPORTED_TRADES) || !self.busts.has_reported());
        let supports_state = supports_state && (version >= ORDER_MINIMUMS || !self.instrument_rules.has_minimums());
        let supports_state = supports_state && (version >= self.logic_version.min(OWNER_CAPACITY) || !self.has_funds());
        let supports_state = supports_state && (version >= FUNDS || !self.has_funds());
        let supports_state =
            supports_state && (version >= CUSTOMERS || self.customers.count() == 0 && self.credentials.is_empty());
        let is_allowed = is_known && supports_state && (version >= OWNERSHIP || self.users.sessions().is_empty());
        if is_allowed {
            self.reset_ownership(version);
            self.reset_busted_lots(version);
            if self.logic_version < CUSTOMERS && version >= CUSTOMERS {
                self.mark_unclaimed_tenants();
            }
            if version < GRACE_PERIODS {
                self.grace_periods = GracePeriods::default();
            }
            self.logic_version = version;
            self.funds.capacity = Capacity::of(version);
            self.expire_ended_periods();
        }
        is_allowed
    }

    /// Executes `body`, an SBE command with its header and optional padding, for `session` and appends the resulting
    /// events. Bytes that are not a valid command produce one reject.
    #[inline(never)]
    pub fn execute(&mut self, session: u32, body: &[u8], events: &mut Vec<Event>) {
        if starts_with_extension(after_origin(body)) && self.logic_version >= EXTENSIONS {
            self.execute_with_extensions(session, body, events);
        } else if let Some(order) = LimitOrder::of_body(body) {
            self.apply_limit_order(session, &order, events);
        } else if let Some(cancel) = decode_cancel(body) {
            self.apply_cancel(session, cancel, events);
        } else {
            self.execute_any(session, body, events);
        }
    }

    #[inline(never)]
    fn execute_any(&mut self, session: u32, body: &[u8], events: &mut Vec<Event>) {
        match &decode(body, self.logic_version) {
            Ok(command) => self.apply_any(session, command, events),
            Err(rejection) => self.sink(events).emit(Event::Rejected(rejection.rejected(session))),
        }
    }

    #[inline(never)]
    fn execute_with_extensions(&mut self, session: u32, body: &[u8], events: &mut Vec<Event>) {
        let command = match decode(body, self.logic_version) {
            Ok(command) => command,
            Err(rejection) => return self.reject(session, &rejection, events),
        };
        if let Err(reason) = self.apply_with_extensions(session, command, body, events) {
            self.reject(session, &Rejection::of(&command, reason), events);
        }
        self.end_frame(events);
    }

    /// Rejects `body` as `Skipped`, because an earlier attempt to execute it failed. Only its template id is read.
    pub fn skip(&mut self, session: u32, body: &[u8], events: &mut Vec<Event>) {
        let template = body.get(2..4).map_or(0, |id| u16::from_le_bytes([id[0], id[1]]));
        self.reject(session, &Rejection { template, cl_ord_id: 0, reason: RejectReason::Skipped }, events);
    }

    /// Rejects `body` because the session is not allowed to send it.
    #[cold]
    pub fn deny(&mut self, session: u32, body: &[u8], events: &mut Vec<Event>) {
        let rejection = match decode(body, self.logic_version) {
            Ok(command) => Rejection::of(&command, RejectReason::NotAllowed),
            Err(rejection) => rejection,
        };
        self.reject(session, &rejection, events);
    }

    /// Returns the prefetch hint for `body` sent by `session`, if the command addresses an order.
    #[inline]
    pub fn prefetch_hint(&self, session: u32, body: &[u8]) -> Option<PrefetchHint> {
        if let Some(order) = LimitOrder::of_body(body) {
            Command::New(order.as_new_order()).prefetch_hint(session)
        } else if let Some(cancel) = decode_cancel(body) {
            Command::Cancel(cancel).prefetch_hint(session)
        } else {
            decode(body, self.logic_version).ok()?.prefetch_hint(session)
        }
    }

    /// Prefetches for an upcoming command. Call it once per executed command, [`LOOKAHEAD`] commands ahead, with `None`
    /// past the end. It has no observable effect.
    #[inline(always)]
    pub fn prefetch(&mut self, hint: Option<PrefetchHint>) {
        if self.funds.has_many_wallets() {
            if self.funds.should_prefetch(self.last_order_id) {
                // The wallets also push the table of sessions out of the cache.
                hint.inspect(|hint| self.users.prefetch(hint.session));
                self.funds.prefetch_wallets(hint, |instrument| self.books.find(instrument));
            }
            if !self.has_large_books() {
                return;
            }
        }
        self.prefetcher.push(&self.books, hint);
        self.funds.prefetch_holds(|| self.prefetcher.found_slots());
    }

    /// Executes `command` for `session` and appends the resulting events.
    #[inline(always)]
    pub fn apply(&mut self, session: u32, command: &Command, events: &mut Vec<Event>) {
        if let Command::New(order) = command
            && let Some(order) = LimitOrder::of(order)
        {
            self.apply_limit_order(session, &order, events);
        } else if let Command::Cancel(cancel) = command {
            self.apply_cancel(session, *cancel, events);
        } else {
            self.apply_any(session, command, events);
        }
    }

    #[inline(always)]
    fn apply_limit_order(&mut self, session: u32, order: &LimitOrder, events: &mut Vec<Event>) {
        if let Err(reason) = self.limit_order(session, order, events) {
            self.reject(session, &Rejection::of(&Command::New(order.as_new_order()), reason), events);
        }
        self.end_frame(events);
    }

    #[inline(always)]
    fn apply_cancel(&mut self, session: u32, cancel: CancelOrder, events: &mut Vec<Event>) {
        if let Err(reason) = self.cancel(session, &cancel, events) {
            self.reject(session, &Rejection::of(&Command::Cancel(cancel), reason), events);
        }
        self.end_frame(events);
    }

    #[inline(never)]
    fn apply_any(&mut self, session: u32, command: &Command, events: &mut Vec<Event>) {
        let result = match command {
            _ if self.is_disabled_administrator(session, command) => Err(RejectReason::UserDisabled),
            Command::New(order) => self.new_order(session, order, events),
            Command::Cancel(cancel) => self.cancel(session, cancel, events),
            Command::Reduce(reduce) => self.reduce(session, reduce, CancelReason::Requested, events),
            Command::Replace(replace) => self.replace(session, replace, events),
            Command::MassCancel(cancel) => self.mass_cancel(session, cancel, events),
            Command::DefineInstrument(terms) => self.define_instrument(session, terms, events),
            Command::CancelExtended(_) | Command::ReplaceExtended(_) if self.logic_version < ORDER_ADDRESSING => {
                return self.reject(session, &Rejection::unknown(command.template()), events);
            }
            Command::NameAccount(..) if self.logic_version < EXTENSIONS => {
                return self.reject(session, &Rejection::unknown(command.template()), events);
            }
            Command::SetUserStatus(_) if self.logic_version < USER_STATUS => {
                return self.reject(session, &Rejection::unknown(command.template()), events);
            }
            Command::Customer(_) if self.logic_version < CUSTOMERS => {
                return self.reject(session, &Rejection::unknown(command.template()), events);
            }
            Command::AmendInstrument(_) | Command::DelistInstrument(_) if self.logic_version < LIFE_CYCLES => {
                return self.reject(session, &Rejection::unknown(command.template()), events);
            }
            Command::ReportTrade(_) | Command::ReportExecution(_) if self.logic_version < REPORTED_TRADES => {
                return self.reject(session, &Rejection::unknown(command.template()), events);
            }
            Command::SetLastPrice(_) | Command::ReportAggressor(_) if self.logic_version < LAST_PRICES => {
                return self.reject(session, &Rejection::unknown(command.template()), events);
            }
            Command::SetInstrumentRulesExtended(..) if self.logic_version < ORDER_MINIMUMS => {
                return self.reject(session, &Rejection::unknown(command.template()), events);
            }
            Command::Funds(_) if self.logic_version < FUNDS => {
                return self.reject(session, &Rejection::unknown(command.template()), events);
            }
            other if self.logic_version < VENUE_CONTROLS => {
                return self.reject(session, &Rejection::unknown(other.template()), events);
            }
            other => self.apply_extended(session, other, events),
        };
        if let Err(reason) = result {
            self.reject(session, &Rejection::of(command, reason), events);
        }
        self.end_frame(events);
    }

    /// Executes rows in order, like [`Engine::apply`] but with prefetching for large books and many wallets. Calls
    /// `on_events` with each row's index and events. `events` is a scratch buffer.
    pub fn apply_rows(
        &mut self,
        commands: &[CommandRow],
        events: &mut Vec<Event>,
        mut on_events: impl FnMut(usize, &[Event]),
    ) {
        for (index, row) in commands.iter().enumerate() {
            if self.should_prefetch() {
                self.prefetch_rows(commands, index);
            }
            events.clear();
            if let Some(order) = LimitOrder::of_row(row) {
                self.apply_limit_order(row.session, &order, events);
            } else if let Some(cancel) = row.cancel() {
                self.apply_cancel(row.session, cancel, events);
            } else {
                self.apply_any_row(row, events);
            }
            on_events(index, events);
        }
    }

    #[inline(never)]
    fn apply_any_row(&mut self, row: &CommandRow, events: &mut Vec<Event>) {
        match row.command() {
            Ok(command) => self.apply_any(row.session, &command, events),
            Err(rejection) => self.reject(row.session, &rejection, events),
        }
    }

    /// Prefetches for the row [`LOOKAHEAD`] after `index`, and on the first call for all rows before that. Inlining
    /// this function would raise tail latency by 20% for small books, even though they do not prefetch.
    #[inline(never)]
    fn prefetch_rows(&mut self, commands: &[CommandRow], index: usize) {
        if index == 0 {
            commands.iter().take(LOOKAHEAD).for_each(|row| self.prefetch(Some(row.prefetch_hint())));
        }
        commands.get(index + 2 * LOOKAHEAD).inspect(|row| prefetch::prefetch(*row));
        self.prefetch(commands.get(index + LOOKAHEAD).map(CommandRow::prefetch_hint));
    }

    /// Emits and hashes the result of a command that the sequencer, not the engine, has executed.
    #[cold]
    pub fn emit(&mut self, event: Event, events: &mut Vec<Event>) {
        self.sink(events).emit(event);
    }

    #[cold]
    fn reject(&mut self, session: u32, rejection: &Rejection, events: &mut Vec<Event>) {
        self.sink(events).emit(Event::Rejected(rejection.rejected(session)));
    }

    /// Executes a command introduced with [`crate::logic::VENUE_CONTROLS`] or later.
    pub(crate) fn apply_extended(&mut self, session: u32, command: &Command, events: &mut Vec<Event>) -> CommandResult {
        match command {
            Command::NewExtended(extended) => self.new_order_extended(session, extended, events),
            Command::CancelExtended(order) => self.cancel_extended(session, order, events),
            Command::ReplaceExtended(replace) => self.replace_extended(session, replace, events),
            Command::ConfigureSession(options) => self.configure_session(session, options, events),
            Command::SetInstrumentRules(rules) => self.set_instrument_rules(session, rules, None, events),
            Command::SetInstrumentRulesExtended(rules, minimums) => {
                self.set_instrument_rules(session, rules, Some(*minimums), events)
            }
            Command::AmendInstrument(amend) => self.amend_instrument(session, amend, events),
            Command::DelistInstrument(delist) => self.delist_instrument(session, delist, events),
            Command::SetPhase(set) => self.set_phase(session, set, events),
            Command::SetHalt(set) => self.set_halt(session, set, events),
            Command::SchedulePhase(entry) => self.schedule_phase(session, entry, events),
            Command::ClearSchedule(clear) => self.clear_schedule(session, clear, events),
            Command::Calendar(command) => self.apply_calendar_command(session, command, events),
            Command::BustTrade(bust) => self.bust_trade(bust, events),
            Command::ReportTrade(report) => self.report_trade(session, report, events),
            Command::ReportExecution(reduce) => self.reduce(session, reduce, CancelReason::Executed, events),
            Command::SetLastPrice(set) => self.set_last_price(session, set, events),
            Command::ReportAggressor(order) => self.report_aggressor(session, *order, events),
            Command::SetLimits(limits) => self.set_limits(session, limits, events),
            Command::NameAccount(owner, name) => self.name_account(session, *owner, name, events),
            Command::SetPosition(position) => self.set_position(session, position, events),
            Command::SetKillSwitch(switch) => self.set_kill_switch(session, switch, events),
            Command::Customer(command) => self.apply_customer_command(session, command, events),
            Command::SetUserStatus(set) => self.set_user_status(session, set, events),
            Command::Funds(command) => self.apply_funds_command(session, command, events),
            // Drop copies are the sequencer's job.
            Command::DropCopy(_) => Err(RejectReason::UnknownCommand),
            _ => unreachable!("apply_any handles the commands of logic version 1"),
        }
    }
}
