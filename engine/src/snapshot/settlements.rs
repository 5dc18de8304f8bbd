//! The snapshot section of the funds' records that only an engine needs: the results of recent transfers, the
//! settlements that can be reversed, and the orders that kept their wallets when their session changed owner.

use super::funds::{UncountedHolds, save_rates};
use super::funds_entries::load_rates;
use super::{Reader, SnapshotError, Writer};
use crate::book::ladder::book_of;
use crate::collections::NONE;
use crate::engine::Engine;
use crate::limits::TRANSFERS_KEPT;
use crate::protocol::event::RejectReason;
use crate::venue::funds::{Hold, Market, Settlement, is_trading_owner};
use crate::venue::users::UserName;
use std::collections::BTreeMap;

/// The reject reason of a transfer that succeeded.
const NO_REASON: u8 = u8::MAX;

impl Engine {
    pub(super) fn save_settlements(&self, out: &mut Writer) {
        let funds = &self.funds;
        for (digest, result) in funds.sources.values().flat_map(|source| &source.results) {
            out.u64(*digest);
            out.u8(result.err().map_or(NO_REASON, |reason| reason as u8));
        }
        let owner_of = |[quote, _]: [u32; 2]| &funds.wallets.id(quote).owner;
        let bustable = self.recent_trades().into_iter().filter(|trade| !trade.is_busted);
        out.list(bustable.filter_map(|trade| funds.settlements.get(trade.id)), |out, settlement| {
            out.u64(settlement.trade_id);
            settlement.owners.into_iter().for_each(|owner| out.bytes(funds.wallets.owner_name(owner)));
            save_rates(settlement.rates, out);
        });
        let former_owners = self.funded_orders().filter_map(|slot| {
            let (order, owner) = (&self.books.orders[slot], owner_of(funds.hold(slot).wallets));
            (*owner != self.owner_of(order.session)).then_some((order.order_id, owner))
        });
        out.list(BTreeMap::from_iter(former_owners), |out, (order_id, owner)| {
            out.u64(order_id);
            out.bytes(owner);
        });
    }

    fn funded_orders(&self) -> impl Iterator<Item = u32> {
        let slots = self.books.orders.owned().map(|(slot, _)| slot);
        slots.filter(|&slot| self.funds.is_funded(book_of(self.books.ladder(slot))))
    }

    pub(super) fn load_settlements(&mut self, reader: &mut Reader, holds: UncountedHolds) -> Result<(), SnapshotError> {
        for source in self.funds.sources.values_mut() {
            for _ in 0..source.last_number.min(TRANSFERS_KEPT as u64) {
                let (digest, code) = (reader.u64()?, reader.u8()?);
                let result = if code == NO_REASON { Ok(()) } else { Err(RejectReason::from(code)) };
                reader.check(result != Err(RejectReason::NullVal), "invalid reject reason")?;
                source.results.push_back((digest, result));
            }
        }
        reader.sorted_list(Reader::u64, |reader, trade_id| self.load_settlement(reader, trade_id))?;
        self.load_holds(reader, holds)?;
        (0..self.funds.wallets.count() as u32).for_each(|wallet| self.funds.wallets.note_deficit(wallet));
        Ok(())
    }

    fn load_settlement(&mut self, reader: &mut Reader, trade_id: u64) -> Result<(), SnapshotError> {
        let trade = self.kept_trade(trade_id).filter(|trade| !trade.busted && !trade.is_reported());
        let market = trade.and_then(|trade| self.funds.markets.get(self.books.find(trade.instrument)?));
        let (trade, market) = trade.zip(market).ok_or_else(|| reader.invalid("settlement without a funded trade"))?;
        let (funding, lots) = (&market.funding, i128::from(trade.quantity));
        let is_in_range = lots <= funding.base.max_units() / funding.lot_units
            && lots * i128::from(trade.price) <= funding.quote.max_units() / funding.tick_lot_units;
        reader.check(is_in_range, "settlement above the maximum supply")?;
        let names = [reader.name()?, reader.name()?];
        reader.check(names.iter().all(is_trading_owner), "invalid owner")?;
        let owners = names.map(|name| self.funds.intern_owner(&name));
        let rates = load_rates(reader)?;
        reader.check(rates.maker >= -rates.taker, "rebate above the taker's fee")?;
        self.funds.settlements.record(Settlement { trade_id, owners, rates });
        Ok(())
    }

    /// Reads the former owners, and recomputes the hold of every funded order.
    fn load_holds(&mut self, reader: &mut Reader, mut holds: UncountedHolds) -> Result<(), SnapshotError> {
        let mut former_owners = BTreeMap::new();
        reader.sorted_list(Reader::u64, |reader, order_id| {
            former_owners.insert(order_id, reader.name()?);
            Ok(())
        })?;
        for slot in Vec::from_iter(self.funded_orders()) {
            let (order, ladder) = (self.books.orders[slot], self.books.ladder(slot));
            let (former, owner) = (former_owners.remove(&order.order_id), self.owner_of(order.session));
            reader.check(former != Some(owner), "former owner is the current one")?;
            let market = &self.funds.markets[book_of(ladder)];
            let wallets = self.find_wallets(market, former.unwrap_or(owner), order.account, reader)?;
            let price = match order.level {
                NONE => self.books.specials[order.special()].price,
                level => self.books.ladders.price(level),
            };
            let factor = Hold::factor(ladder, Some(price));
            let units = market.scale(ladder).checked_units(Hold::size(factor, order.leaves));
            let units = units.ok_or_else(|| reader.invalid("hold above the maximum supply"))?;
            self.funds.taker = Hold { units, factor, wallets };
            holds.count(reader, self.funds.taker.spent_wallet(ladder), units)?;
            self.funds.on_added(slot, ladder, order.leaves);
        }
        reader.check(former_owners.is_empty(), "former owner without a funded order")?;
        holds.finish(reader)
    }

    fn find_wallets(
        &self,
        market: &Market,
        owner: UserName,
        account: u32,
        reader: &Reader,
    ) -> Result<[u32; 2], SnapshotError> {
        match market.wallet_ids(owner, account).map(|id| self.funds.wallets.find(&id)) {
            [Some(quote), Some(base)] if is_trading_owner(&owner) => Ok([quote, base]),
            _ => Err(reader.invalid("unknown wallet")),
        }
    }
}
