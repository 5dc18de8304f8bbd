//! What the venue knows of its trades: how many there were, and the last price of each book.

/// What the venue knows of its trades.
#[derive(Debug, Default)]
pub(crate) struct Trades {
    /// How many there have been, which is the id of the last.
    pub(crate) count: u64,
    /// The price of the last, in ticks.
    pub(crate) price: i64,
    /// By book: the price of the latest trade, 0 before the first.
    last_prices: Vec<i64>,
}

impl Trades {
    /// The id of the trade that happens now.
    #[inline]
    pub(crate) fn next_id(&mut self, price: i64) -> u64 {
        self.price = price;
        self.count += 1;
        self.count
    }

    /// How many there have been, which is the id of the last.
    pub(crate) fn count(&self) -> u64 {
        self.count
    }

    /// So many have been before a snapshot was made.
    pub(crate) fn set_count(&mut self, count: u64) {
        self.count = count;
    }

    /// The price of the latest trade in a book, in ticks.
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
