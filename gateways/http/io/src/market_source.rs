//! The books that a gateway serves. One thread maintains them, and others read them.

use gateways_io::books::ReceiverHandle;
use marketdata::HistorySnapshot;
use sequencer_io::clock::steady_ns;
use std::sync::{Arc, Mutex, PoisonError};
use web::market::cache::{MarketCache, MarketView};

#[derive(Default)]
struct Source {
    books: Arc<ReceiverHandle>,
    cache: MarketCache,
    /// Incremented each time books that were in use are replaced.
    generation: u64,
}

/// The books, with the cache of their changes.
#[derive(Default)]
pub struct MarketSource(Mutex<Source>);

impl MarketSource {
    /// Replaces the books.
    pub fn set_books(&self, books: Arc<ReceiverHandle>) {
        let mut source = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let generation = source.generation + u64::from(source.cache.has_books());
        *source = Source { books, cache: MarketCache::default(), generation };
    }

    /// Offers the publisher's price history to the cache.
    pub fn load_history(&self, snapshot: HistorySnapshot) {
        let mut source = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let Source { books, cache, .. } = &mut *source;
        let mut books = books.lock().unwrap_or_else(PoisonError::into_inner);
        let (lag_ns, receiver) = (books.lag_ns(steady_ns()), &mut books.receiver);
        cache.follow(receiver, lag_ns, steady_ns());
        cache.load_history(snapshot, receiver);
    }

    /// Calls `read` with the current view and the books' generation. The feed's thread is blocked meanwhile.
    pub fn read<T>(&self, read: impl FnOnce(MarketView, u64) -> T) -> T {
        let mut source = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let Source { books, cache, generation } = &mut *source;
        let mut books = books.lock().unwrap_or_else(PoisonError::into_inner);
        let (lag_ns, receiver) = (books.lag_ns(steady_ns()), &mut books.receiver);
        cache.follow(receiver, lag_ns, steady_ns());
        read(MarketView { cache, book: receiver.book() }, *generation)
    }
}
