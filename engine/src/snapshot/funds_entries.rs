//! Parses the `FUND` section, for an engine that loads a snapshot and for a client that has queried the funds.

use super::instruments::load_terms;
use super::{FUNDS, Reader, SnapshotError};
use crate::limits::FEE_RATE_MAX;
use crate::protocol::command::{Asset, FeeRates, FundedInstrument, SourceName, WalletId};
use crate::protocol::fees::Amount;
use crate::venue::users::UserName;
use std::collections::BTreeMap;

/// An entry of the section. The kinds follow each other in this order, and each is sorted.
#[derive(Clone, Copy, Debug)]
pub enum FundsEntry {
    /// An asset.
    Asset(Asset),
    /// A funded instrument.
    Instrument {
        /// Its terms, assets and current rates.
        definition: FundedInstrument,
        /// True if it was amended or delisted.
        is_retired: bool,
    },
    /// An owner's own fee rates.
    Rates {
        /// The user or tenant.
        owner: UserName,
        /// `None` for all instruments.
        instrument: Option<u32>,
        /// The rates.
        rates: FeeRates,
    },
    /// A wallet, whose asset was an earlier entry.
    Wallet {
        /// Its owner, account and asset.
        id: WalletId,
        /// The total.
        total: Amount,
        /// The part of the total that is reserved.
        held: Amount,
    },
    /// A source of transfers.
    Source {
        /// Its name.
        name: SourceName,
        /// The last number that it has consumed.
        last_number: u64,
        /// Its last number at the latest restore, if there was one.
        restored_after: Option<u64>,
    },
    /// A pending withdrawal, whose asset was an earlier entry.
    Withdrawal {
        /// Its source.
        source: SourceName,
        /// Its number.
        number: u64,
        /// The wallet that pays.
        wallet: WalletId,
        /// The amount.
        amount: Amount,
    },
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

/// Passes each entry in the payload of [`crate::Engine::write_funds`] to `visit`.
pub fn read_funds(payload: &[u8], mut visit: impl FnMut(FundsEntry)) -> Result<(), SnapshotError> {
    Reader::read_payload(payload, FUNDS, |reader| {
        for_each_entry(reader, |_, entry| {
            visit(entry);
            Ok(())
        })
    })
}

/// Reads the wallets from the payload of [`crate::Engine::write_funds`] for one owner.
pub fn read_balances(payload: &[u8]) -> Result<Vec<WalletBalance>, SnapshotError> {
    let mut balances = Vec::new();
    read_funds(payload, |entry| {
        if let FundsEntry::Wallet { id, total, held } = entry {
            let asset = String::from_utf8_lossy(&id.asset).trim_end_matches('\0').into();
            balances.push(WalletBalance { account: id.account, asset, total, held });
        }
    })?;
    Ok(balances)
}

pub(super) fn for_each_entry(
    reader: &mut Reader,
    mut visit: impl FnMut(&Reader, FundsEntry) -> Result<(), SnapshotError>,
) -> Result<(), SnapshotError> {
    let mut decimals_by_asset = BTreeMap::new();
    reader.sorted_list(Reader::name, |reader, name| {
        let decimals = reader.u8()?;
        decimals_by_asset.insert(name, decimals);
        visit(reader, FundsEntry::Asset(Asset { name, decimals }))
    })?;
    let load_amount = |reader: &mut Reader, wallet: &WalletId| {
        let decimals = *decimals_by_asset.get(&wallet.asset).ok_or_else(|| reader.invalid("undefined asset"))?;
        Ok(Amount { units: reader.i128()?, decimals })
    };
    reader.sorted_list(Reader::u32, |reader, id| {
        let (terms, base, quote) = (load_terms(reader, id)?, reader.name()?, reader.name()?);
        let (rates, fee_cap, is_retired) = (load_rates(reader)?, reader.u32()? as i32, reader.flag()?);
        let definition = FundedInstrument { terms, base, quote, rates, fee_cap };
        visit(reader, FundsEntry::Instrument { definition, is_retired })
    })?;
    let load_scope = |reader: &mut Reader| Ok((reader.name()?, reader.optional_u32()?));
    reader.sorted_list(load_scope, |reader, (owner, instrument)| {
        let rates = load_rates(reader)?;
        visit(reader, FundsEntry::Rates { owner, instrument, rates })
    })?;
    reader.sorted_list(load_wallet_id, |reader, id| {
        let (total, held) = (load_amount(reader, &id)?, load_amount(reader, &id)?);
        visit(reader, FundsEntry::Wallet { id, total, held })
    })?;
    reader.sorted_list(Reader::name, |reader, name| {
        let (last_number, is_restored, mark) = (reader.u64()?, reader.flag()?, reader.u64()?);
        reader.check(is_restored || mark == 0, "absent value is not zero")?;
        visit(reader, FundsEntry::Source { name, last_number, restored_after: is_restored.then_some(mark) })
    })?;
    let load_transfer_id = |reader: &mut Reader| Ok((reader.name()?, reader.u64()?));
    reader.sorted_list(load_transfer_id, |reader, (source, number)| {
        let wallet = load_wallet_id(reader)?;
        let amount = load_amount(reader, &wallet)?;
        visit(reader, FundsEntry::Withdrawal { source, number, wallet, amount })
    })
}

fn load_wallet_id(reader: &mut Reader) -> Result<WalletId, SnapshotError> {
    Ok(WalletId { owner: reader.name()?, account: reader.u32()?, asset: reader.name()? })
}

/// Reads rates. They may exceed their instrument's cap, which can have been lowered since.
pub(super) fn load_rates(reader: &mut Reader) -> Result<FeeRates, SnapshotError> {
    let rates = FeeRates { maker: reader.u32()? as i32, taker: reader.u32()? as i32 };
    reader.check(rates.are_within(FEE_RATE_MAX), "invalid fee rates").map(|()| rates)
}
