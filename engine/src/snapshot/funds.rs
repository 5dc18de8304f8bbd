//! The snapshot section of funds, which is also the response to a funds query.

use super::funds_entries::{FundsEntry, for_each_entry};
use super::instruments::save_terms;
use super::{Reader, SnapshotError, Writer};
use crate::engine::Engine;
use crate::limits::{ASSIGNED_ID_MAX, OWNER_RATES_MAX, SOURCES_MAX, WITHDRAWALS_MAX};
use crate::protocol::command::{FeeRates, FundedInstrument, SourceName, WalletId};
use crate::rules::check;
use crate::venue::funds::{Source, Withdrawal, is_trading_owner};
use crate::venue::users::UserName;
use std::collections::BTreeMap;

/// The held amount that a snapshot states for each wallet, less the holds that have been recounted so far.
pub(super) struct UncountedHolds(Vec<i128>);

impl UncountedHolds {
    fn set(&mut self, wallet: u32, held: i128) {
        self.0.resize(self.0.len().max(wallet as usize + 1), 0);
        self.0[wallet as usize] = held;
    }

    pub fn count(&mut self, reader: &Reader, wallet: u32, units: i128) -> Result<(), SnapshotError> {
        let held = self.0.get_mut(wallet as usize).filter(|held| **held >= units);
        *held.ok_or_else(|| reader.invalid("held amount below the sum of its holds"))? -= units;
        Ok(())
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
        let (mut holds, mut wallet_count, mut sums) = (UncountedHolds(Vec::new()), 0, BTreeMap::new());
        for_each_entry(reader, |reader, entry| match entry {
            FundsEntry::Asset(asset) => reader.check(self.define_asset(asset).is_ok(), "invalid asset"),
            FundsEntry::Instrument { definition, is_retired } => self.load_market(reader, &definition, is_retired),
            FundsEntry::Rates { owner, instrument, rates } => self.load_owner_rates(reader, owner, instrument, rates),
            FundsEntry::Wallet { id, total, held } => {
                let sum: &mut i128 = sums.entry(id.asset).or_default();
                *sum = sum.checked_add(total.units).ok_or_else(|| reader.invalid("balance out of range"))?;
                wallet_count += 1;
                self.load_wallet(reader, &id, total.units, held.units).map(|wallet| holds.set(wallet, held.units))
            }
            FundsEntry::Source { name, last_number, restored_after } => {
                self.load_source(reader, name, last_number, restored_after)
            }
            FundsEntry::Withdrawal { source, number, wallet, amount } => {
                self.load_withdrawal(reader, (source, number), Withdrawal { wallet, amount }, &mut holds)
            }
        })?;
        reader.check(wallet_count == self.funds.wallets.count(), "an asset lacks the venue's wallets")?;
        reader.check(sums.values().all(|sum| *sum == 0), "an asset does not sum to zero")?;
        reader.check(self.has_funds(), "empty funds")?;
        Ok(holds)
    }

    fn load_market(
        &mut self,
        reader: &Reader,
        funded: &FundedInstrument,
        is_retired: bool,
    ) -> Result<(), SnapshotError> {
        let book = self.books.find(funded.terms.id).filter(|&book| *self.books.terms(book) == funded.terms);
        let book = book.ok_or_else(|| reader.invalid("undefined instrument"))?;
        let market = self.funds.new_market(funded);
        self.funds.set_market(book, market.map_err(|_| reader.invalid("invalid funded instrument"))?);
        reader.check(is_retired == self.check_listed(book).is_err(), "wrong listing status")
    }

    fn load_owner_rates(
        &mut self,
        reader: &Reader,
        owner: UserName,
        instrument: Option<u32>,
        rates: FeeRates,
    ) -> Result<(), SnapshotError> {
        let is_funded = |id| self.listed_book(id).is_ok_and(|book| self.funds.is_funded(book));
        reader.check(is_trading_owner(&owner) && instrument.is_none_or(is_funded), "invalid scope of fee rates")?;
        self.funds.set_rates((owner, instrument), Some(rates));
        reader.check(self.funds.rates.count() <= OWNER_RATES_MAX, "too many fee rates")
    }

    /// Returns the wallet's number.
    fn load_wallet(&mut self, reader: &Reader, id: &WalletId, total: i128, held: i128) -> Result<u32, SnapshotError> {
        let funds = &mut self.funds;
        let asset = funds.assets[&id.asset].definition;
        reader.check(id.is_addressable() || *id == asset.external_wallet(), "invalid owner")?;
        let existing = funds.wallets.find(id);
        reader.check(existing.is_some() || !funds.is_full(), "too many wallets")?;
        reader.check(held >= 0 && total >= held - asset.max_units(), "balance out of range")?;
        let wallet = existing.unwrap_or_else(|| funds.open_wallet(id));
        funds.wallets.load_total(wallet, total);
        Ok(wallet)
    }

    fn load_source(
        &mut self,
        reader: &Reader,
        name: SourceName,
        last_number: u64,
        restored_after: Option<u64>,
    ) -> Result<(), SnapshotError> {
        reader.check(check::is_valid_symbol(&name) && self.funds.sources.len() < SOURCES_MAX, "invalid source")?;
        reader.check((1..=ASSIGNED_ID_MAX).contains(&last_number), "transfer number out of range")?;
        let (is_restored, restored_after) = (restored_after.is_some(), restored_after.unwrap_or(0));
        let is_valid = restored_after <= last_number && is_restored != self.trades.skipped.is_empty();
        reader.check(is_valid, "invalid restore mark")?;
        self.funds.sources.insert(name, Source { last_number, restored_after, ..Source::default() });
        Ok(())
    }

    fn load_withdrawal(
        &mut self,
        reader: &Reader,
        (source, number): (SourceName, u64),
        withdrawal: Withdrawal,
        holds: &mut UncountedHolds,
    ) -> Result<(), SnapshotError> {
        reader.check((1..=self.last_transfer_number(&source)).contains(&number), "unassigned transfer number")?;
        let (funds, wallet, units) = (&mut self.funds, withdrawal.wallet, withdrawal.amount.units);
        let payer = funds.wallets.find(&wallet).filter(|_| wallet.is_addressable());
        let payer = payer.ok_or_else(|| reader.invalid("unknown wallet"))?;
        reader.check((1..=funds.assets[&wallet.asset].definition.max_units()).contains(&units), "invalid amount")?;
        holds.count(reader, payer, units)?;
        funds.wallets.add_held(payer, units);
        funds.wallets.pin(payer);
        funds.withdrawals.add((source, number), withdrawal);
        reader.check(funds.withdrawals.count() <= WITHDRAWALS_MAX, "too many withdrawals")
    }
}

fn save_wallet_id(id: &WalletId, out: &mut Writer) {
    out.bytes(&id.owner);
    out.u32(id.account);
    out.bytes(&id.asset);
}

pub(super) fn save_rates(rates: FeeRates, out: &mut Writer) {
    out.u32(rates.maker as u32);
    out.u32(rates.taker as u32);
}
