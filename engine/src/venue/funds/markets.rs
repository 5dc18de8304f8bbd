//! The funded books, with the constants that turn ticks and lots into units.

use super::Funds;
use super::records::Funding;
use super::scales::{HoldScale, TradeScale};
use crate::limits::{TICK_LOT_EXPONENT_MAX, TICK_LOT_MANTISSA_MAX};
use crate::protocol::command::{FeeRates, FundedInstrument, Instrument, WalletId, WideDecimal};
use crate::protocol::event::RejectReason;
use crate::protocol::fees::FillFees;
use crate::venue::users::UserName;

/// The terms of a funded book.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Market {
    pub funding: Funding,
    pub instrument: u32,
    /// Numbers of the assets that buys and sells spend: quote, then base.
    pub assets: [u32; 2],
    /// The venue's wallet for fees in the quote asset.
    pub fees_wallet: u32,
    /// For buys, then sells.
    scales: [HoldScale; 2],
    pub(super) trade_scale: TradeScale,
    /// The terms of a fill without fees.
    no_fees: FillFees,
}

impl Market {
    #[inline(always)]
    pub fn scale(&self, ladder: u32) -> &HoldScale {
        &self.scales[ladder as usize % 2]
    }

    #[inline(always)]
    pub fn fill_fees(&self, rates: FeeRates) -> FillFees {
        self.no_fees.with_rates(rates.taker, rates.maker)
    }

    /// Returns the quote and the base wallet of an account.
    pub fn wallet_ids(&self, owner: UserName, account: u32) -> [WalletId; 2] {
        [self.funding.quote, self.funding.base].map(|asset| WalletId { owner, account, asset: asset.name })
    }

    /// Returns the definition of an instrument with these assets and fees.
    pub fn definition(&self, terms: Instrument) -> FundedInstrument {
        let Funding { base, quote, rates, fee_cap, .. } = self.funding;
        FundedInstrument { terms, base: base.name, quote: quote.name, rates, fee_cap }
    }
}

impl Funds {
    pub fn set_market(&mut self, book: u32, market: Market) {
        let markets = &mut self.markets.0;
        markets.resize(markets.len().max(book as usize + 1), None);
        markets[book as usize] = Some(Box::new(market));
        self.rates.invalidate_caches();
    }

    /// Validates the assets, sizes and fees of an instrument whose terms are valid.
    pub fn new_market(&self, instrument: &FundedInstrument) -> Result<Market, RejectReason> {
        let FundedInstrument { terms, base, quote, rates, fee_cap } = *instrument;
        let (base, quote) = self.assets.get(&base).zip(self.assets.get(&quote)).ok_or(RejectReason::UnknownAsset)?;
        let (assets, base, quote) = ([quote.number, base.number], base.definition, quote.definition);
        if base == quote {
            return Err(RejectReason::InvalidAsset);
        }
        let (tick, lot) = (terms.tick_size, terms.lot_size);
        let product = i128::from(tick.mantissa) * i128::from(lot.mantissa);
        let units = [(base, lot.mantissa.into(), lot.exponent), (quote, product, tick.exponent + lot.exponent)]
            .map(|(asset, mantissa, exponent)| Some(asset.amount(WideDecimal::new(mantissa, exponent))?.units));
        let [Some(lot_units), Some(tick_lot_units)] = units else { return Err(RejectReason::InexactSizes) };
        let (mantissa, exponent) = WideDecimal::new(tick_lot_units, 0).normalized();
        if mantissa > TICK_LOT_MANTISSA_MAX || exponent > TICK_LOT_EXPONENT_MAX {
            return Err(RejectReason::InexactSizes);
        }
        if !rates.are_within(fee_cap) {
            return Err(RejectReason::InvalidFees);
        }
        Ok(Market {
            funding: Funding { base, quote, rates, fee_cap, lot_units, tick_lot_units },
            instrument: terms.id,
            assets,
            fees_wallet: self.wallets.existing(&quote.fees_wallet()),
            scales: [
                HoldScale::new(tick_lot_units, fee_cap, quote.max_units()),
                HoldScale::new(lot_units, 0, base.max_units()),
            ],
            trade_scale: TradeScale::new(lot_units, tick_lot_units),
            no_fees: FillFees::new(0, 0, mantissa as u32, exponent as u8, quote.decimals),
        })
    }
}

/// The markets by book. A retired book keeps its market, because its trades can still be busted.
#[derive(Debug, Default)]
pub(crate) struct Markets(Vec<Option<Box<Market>>>);

impl Markets {
    #[inline(always)]
    pub fn get(&self, book: u32) -> Option<&Market> {
        self.0.get(book as usize)?.as_deref()
    }
}

impl std::ops::Index<u32> for Markets {
    type Output = Market;
    #[inline(always)]
    fn index(&self, book: u32) -> &Market {
        self.get(book).expect("the book is funded")
    }
}
