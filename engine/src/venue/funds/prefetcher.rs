//! Prefetches the wallets of upcoming orders, in the manner of `book::prefetcher`. With thousands of owners, an order
//! otherwise waits for two dependent cache misses: the numbers of its wallets, and the wallets.

use super::Funds;
use crate::protocol::command::PrefetchHint;

/// Number of wallets below which they stay in the cache and prefetching does not pay.
const WALLETS_MIN: usize = 4_096;
/// Number of consecutive unfunded orders after which prefetching stops, because it would only slow them.
const UNFUNDED_ORDERS_MAX: u64 = 16;
/// Number of commands between the two stages.
const STRIDE: usize = 8;

#[derive(Debug, Default)]
pub(super) struct WalletPrefetcher {
    /// The indexes in the wallet cache that were prefetched last.
    indexes: [u32; STRIDE],
    hints: usize,
    /// Instrument of the last hinted new order. It is the guess for a cancel, which names none.
    instrument: u32,
    /// The order id at which prefetching stops.
    end_order_id: u64,
}

impl Funds {
    /// Returns true if the wallets are too many for the cache.
    #[inline]
    pub fn has_many_wallets(&self) -> bool {
        self.wallets.count() >= WALLETS_MIN
    }

    /// Returns true if there are many wallets, and recent orders have used them.
    #[inline]
    pub fn should_prefetch(&self, last_order_id: u64) -> bool {
        self.has_many_wallets() && last_order_id < self.prefetcher.end_order_id
    }

    /// Notes that the order after `last_order_id` is funded.
    #[inline(always)]
    pub fn keep_prefetching(&mut self, last_order_id: u64) {
        self.prefetcher.end_order_id = last_order_id.wrapping_add(1 + UNFUNDED_ORDERS_MAX);
    }

    /// Adds the next upcoming command and advances the pipeline. `book_of` resolves an instrument id.
    #[inline(always)]
    pub fn prefetch_wallets(&mut self, hint: Option<PrefetchHint>, book_of: impl Fn(u32) -> Option<u32>) {
        let WalletPrefetcher { indexes, hints, instrument, .. } = &mut self.prefetcher;
        *hints = hints.wrapping_add(1);
        let index = &mut indexes[*hints % STRIDE];
        self.cache.candidates(*index).into_iter().for_each(|wallet| self.wallets.prefetch(wallet));
        let Some(PrefetchHint { session, account, terms, .. }) = hint else { return };
        *instrument = terms.map_or(*instrument, |(instrument, ..)| instrument);
        if let Some(book) = book_of(*instrument).filter(|&book| self.markets.get(book).is_some()) {
            *index = self.cache.prefetch(session, account, book);
        }
    }
}
