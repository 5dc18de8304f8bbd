//! Settles trades, and reverses them for a bust.

use super::records::PostingKind;
use super::{Funds, Hold, Market, Payment};
use crate::limits::TRADES_KEPT;
use crate::protocol::command::{FeeRates, Side};
use crate::protocol::event::RejectReason;
use crate::protocol::fees::{FillFees, fee};
use crate::venue::busts::{Trade, index_of};
use crate::venue::ladder_ids::{book_of, opposite, side_of};
use std::hint::select_unpredictable;

/// The owners and rates with which a trade was settled. Its wallets may have been closed since.
#[derive(Clone, Copy, Debug, Default)]
#[repr(align(32))]
pub(crate) struct Settlement {
    pub trade_id: u64,
    /// The owner numbers of the taker and the maker.
    pub owners: [u32; 2],
    pub rates: FeeRates,
}

impl Settlement {
    /// Returns the payments of the quantity, the value, the taker's fee and the maker's fee. `wallets` are the
    /// taker's quote and base wallet, those of the maker, and the wallet for fees.
    fn payments(
        &self,
        market: &Market,
        wallets: [u32; 5],
        taker_side: Side,
        price: i64,
        quantity: i64,
    ) -> [Payment; 4] {
        let units = market.funding.lot_units * i128::from(quantity);
        let value = market.funding.tick_lot_units * Hold::size(price as u64, quantity) as i128;
        let bought = |units: i128| if taker_side == Side::Buy { units } else { -units };
        let [taker_quote, taker_base, maker_quote, maker_base, to] = wallets;
        [
            Payment { kind: PostingKind::Trade, from: maker_base, to: taker_base, units: bought(units) },
            Payment { kind: PostingKind::Trade, from: taker_quote, to: maker_quote, units: bought(value) },
            Payment { kind: PostingKind::Fee, from: taker_quote, to, units: fee(value, self.rates.taker) },
            Payment { kind: PostingKind::Fee, from: maker_quote, to, units: fee(value, self.rates.maker) },
        ]
    }
}

/// A ring beside that of the bustable trades. Unfunded trades do not write to it, so each entry names its trade.
#[derive(Debug, Default)]
pub(crate) struct Settlements(Vec<Settlement>);

impl Settlements {
    pub fn get(&self, trade_id: u64) -> Option<&Settlement> {
        self.0.get(index_of(trade_id)).filter(|settlement| settlement.trade_id == trade_id)
    }

    #[inline(always)]
    pub fn record(&mut self, settlement: Settlement) {
        let index = index_of(settlement.trade_id);
        if index >= self.0.len() {
            self.grow(index + 1);
        }
        self.0[index] = settlement;
    }

    #[cold]
    fn grow(&mut self, length: usize) {
        self.0.reserve_exact(TRADES_KEPT - self.0.len());
        self.0.resize(length, Settlement::default());
    }

    pub(super) fn preallocate(&mut self) {
        self.grow(TRADES_KEPT);
    }
}

/// The fields of a fill that its settlement needs.
#[derive(Clone, Copy)]
pub(crate) struct Execution {
    pub trade_id: u64,
    pub price: i64,
    pub quantity: i64,
    pub maker_leaves: i64,
    pub is_auction: bool,
}

impl Funds {
    /// Settles a trade between the taker and the live order in `slot` and `ladder`, whose hold it reduces.
    #[inline(always)]
    pub fn settle(&mut self, slot: u32, ladder: u32, execution: Execution) -> FillFees {
        let Execution { trade_id, price, quantity, maker_leaves, is_auction } = execution;
        let (market, hold) = (&self.markets[book_of(ladder)], &mut self.holds[slot as usize]);
        hold.resize(market.scale(ladder), ladder, maker_leaves, &mut self.wallets);
        let (taker, maker) = (self.taker.wallets, hold.wallets);
        let rates = self.rates.charged(market, &mut self.wallets, [taker[0], maker[0]], is_auction);
        let owners = [self.wallets[taker[0]].owner, self.wallets[maker[0]].owner];
        self.settlements.record(Settlement { trade_id, owners, rates });
        let (fees, scale, wallets) = (market.fill_fees(rates), &market.trade_scale, &mut self.wallets);
        let Some(size) = scale.narrow(Hold::size(price as u64, quantity)).filter(|_| wallets.changes.is_none()) else {
            self.pay_separately(trade_id, slot, opposite(ladder), price, quantity);
            return fees;
        };
        // The net result of `Settlement::payments`, without a branch on the side.
        let bought = select_unpredictable(side_of(ladder) == Side::Sell, 1, -1);
        let units = scale.base_units(quantity.wrapping_mul(bought));
        wallets.add_totals([(taker[1], units), (maker[1], units.wrapping_neg())]);
        let value = scale.value(size.wrapping_mul(bought));
        let paid = value.wrapping_add(scale.fee(size, rates.taker));
        let received = value.wrapping_sub(scale.fee(size, rates.maker));
        let earned = paid.wrapping_sub(received);
        wallets.add_totals([(taker[0], paid.wrapping_neg()), (maker[0], received), (market.fees_wallet, earned)]);
        fees
    }

    /// Makes the payments of a trade that needs postings or 128-bit factors.
    #[inline(never)]
    #[cold]
    fn pay_separately(&mut self, trade_id: u64, maker_slot: u32, taker_ladder: u32, price: i64, quantity: i64) {
        let market = &self.markets[book_of(taker_ladder)];
        let settlement = self.settlements.get(trade_id).expect("the settlement was just recorded");
        let (taker, maker) = (self.taker.wallets, self.hold(maker_slot).wallets);
        let wallets = [taker[0], taker[1], maker[0], maker[1], market.fees_wallet];
        for payment in settlement.payments(market, wallets, side_of(taker_ladder), price, quantity) {
            self.wallets.pay(payment, Some((trade_id, market.instrument)));
        }
    }

    /// Reverses the settlement of a trade, if it had one, and returns its fees. Fails, with no change, if a deficit
    /// would exceed its asset's maximum, or a closed wallet cannot be reopened.
    pub fn reverse(&mut self, trade_id: u64, trade: &Trade, book: u32) -> Result<FillFees, RejectReason> {
        let Some(&settlement) = self.settlements.get(trade_id) else { return Ok(FillFees::NONE) };
        let (market, [taker, maker]) = (self.markets[book], settlement.owners.map(|it| *self.wallets.owner_name(it)));
        let (taker, maker) =
            (market.wallet_ids(taker, trade.taker.account), market.wallet_ids(maker, trade.maker.account));
        let ids = [taker[0], taker[1], maker[0], maker[1], market.funding.quote.fees_wallet()];
        // Until the wallets are open, the payments name them by their index in `ids`.
        let payments = settlement.payments(&market, [0, 1, 2, 3, 4], trade.taker_side, trade.price, trade.quantity);
        let refunds = payments.map(|payment| {
            let kind = if payment.kind == PostingKind::Fee { PostingKind::FeeRefund } else { PostingKind::Bust };
            Payment { kind, units: -payment.units, ..payment }
        });
        let legs = refunds.iter().flat_map(|refund| [(refund.from, -refund.units), (refund.to, refund.units)]);
        for id in &ids {
            let change: i128 = legs.clone().filter(|leg| ids[leg.0 as usize] == *id).map(|leg| leg.1).sum();
            let available = self.wallets.find(id).map_or(0, |wallet| self.wallets[wallet].available());
            if available + change < -self.assets[&id.asset].definition.max_units() {
                return Err(RejectReason::SupplyExceeded);
            }
        }
        let wallets = self.open_wallets(ids)?;
        for refund in refunds {
            let [from, to] = [refund.from, refund.to].map(|index| wallets[index as usize]);
            self.wallets.pay(Payment { from, to, ..refund }, Some((trade_id, market.instrument)));
        }
        wallets.into_iter().for_each(|wallet| self.wallets.note_deficit(wallet));
        Ok(market.fill_fees(settlement.rates))
    }
}
