//! Model of the assets, the funded instruments and the fee rates, as the accepted commands define them.

use super::ledger::{Name, text};
use engine::UserName;
use engine::command::{Command, FeeRates, FundedInstrument, FundsCommand, Instrument, SetFees};
use std::collections::BTreeMap;

/// Returns `rate` millionths of a value, rounded toward zero.
pub fn fee(value: i128, rate: i32) -> i128 {
    value * i128::from(rate) / 1_000_000
}

/// A funded instrument.
#[derive(Clone, Default)]
pub struct Market {
    pub base: Name,
    pub quote: Name,
    pub quote_decimals: u8,
    pub fee_cap: i32,
    /// Base units in a lot.
    pub lot_units: i128,
    /// Quote units in a tick times a lot.
    tick_units: i128,
    rates: FeeRates,
    owners_rates: BTreeMap<UserName, FeeRates>,
}

impl Market {
    /// Returns a value in quote units.
    pub fn value(&self, ticks: i64, lots: i64) -> i128 {
        i128::from(ticks) * i128::from(lots) * self.tick_units
    }
}

/// The terms on which funded trades settle.
#[derive(Default)]
pub struct Terms {
    decimals: BTreeMap<Name, u8>,
    markets: BTreeMap<u32, Market>,
    /// For all instruments.
    owners_rates: BTreeMap<UserName, FeeRates>,
}

impl Terms {
    pub fn has_assets(&self) -> bool {
        !self.decimals.is_empty()
    }

    pub fn market(&self, instrument: u32) -> Option<&Market> {
        self.markets.get(&instrument)
    }

    /// Returns the rates that an owner pays in a market.
    pub fn rates(&self, market: &Market, owner: UserName) -> FeeRates {
        let rates = market.owners_rates.get(&owner).or(self.owners_rates.get(&owner)).unwrap_or(&market.rates);
        FeeRates { maker: rates.maker.min(market.fee_cap), taker: rates.taker.min(market.fee_cap) }
    }

    /// Converts an amount that the engine has accepted, which must be a positive whole number of units.
    pub fn units(&self, asset: Name, mantissa: i128, exponent: i32) -> Result<i128, String> {
        let units = self.decimals.get(&asset).and_then(|decimals| {
            let shift = exponent + i32::from(*decimals);
            let scale = 10_i128.checked_pow(shift.unsigned_abs())?;
            if shift >= 0 { mantissa.checked_mul(scale) } else { (mantissa % scale == 0).then(|| mantissa / scale) }
        });
        let invalid = || format!("the invalid amount {mantissa}e{exponent} {} was accepted", text(&asset));
        units.filter(|units| *units > 0).ok_or_else(invalid)
    }

    /// Applies a command that the engine has accepted.
    pub fn accepted(&mut self, command: &Command) -> Result<(), String> {
        match *command {
            Command::Funds(FundsCommand::DefineAsset(asset)) => {
                _ = self.decimals.entry(asset.name).or_insert(asset.decimals)
            }
            Command::Funds(FundsCommand::DefineInstrument(FundedInstrument { terms, base, quote, rates, fee_cap })) => {
                let known = self.markets.remove(&terms.id).unwrap_or_default();
                self.list(&terms, Market { base, quote, fee_cap, rates, ..known })?;
            }
            Command::Funds(FundsCommand::SetFees(set)) => self.set_fees(&set).ok_or("invalid fees were accepted")?,
            Command::AmendInstrument(amend) => {
                if let Some(market) = self.market(amend.instrument) {
                    self.list(&amend.successor, market.clone())?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn list(&mut self, instrument: &Instrument, market: Market) -> Result<(), String> {
        let [tick, lot] = [instrument.tick_size, instrument.lot_size]
            .map(|size| (i128::from(size.mantissa), i32::from(size.exponent)));
        let lot_units = self.units(market.base, lot.0, lot.1)?;
        let tick_units = self.units(market.quote, tick.0 * lot.0, tick.1 + lot.1)?;
        let quote_decimals = self.decimals[&market.quote];
        self.markets.insert(instrument.id, Market { lot_units, tick_units, quote_decimals, ..market });
        Ok(())
    }

    fn set_fees(&mut self, set: &SetFees) -> Option<()> {
        let rates = set.maker.zip(set.taker).map(|(maker, taker)| FeeRates { maker, taker });
        let Some(owner) = set.owner else {
            self.markets.get_mut(&set.instrument?)?.rates = rates?;
            return Some(());
        };
        let owners_rates = match set.instrument {
            Some(id) => &mut self.markets.get_mut(&id)?.owners_rates,
            None => &mut self.owners_rates,
        };
        match rates {
            Some(rates) => owners_rates.insert(owner, rates),
            None => owners_rates.remove(&owner),
        };
        Some(())
    }
}
