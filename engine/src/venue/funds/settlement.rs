//! Settles trades, and reverses them for a bust.

use super::{Funds, Hold, Market, Payment};
use crate::book::ladder::{book_of, opposite, side_of};
use crate::funds::PostingKind;
use crate::limits::TRADES_KEPT;
use crate::protocol::command::{FeeRates, Side};
use crate::protocol::event::RejectReason;
use crate::protocol::fees::{FillFees, fee};
use crate::venue::busts::{PREFETCH_DISTANCE, Trade, index_of};
use prefetch::prefetch;
use std::hint::select_unpredictable;

/// The wallets and rates with which a trade was settled.
#[derive(Clone, Copy, Debug, Default)]
#[repr(align(32))]
pub(crate) struct Settlement {
    pub trade_id: u64,
    /// The taker's quote and base wallet.
    pub taker: [u32; 2],
    /// The maker's quote and base wallet.
    pub maker: [u32; 2],
    pub rates: FeeRates,
}

impl Settlement {
    /// Returns the payments of the quantity, the value, the taker's fee and the maker's fee. No product wraps, because
    /// the funds checks of both orders bound it.
    #[inline(always)]
    fn payments(&self, market: &Market, taker_side: Side, price: i64, quantity: i64) -> [Payment; 4] {
        let units = market.funding.lot_units.wrapping_mul((quantity as u64).into());
        let value = market.funding.tick_lot_units.wrapping_mul(Hold::size(price as u64, quantity) as i128);
        let bought = |units: i128| select_unpredictable(taker_side == Side::Buy, units, units.wrapping_neg());
        let ([taker_quote, taker_base], [maker_quote, maker_base]) = (self.taker, self.maker);
        let to = market.fees_wallet;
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
        self.0.get(index + PREFETCH_DISTANCE as usize).inspect(|entry| prefetch(*entry));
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
    #[inline(never)]
    pub fn settle(&mut self, slot: u32, ladder: u32, execution: Execution) -> FillFees {
        let Execution { trade_id, price, quantity, maker_leaves, is_auction } = execution;
        self.on_changed(slot, ladder, maker_leaves);
        let (market, taker, maker) = (&self.markets[book_of(ladder)], self.taker.wallets, self.hold(slot).wallets);
        let rates = self.charged_rates(market, taker[0], maker[0], is_auction);
        let (settlement, fees) = (Settlement { trade_id, taker, maker, rates }, market.fill_fees(rates));
        self.settlements.record(settlement);
        if self.wallets.changes.is_some() {
            self.pay_with_postings(trade_id, opposite(ladder), price, quantity);
            return fees;
        }
        // Netting the payments writes five wallets instead of eight.
        let [base, value, taker_fee, maker_fee] =
            settlement.payments(market, side_of(opposite(ladder)), price, quantity);
        self.wallets.add_total(base.from, -base.units);
        self.wallets.add_total(base.to, base.units);
        self.wallets.add_total(value.from, -value.units - taker_fee.units);
        self.wallets.add_total(value.to, value.units - maker_fee.units);
        self.wallets.add_total(market.fees_wallet, taker_fee.units + maker_fee.units);
        fees
    }

    #[cold]
    fn pay_with_postings(&mut self, trade_id: u64, taker_ladder: u32, price: i64, quantity: i64) {
        let market = &self.markets[book_of(taker_ladder)];
        let settlement = self.settlements.get(trade_id).expect("the settlement was just recorded");
        for payment in settlement.payments(market, side_of(taker_ladder), price, quantity) {
            self.wallets.pay(payment, Some((trade_id, market.instrument)));
        }
    }

    /// Returns the rates that the owners of two wallets pay for a trade with each other.
    #[inline(always)]
    fn charged_rates(&self, market: &Market, taker_wallet: u32, maker_wallet: u32, is_auction: bool) -> FeeRates {
        let (mut takers, mut makers) = (market.funding.rates, market.funding.rates);
        if self.rates.count() != 0 {
            takers = self.rates.of(self.wallets[taker_wallet].owner, market);
            makers = self.rates.of(self.wallets[maker_wallet].owner, market);
        }
        let taker = takers.taker.min(market.funding.fee_cap);
        let maker = if is_auction { makers.taker } else { makers.maker };
        FeeRates { maker: maker.min(market.funding.fee_cap).max(-taker), taker }
    }

    /// Reverses the settlement of a trade, if it had one, and returns its fees. Fails, with no change, if a deficit
    /// would exceed its asset's maximum.
    pub fn reverse(&mut self, trade_id: u64, trade: &Trade, book: u32) -> Result<FillFees, RejectReason> {
        let Some(settlement) = self.settlements.get(trade_id) else { return Ok(FillFees::NONE) };
        let market = &self.markets[book];
        let refunds = settlement.payments(market, trade.taker_side, trade.price, trade.quantity).map(|payment| {
            let kind = if payment.kind == PostingKind::Fee { PostingKind::FeeRefund } else { PostingKind::Bust };
            Payment { kind, units: -payment.units, ..payment }
        });
        let legs = refunds.iter().flat_map(|refund| [(refund.from, -refund.units), (refund.to, refund.units)]);
        for (wallet, _) in legs.clone() {
            let change: i128 = legs.clone().filter(|leg| leg.0 == wallet).map(|leg| leg.1).sum();
            let asset = &self.assets[&self.wallets.id(wallet).asset].definition;
            if self.wallets[wallet].available() + change < -asset.max_units() {
                return Err(RejectReason::SupplyExceeded);
            }
        }
        refunds.iter().for_each(|refund| self.wallets.pay(*refund, Some((trade_id, market.instrument))));
        legs.for_each(|(wallet, _)| self.wallets.note_deficit(wallet));
        Ok(market.fill_fees(settlement.rates))
    }
}
