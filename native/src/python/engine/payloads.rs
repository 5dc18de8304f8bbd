//! The snapshot sections that are also responses to queries: funds, customers and credentials.

use super::fields::{TermsFields, name_text, parse, terms_fields};
use crate::python::buffer::Buffer;
use engine::command::{FundedInstrument, KeyHash, SecretDigest, WalletId};
use engine::fees::Amount;
use engine::snapshot::{self, CustomerEntry, FundsEntry};
use pyo3::prelude::*;

/// Units and decimals.
type AmountFields = (i128, u8);
/// Owner, account and asset.
type WalletFields = (String, u32, String);
/// Maker rate, taker rate and cap, in millionths.
type RateFields = (i32, i32, i32);
/// Hash, read-only flag, requests per second and orders per second.
type KeyFields = (KeyHash, bool, u32, u32);
/// Name, status, valid keys and revoked keys.
type CustomerFields = (String, u8, Vec<KeyFields>, Vec<KeyHash>);
/// Owner, status, secret and the secret that was listed last.
type BindingFields = (String, u8, SecretDigest, SecretDigest);
/// Alias, owner and gateway.
type AliasFields = (String, String, u64);

/// The entries of a `FUND` payload, by kind.
#[derive(Default, IntoPyObject)]
pub struct FundsFields {
    assets: Vec<(String, u8)>,
    instruments: Vec<(TermsFields, String, String, RateFields)>,
    retired: Vec<u32>,
    fees: Vec<(String, Option<u32>, i32, i32)>,
    balances: Vec<(WalletFields, AmountFields, AmountFields)>,
    sources: Vec<(String, u64, Option<u64>)>,
    withdrawals: Vec<(String, u64, WalletFields, AmountFields)>,
}

impl FundsFields {
    fn push(&mut self, entry: FundsEntry) {
        let wallet = |id: WalletId| (name_text(&id.owner), id.account, name_text(&id.asset));
        let units = |amount: Amount| (amount.units, amount.decimals);
        match entry {
            FundsEntry::Asset(asset) => self.assets.push((name_text(&asset.name), asset.decimals)),
            FundsEntry::Instrument { definition, is_retired } => {
                let FundedInstrument { terms, base, quote, rates, fee_cap } = definition;
                let rates = (rates.maker, rates.taker, fee_cap);
                self.instruments.push((terms_fields(&terms), name_text(&base), name_text(&quote), rates));
                self.retired.extend(is_retired.then_some(terms.id));
            }
            FundsEntry::Rates { owner, instrument, rates } => {
                self.fees.push((name_text(&owner), instrument, rates.maker, rates.taker));
            }
            FundsEntry::Wallet { id, total, held } => self.balances.push((wallet(id), units(total), units(held))),
            FundsEntry::Source { name, last_number, restored_after } => {
                self.sources.push((name_text(&name), last_number, restored_after));
            }
            FundsEntry::Withdrawal { source, number, wallet: id, amount } => {
                self.withdrawals.push((name_text(&source), number, wallet(id), units(amount)));
            }
        }
    }
}

#[pyfunction]
pub fn read_funds(py: Python<'_>, payload: Buffer<'_, u8>) -> PyResult<FundsFields> {
    parse(py, &payload, |payload| {
        let mut fields = FundsFields::default();
        snapshot::read_funds(payload, |entry| fields.push(entry)).map(|()| fields)
    })
}

#[pyfunction]
pub fn read_customers(py: Python<'_>, payload: Buffer<'_, u8>) -> PyResult<(u64, Vec<CustomerFields>)> {
    parse(py, &payload, |payload| {
        let mut customers = Vec::new();
        let revision = snapshot::read_customers(payload, |CustomerEntry { name, status, keys, revoked }| {
            let keys = keys.iter().map(|key| (key.hash, key.read_only, key.requests_per_second, key.orders_per_second));
            customers.push((name_text(&name), status as u8, keys.collect(), revoked));
        })?;
        Ok((revision, customers))
    })
}

#[pyfunction]
pub fn read_credentials(py: Python<'_>, payload: Buffer<'_, u8>) -> PyResult<(Vec<BindingFields>, Vec<AliasFields>)> {
    parse(py, &payload, |payload| {
        let credentials = snapshot::read_credentials(payload)?;
        let (bindings, aliases) = (credentials.bindings.into_iter(), credentials.aliases.into_iter());
        Ok((
            bindings.map(|(owner, status, secret, listed)| (name_text(&owner), status as u8, secret, listed)).collect(),
            aliases.map(|(alias, owner, gateway)| (name_text(&alias), name_text(&owner), gateway)).collect(),
        ))
    })
}
