//! Trade ids, and the last price of each book.

use std::ops::RangeInclusive;

#[derive(Debug, Default)]
pub(crate) struct Trades {
    /// The last trade id. Equal to the number of trades unless a restore has skipped ids.
    pub(crate) last_id: u64,
    /// The ids that restores have skipped, ascending. Each length is a multiple of `TRADES_KEPT`, so that consecutive
    /// trades stay neighbours in the ring of bustable trades.
    pub(crate) skipped: Vec<RangeInclusive<u64>>,
    /// Price of the last trade in any book, in ticks.
    pub(crate) price: i64,
    /// By book: the price of the latest trade, 0 before the first.
    last_prices: Vec<i64>,
}

impl Trades {
    /// Records a trade at `price` and returns its id.
    #[inline]
    pub(crate) fn next_id(&mut self, price: i64) -> u64 {
        self.price = price;
        self.last_id += 1;
        self.last_id
    }

    /// Returns the number of trades.
    pub(crate) fn count(&self) -> u64 {
        self.count_through(self.last_id)
    }

    /// Returns the number of trades after this one, or `None` if no trade has this id.
    pub(crate) fn count_after(&self, id: u64) -> Option<u64> {
        let exists = (1..=self.last_id).contains(&id) && !self.skipped.iter().any(|ids| ids.contains(&id));
        exists.then(|| self.count() - self.count_through(id))
    }

    fn count_through(&self, id: u64) -> u64 {
        let earlier = self.skipped.iter().filter(|ids| *ids.end() <= id);
        id - earlier.map(|ids| ids.end() - ids.start() + 1).sum::<u64>()
    }

    /// Returns the price of the latest trade in a book, in ticks.
    pub(crate) fn last_price(&self, book: u32) -> Option<i64> {
        self.last_prices.get(book as usize).copied().filter(|&price| price != 0)
    }

    #[inline(always)]
    pub(crate) fn set_last_price(&mut self, book: u32, price: i64) {
        match self.last_prices.get_mut(book as usize) {
            Some(last) => *last = price,
            None => self.add_last_price(book, price),
        }
    }

    #[cold]
    fn add_last_price(&mut self, book: u32, price: i64) {
        self.last_prices.resize(book as usize, 0);
        self.last_prices.push(price);
    }
}
