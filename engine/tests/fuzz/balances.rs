//! Checks the wallets after each frame against its events, its postings and a recount of the holds.

use engine::command::{AssetName, Side, WalletId};
use engine::event::{Event, Fill};
use engine::funds::{Balance, EXTERNAL_OWNER, FEES_OWNER};
use engine::{Engine, Recipient, UserName};
use std::collections::BTreeMap;

#[derive(Default)]
pub struct BalanceChecker {
    /// The wallets after the previous frame.
    balances: BTreeMap<WalletId, Balance>,
    /// The owner of each order when it was entered.
    owners: BTreeMap<u64, UserName>,
    /// The funded trades by id.
    pub fills: BTreeMap<u64, Fill>,
}

/// Sums by key, without the zeros.
fn sums<K: Ord>(amounts: impl IntoIterator<Item = (K, i128)>) -> BTreeMap<K, i128> {
    let mut sums = BTreeMap::new();
    amounts.into_iter().for_each(|(key, units)| *sums.entry(key).or_default() += units);
    sums.retain(|_, sum| *sum != 0);
    sums
}

fn available(balance: &Balance) -> i128 {
    balance.total.units - balance.held.units
}

impl BalanceChecker {
    pub fn check(&mut self, engine: &Engine, events: &[Event]) {
        let expected = sums(events.iter().flat_map(|event| self.apply(engine, event)));
        let of_trades = engine.postings().iter().filter(|posting| posting.trade_id.is_some());
        assert_eq!(sums(of_trades.map(|posting| (posting.wallet, posting.amount.units))), expected);

        let mut totals = sums(self.balances.values().map(|balance| (balance.wallet, balance.total.units)));
        for posting in engine.postings() {
            *totals.entry(posting.wallet).or_default() += posting.amount.units;
            assert!(posting.amount.units != 0 && totals[&posting.wallet] == posting.total.units, "{posting:?}");
        }
        assert_eq!(sums(totals), sums(engine.wallets().map(|balance| (balance.wallet, balance.total.units))));
        assert!(sums(engine.wallets().map(|balance| (balance.wallet.asset, balance.total.units))).is_empty());
        assert_eq!(sums(engine.wallets().map(|balance| (balance.wallet, balance.held.units))), self.holds(engine));

        for balance in engine.changed_wallets() {
            let floor = self.balances.insert(balance.wallet, balance).map_or(0, |before| available(&before).min(0));
            let may_overdraw = matches!(events, [Event::TradeBusted(_), ..]) || balance.wallet.owner == EXTERNAL_OWNER;
            assert!(available(&balance) >= floor || may_overdraw, "{balance:?} is overdrawn");
        }
        assert!(engine.wallets().eq(self.balances.values().copied()), "every change is reported");
    }

    /// Returns the changes of totals that an event implies.
    fn apply(&mut self, engine: &Engine, event: &Event) -> Vec<(WalletId, i128)> {
        match event {
            Event::Accepted(e) => _ = self.owners.insert(e.order_id, engine.owner_of(e.session)),
            Event::AcceptedExtended(e) => _ = self.owners.insert(e.order_id, engine.owner_of(e.session)),
            Event::Filled(fill) if !fill.is_reported() && engine.funding(fill.instrument).is_some() => {
                self.fills.insert(fill.trade_id, *fill);
                return self.legs(engine, fill, 1);
            }
            Event::TradeBusted(bust) if self.fills.contains_key(&bust.trade_id) => {
                assert_eq!(bust.fees, self.fills[&bust.trade_id].fees);
                return self.legs(engine, &self.fills[&bust.trade_id], -1);
            }
            _ => {}
        }
        Vec::new()
    }

    fn wallet(&self, order_id: u64, account: u32, asset: AssetName) -> WalletId {
        WalletId { owner: self.owners[&order_id], account, asset }
    }

    fn legs(&self, engine: &Engine, fill: &Fill, sign: i128) -> Vec<(WalletId, i128)> {
        let funding = engine.funding(fill.instrument).expect("the instrument is funded");
        let lots = sign * i128::from(fill.quantity);
        let value = lots * i128::from(fill.price) * funding.tick_lot_units;
        let bought = if fill.taker_side == Side::Buy { 1 } else { -1 };
        let parties = [(fill.taker, Recipient::Owner, bought), (fill.maker, Recipient::Maker, -bought)];
        Vec::from_iter(parties.into_iter().flat_map(|(party, recipient, bought)| {
            let fee = value * i128::from(fill.fees.rate(recipient)) / 1_000_000;
            assert_eq!(fill.fees.fee(recipient, fill.price, fill.quantity).map(|fee| sign * fee.units), Some(fee));
            [
                (self.wallet(party.order_id, party.account, funding.base.name), bought * lots * funding.lot_units),
                (self.wallet(party.order_id, party.account, funding.quote.name), -bought * value - fee),
                (WalletId { owner: FEES_OWNER, account: 0, asset: funding.quote.name }, fee),
            ]
        }))
    }

    fn holds(&self, engine: &Engine) -> BTreeMap<WalletId, i128> {
        let orders = (1..=9).flat_map(|session| engine.live_orders_of(session)).filter_map(|order| {
            let (funding, leaves) = (engine.funding(order.instrument)?, i128::from(order.quantity - order.filled));
            let (asset, units) = if order.side == Side::Buy {
                let value = leaves * i128::from(order.price?) * funding.tick_lot_units;
                (funding.quote, value + value * i128::from(funding.fee_cap) / 1_000_000)
            } else {
                (funding.base, leaves * funding.lot_units)
            };
            Some((self.wallet(order.order_id, order.account, asset.name), units))
        });
        let orders = sums(orders);
        assert!(
            engine.wallets().all(|it| available(&it) >= 0 || !orders.contains_key(&it.wallet)),
            "an order is uncovered"
        );
        sums(
            orders.into_iter().chain(engine.pending_withdrawals().map(|(_, _, wallet, amount)| (wallet, amount.units))),
        )
    }
}
