//! The snapshot section of funds, which is also the response to a funds query.

use super::instruments::{load_terms, save_terms};
use super::{Reader, SnapshotError, Writer};
use crate::engine::Engine;
use crate::limits::{ASSIGNED_ID_MAX, FEE_RATE_MAX, OWNER_RATES_MAX, SOURCES_MAX, WITHDRAWALS_MAX};
use crate::protocol::command::{Asset, FeeRates, FundedInstrument, WalletId};
use crate::protocol::fees::Amount;
use crate::rules::check;
use crate::venue::funds::{Source, Withdrawal, is_trading_owner};
use crate::venue::users::UserName;

/// The held amount that a snapshot states for each wallet, less the holds that have been recounted so far.
pub(super) struct UncountedHolds(Vec<i128>);

impl UncountedHolds {
    pub fn count(&mut self, reader: &Reader, wallet: u32, units: i128) -> Result<(), SnapshotError> {
        self.0[wallet as usize] -= units;
        reader.check(self.0[wallet as usize] >= 0, "held amount below the sum of its holds")
    }

    pub fn finish(self, reader: &Reader) -> Result<(), SnapshotError> {
        reader.check(self.0.iter().all(|units| *units == 0), "held amount above the sum of its holds")
    }
}

impl Engine {
    /// Appends the payload of the snapshot's `FUND` section. With an owner, it has no sources, and no rates, wallets or
    /// withdrawals of other owners.
    pub fn write_funds(&self, owner: Option<&UserName>, out: &mut Vec<u8>) {
        Writer::append(out, |out| self.save_funds(owner.copied(), owner.is_none(), out));
    }

    /// Like [`Engine::write_funds`] for one owner, but with the sources.
    pub fn write_treasury_funds(&self, owner: UserName, out: &mut Vec<u8>) {
        Writer::append(out, |out| self.save_funds(Some(owner), true, out));
    }

    pub(super) fn save_funds(&self, owner: Option<UserName>, has_sources: bool, out: &mut Writer) {
        let funds = &self.funds;
        out.list(self.assets(), |out, asset| {
            out.bytes(&asset.name);
            out.u8(asset.decimals);
        });
        out.list(self.books.in_order().filter(|&book| funds.is_funded(book)), |out, book| {
            let funding = &funds.markets[book].funding;
            save_terms(self.books.terms(book), out);
            out.bytes(&funding.base.name);
            out.bytes(&funding.quote.name);
            save_rates(funding.rates, out);
            out.u32(funding.fee_cap as u32);
            out.flag(self.check_listed(book).is_err());
        });
        out.list(funds.rates.in_order(owner), |out, ((owner, instrument), rates)| {
            out.bytes(&owner);
            out.optional_u32(instrument);
            save_rates(rates, out);
        });
        out.list(funds.wallets.in_order(owner), |out, wallet| {
            save_wallet_id(funds.wallets.id(wallet), out);
            out.i128(funds.wallets[wallet].total);
            out.i128(funds.wallets[wallet].held);
        });
        out.list(funds.sources.iter().filter(|_| has_sources), |out, (name, source)| {
            out.bytes(name);
            out.u64(source.last_number);
            out.flag(!self.trades.skipped.is_empty());
            out.u64(source.restored_after);
        });
        let withdrawals: Vec<_> =
            owner.map_or_else(|| funds.withdrawals.all().collect(), |owner| funds.withdrawals.of(owner).collect());
        out.list(withdrawals, |out, ((source, number), withdrawal)| {
            out.bytes(&source);
            out.u64(number);
            save_wallet_id(&withdrawal.wallet, out);
            out.i128(withdrawal.amount.units);
        });
    }

    pub(super) fn load_funds(&mut self, reader: &mut Reader) -> Result<UncountedHolds, SnapshotError> {
        reader.sorted_list(Reader::name, |reader, name| {
            let asset = Asset { name, decimals: reader.u8()? };
            reader.check(self.define_asset(asset).is_ok(), "invalid asset")
        })?;
        reader.sorted_list(Reader::u32, |reader, id| self.load_market(reader, id))?;
        self.load_owner_rates(reader)?;
        let mut holds = self.load_wallets(reader)?;
        self.load_sources(reader)?;
        self.load_withdrawals(reader, &mut holds)?;
        reader.check(self.has_funds(), "empty funds")?;
        Ok(holds)
    }

    fn load_market(&mut self, reader: &mut Reader, id: u32) -> Result<(), SnapshotError> {
        let terms = load_terms(reader, id)?;
        let book = self.books.find(id).filter(|&book| *self.books.terms(book) == terms);
        let book = book.ok_or_else(|| reader.invalid("undefined instrument"))?;
        let (base, quote, rates, fee_cap) = (reader.name()?, reader.name()?, load_rates(reader)?, reader.u32()? as i32);
        let market = self.funds.new_market(&FundedInstrument { terms, base, quote, rates, fee_cap });
        self.funds.set_market(book, market.map_err(|_| reader.invalid("invalid funded instrument"))?);
        let is_retired = reader.flag()?;
        reader.check(is_retired == self.check_listed(book).is_err(), "wrong listing status")
    }

    fn load_owner_rates(&mut self, reader: &mut Reader) -> Result<(), SnapshotError> {
        reader.sorted_list(load_rates_key, |reader, (owner, instrument)| {
            let is_funded = |id| self.listed_book(id).is_ok_and(|book| self.funds.is_funded(book));
            reader.check(is_trading_owner(&owner) && instrument.is_none_or(is_funded), "invalid scope of fee rates")?;
            self.funds.set_rates((owner, instrument), Some(load_rates(reader)?));
            reader.check(self.funds.rates.count() <= OWNER_RATES_MAX, "too many fee rates")
        })
    }

    fn load_wallets(&mut self, reader: &mut Reader) -> Result<UncountedHolds, SnapshotError> {
        let funds = &mut self.funds;
        let (mut sums, mut holds, mut count) = (vec![0_i128; funds.assets.len()], Vec::new(), 0);
        reader.sorted_list(load_wallet_id, |reader, id| {
            let asset = *funds.assets.get(&id.asset).ok_or_else(|| reader.invalid("undefined asset"))?;
            reader.check(id.is_addressable() || id == asset.definition.external_wallet(), "invalid owner")?;
            let existing = funds.wallets.find(&id);
            reader.check(existing.is_some() || !funds.is_full(), "too many wallets")?;
            let (total, held) = (reader.i128()?, reader.i128()?);
            reader.check(held >= 0 && total >= held - asset.definition.max_units(), "balance out of range")?;
            let sum = &mut sums[asset.number as usize];
            *sum = sum.checked_add(total).ok_or_else(|| reader.invalid("balance out of range"))?;
            let wallet = existing.unwrap_or_else(|| funds.open_wallet(&id));
            funds.wallets.load_total(wallet, total);
            holds.resize(holds.len().max(wallet as usize + 1), 0);
            holds[wallet as usize] = held;
            count += 1;
            Ok(())
        })?;
        reader.check(count == funds.wallets.count(), "an asset lacks the venue's wallets")?;
        reader.check(sums.iter().all(|sum| *sum == 0), "an asset does not sum to zero")?;
        Ok(UncountedHolds(holds))
    }

    fn load_sources(&mut self, reader: &mut Reader) -> Result<(), SnapshotError> {
        reader.sorted_list(Reader::name, |reader, name| {
            reader.check(check::is_valid_symbol(&name) && self.funds.sources.len() < SOURCES_MAX, "invalid source")?;
            let last_number = reader.u64()?;
            reader.check((1..=ASSIGNED_ID_MAX).contains(&last_number), "transfer number out of range")?;
            let (is_restored, restored_after) = (reader.flag()?, reader.u64()?);
            let is_in_range = restored_after <= if is_restored { last_number } else { 0 };
            reader.check(is_in_range && is_restored != self.trades.skipped.is_empty(), "invalid restore mark")?;
            self.funds.sources.insert(name, Source { last_number, restored_after, ..Source::default() });
            Ok(())
        })
    }

    fn load_withdrawals(&mut self, reader: &mut Reader, holds: &mut UncountedHolds) -> Result<(), SnapshotError> {
        let load_id = |reader: &mut Reader| Ok((reader.name()?, reader.u64()?));
        reader.sorted_list(load_id, |reader, (source, number)| {
            reader.check((1..=self.last_transfer_number(&source)).contains(&number), "unassigned transfer number")?;
            let (funds, wallet) = (&mut self.funds, load_wallet_id(reader)?);
            let payer = funds.wallets.find(&wallet).filter(|_| wallet.is_addressable());
            let payer = payer.ok_or_else(|| reader.invalid("unknown wallet"))?;
            let (asset, units) = (funds.assets[&wallet.asset].definition, reader.i128()?);
            reader.check((1..=asset.max_units()).contains(&units), "invalid amount")?;
            holds.count(reader, payer, units)?;
            funds.wallets.add_held(payer, units);
            funds.wallets.pin(payer);
            let amount = Amount { units, decimals: asset.decimals };
            funds.withdrawals.add((source, number), Withdrawal { wallet, amount });
            reader.check(funds.withdrawals.count() <= WITHDRAWALS_MAX, "too many withdrawals")
        })
    }
}

/// The balance of one wallet.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct WalletBalance {
    /// The account, as given in orders.
    pub account: u32,
    /// The asset's name.
    pub asset: String,
    /// The total.
    pub total: Amount,
    /// The part of the total that is reserved for live orders and pending withdrawals.
    pub held: Amount,
}

/// Reads the wallets from the payload of [`Engine::write_funds`] for one owner.
pub fn read_balances(payload: &[u8]) -> Result<Vec<WalletBalance>, SnapshotError> {
    let (reader, mut assets, mut balances) = (&mut Reader::new(payload, *b"FUND"), Vec::new(), Vec::new());
    reader.sorted_list(Reader::name, |reader, name| reader.u8().map(|decimals| assets.push((name, decimals))))?;
    reader.sorted_list(Reader::u32, |reader, id| {
        let _ = (load_terms(reader, id)?, reader.name()?, reader.name()?, load_rates(reader)?, reader.u32()?);
        reader.flag().map(drop)
    })?;
    reader.sorted_list(load_rates_key, |reader, _| load_rates(reader).map(drop))?;
    reader.sorted_list(load_wallet_id, |reader, WalletId { account, asset, .. }| {
        let index = assets.binary_search_by_key(&asset, |(name, _)| *name);
        let (_, decimals) = assets[index.map_err(|_| reader.invalid("undefined asset"))?];
        let [total, held] = [reader.i128()?, reader.i128()?].map(|units| Amount { units, decimals });
        let asset = String::from_utf8_lossy(&asset).trim_end_matches('\0').into();
        balances.push(WalletBalance { account, asset, total, held });
        Ok(())
    })?;
    Ok(balances)
}

fn load_rates_key(reader: &mut Reader) -> Result<(UserName, Option<u32>), SnapshotError> {
    Ok((reader.name()?, reader.optional_u32()?))
}

fn save_wallet_id(id: &WalletId, out: &mut Writer) {
    out.bytes(&id.owner);
    out.u32(id.account);
    out.bytes(&id.asset);
}

fn load_wallet_id(reader: &mut Reader) -> Result<WalletId, SnapshotError> {
    Ok(WalletId { owner: reader.name()?, account: reader.u32()?, asset: reader.name()? })
}

pub(super) fn save_rates(rates: FeeRates, out: &mut Writer) {
    out.u32(rates.maker as u32);
    out.u32(rates.taker as u32);
}

/// Reads rates. They may exceed their instrument's cap, which can have been lowered since.
pub(super) fn load_rates(reader: &mut Reader) -> Result<FeeRates, SnapshotError> {
    let rates = FeeRates { maker: reader.u32()? as i32, taker: reader.u32()? as i32 };
    reader.check(rates.are_within(FEE_RATE_MAX), "invalid fee rates").map(|()| rates)
}
