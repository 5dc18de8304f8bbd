//! Statistics of an instrument: the entry types other than levels and trades, with one entry each.

use marketdata::Listing;
use marketdata::summary::{Amount, Ohlcv};

/// `MDEntryType` (269) of each statistic: opening, high and low price, volume, indicative auction price, and imbalance.
pub const TYPES: [u8; 6] = *b"478BQA";

/// The value of a statistic. At least one field is set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Statistic {
    /// Price.
    pub price: Option<Amount>,
    /// Quantity; negative for a sell imbalance.
    pub quantity: Option<Amount>,
}

/// Statistics, indexed like [`TYPES`].
pub type StatisticsByType = [Option<Statistic>; TYPES.len()];

/// Returns the statistics of an instrument.
pub fn statistics(listing: &Listing, day: &Ohlcv) -> StatisticsByType {
    let (terms, indication) = (&listing.terms, listing.indication);
    let ticks = |count| Some(Amount { count, size: terms.tick_size });
    let lots = |count| Some(Amount { count, size: terms.lot_size });
    let price = |price: Option<Amount>| price.is_some().then_some(Statistic { price, quantity: None });
    let quantity = |quantity| Some(Statistic { price: None, quantity });
    [
        price(day.open),
        price(day.high),
        price(day.low),
        quantity(Some(day.volume)),
        indication.map(|auction| Statistic { price: ticks(auction.price), quantity: lots(auction.volume) }),
        indication.filter(|auction| auction.surplus != 0).and_then(|auction| quantity(lots(auction.surplus))),
    ]
}
