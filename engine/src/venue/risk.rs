//! Risk counters of sessions and accounts: live orders, positions and message rates. `rules::risk` checks orders
//! against them.

mod entries;
mod positions;
mod rate;

pub(crate) use entries::{Entries, Limits, RiskEntry, Scope};
pub(crate) use positions::{Holding, Positions};
pub(crate) use rate::RateWindow;

use crate::protocol::command::{CancelOn, Side, opposite};
use crate::protocol::event::Fill;
use crate::venue::busts::Trade;
use crate::venue::users::{OPERATOR_NUMBER, Users};

/// Limits and counters of the sessions and accounts that have had limits. Without entries, each `on_*` hook costs
/// only one branch.
#[derive(Debug, Default)]
pub(crate) struct Risk {
    pub(crate) entries: Entries,
    pub(crate) positions: Positions,
}

/// The contribution of a live order, resting or untriggered, to the risk counters.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Exposure {
    pub session: u32,
    /// The session's user.
    pub user: u32,
    pub account: u32,
    pub book: u32,
    pub side: Side,
    /// Open quantity in lots.
    pub leaves: i64,
}

/// Hooks for every change of a live order and for every trade. A taker, including a replaced or triggered order, is not
/// live while it trades: it is removed before matching, and its remainder is added afterwards.
impl Risk {
    /// Returns true if there is any entry, so that the hooks must be called.
    #[inline]
    pub(crate) fn is_active(&self) -> bool {
        !self.entries.is_empty()
    }

    /// Counts an order that has become live.
    #[inline]
    pub(crate) fn on_added(&mut self, order: Exposure) {
        if self.is_active() {
            self.change(&order, 1, order.leaves);
        }
    }

    /// Subtracts a live order and its open quantity from the counters.
    #[inline]
    pub(crate) fn on_removed(&mut self, order: Exposure) {
        if self.is_active() {
            self.change(&order, -1, -order.leaves);
        }
    }

    /// Updates the leaves of a live order.
    #[inline]
    pub(crate) fn on_changed(&mut self, before: Exposure, leaves: i64) {
        if self.is_active() {
            self.change(&before, 0, leaves - before.leaves);
        }
    }

    /// Updates positions for a trade, and the open quantity of the maker (in an auction, of both orders). A fully
    /// filled order is removed from the counters here, without a call to `on_removed`.
    #[inline]
    pub(crate) fn on_fill(&mut self, fill: &Fill, book: u32, users: &Users) {
        if self.is_active() {
            // Pass a copy, so that the original can stay in registers on the fast path.
            self.trade(*fill, book, users);
        }
    }

    /// Reverses the position changes of a busted trade.
    pub(crate) fn on_bust(&mut self, trade: &Trade, book: u32, users: &Users) {
        let maker_side = opposite(trade.taker_side);
        for (party, side) in [(&trade.taker, maker_side), (&trade.maker, trade.taker_side)] {
            for entry in self.of(party.session, users.of(party.session), party.account) {
                self.positions.trade(entry, book, side, trade.quantity);
            }
        }
    }

    /// Counts an already live order in a newly created entry.
    pub(crate) fn count(&mut self, entry: u32, order: &Exposure) {
        self.entries[entry].open_orders += 1;
        self.positions.add_open(entry, order.book, order.side, order.leaves);
    }

    /// Starts a new tenant's accounts at the positions of its user's accounts.
    pub(crate) fn copy_account_positions(&mut self, user: u32, tenant: u32) {
        let belongs_to_user = |entry: &RiskEntry| (entry.scope, entry.user) == (Scope::Account, user);
        let traded = |&(entry, book, holding): &(u32, u32, Holding)| {
            let entry = &self.entries[entry];
            (belongs_to_user(entry) && holding.traded != 0).then_some((entry.id, book, holding.traded))
        };
        for (account, book, traded) in self.positions.iter().filter_map(traded).collect::<Vec<_>>() {
            let entry = self.entries.of_account(tenant, account).expect("the account has limits");
            self.positions.get_or_insert(entry, book).traded = traded;
        }
    }

    /// Returns the session's cancel conditions: its own and those of its limits.
    pub(crate) fn cancel_on(&self, session: u32) -> CancelOn {
        let entry = self.entries.find(Scope::Session, session).map(|entry| &self.entries[entry]);
        CancelOn(entry.map_or(0, |entry| entry.own_cancel_on | entry.limits.cancel_on))
    }

    /// Returns true if the session's good-till orders survive a logoff (if `is_logoff`) or a disconnect. A cancel
    /// condition in its risk limits overrides the session's own setting.
    pub(crate) fn keeps_good_till(&self, session: u32, is_logoff: bool) -> bool {
        self.entries.find(Scope::Session, session).map(|entry| &self.entries[entry]).is_some_and(|entry| {
            let imposed = CancelOn(entry.limits.cancel_on);
            let is_imposed = if is_logoff { imposed.get_logoff() } else { imposed.get_disconnect() };
            CancelOn(entry.own_cancel_on).get_keep_good_till() && !is_imposed
        })
    }

    /// Returns the grace period that the session asked for. There is none if its limits demand cancel on disconnect.
    pub(crate) fn grace_ns(&self, session: u32) -> Option<i64> {
        let entry = &self.entries[self.entries.find(Scope::Session, session)?];
        entry.own_grace_ns.get().filter(|_| !CancelOn(entry.limits.cancel_on).get_disconnect())
    }

    /// Returns the entries that apply to an order: its session's, then that of its user's account.
    pub(crate) fn of(&mut self, session: u32, user: u32, account: u32) -> impl Iterator<Item = u32> + use<> {
        let session = self.entries.find(Scope::Session, session);
        session.into_iter().chain(self.entries.of_account(user, account))
    }

    /// Returns an entry's holding in a book. A user's account starts from the position set for its account number.
    pub(crate) fn holding(&self, index: u32, book: u32) -> Holding {
        let (entry, mut holding) = (&self.entries[index], self.positions.of(index, book));
        if entry.user != OPERATOR_NUMBER {
            let operator_entry = self.entries.find(entry.scope, entry.id).expect("the operator's entry exists");
            holding.set = self.positions.of(operator_entry, book).set;
        }
        holding
    }

    /// Adds to the open order count and the open quantity of every entry that applies to `order`.
    #[cold]
    fn change(&mut self, order: &Exposure, orders: i32, lots: i64) {
        for entry in self.of(order.session, order.user, order.account) {
            let open = &mut self.entries[entry].open_orders;
            *open = open.checked_add_signed(orders).expect("the open order count is not negative");
            self.positions.add_open(entry, order.book, order.side, lots);
        }
    }

    #[cold]
    fn trade(&mut self, fill: Fill, book: u32, users: &Users) {
        let taker = (&fill.taker, fill.taker_side, fill.auction);
        let maker = (&fill.maker, opposite(fill.taker_side), true);
        for (party, side, was_live) in [taker, maker] {
            let (session, account, user) = (party.session, party.account, users.of(party.session));
            for entry in self.of(session, user, account) {
                self.positions.trade(entry, book, side, fill.quantity);
            }
            if was_live {
                let exposure = Exposure { session, user, account, book, side, leaves: fill.quantity };
                self.change(&exposure, if party.leaves == 0 { -1 } else { 0 }, -fill.quantity);
            }
        }
    }
}
