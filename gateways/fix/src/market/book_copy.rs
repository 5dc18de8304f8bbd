//! Copies of books, so that the thread that maintains the books is not blocked while messages are written.

use crate::market::statistics::{StatisticsByType, statistics};
use marketdata::message::{Side, TradingPhase};
use marketdata::summary::{Amount, DaySummary};
use marketdata::{Book, Level};
use std::cmp::Reverse;

/// Number of copies whose buffers are kept between cycles.
const COPIES_RETAINED: usize = 64;

/// A request to copy a book.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CopyRequest {
    /// Instrument id.
    pub instrument: u32,
    /// Number of levels per side.
    pub depth: usize,
}

/// A book as of the last copy.
#[derive(Debug, Default)]
pub struct BookCopy {
    instrument: u32,
    /// Bids and offers, best first; at least as deep as requested.
    pub sides: [Vec<Level>; 2],
    /// The instrument's statistics.
    pub statistics: StatisticsByType,
    /// Last trade price.
    pub last: Option<Amount>,
    /// Trading phase.
    pub phase: TradingPhase,
}

/// The copies of one cycle, sorted by instrument.
#[derive(Debug, Default)]
pub struct BookCopies {
    /// Only the first `count` are valid.
    buffers: Vec<BookCopy>,
    count: usize,
}

impl BookCopies {
    /// Replaces the copies with those of the requested books.
    pub fn copy(&mut self, book: &Book, requests: &mut Vec<CopyRequest>) {
        self.count = 0;
        requests.sort_unstable_by_key(|copy_request| (copy_request.instrument, Reverse(copy_request.depth)));
        requests.dedup_by_key(|copy_request| copy_request.instrument); // keeps the deepest
        for CopyRequest { instrument, depth } in requests.drain(..) {
            let Some(listing) = book.listing(instrument) else { continue };
            if self.count == self.buffers.len() {
                self.buffers.push(BookCopy::default());
            }
            let copy = &mut self.buffers[self.count];
            for (levels, side) in copy.sides.iter_mut().zip([Side::Buy, Side::Sell]) {
                levels.clear();
                levels.extend(book.levels(instrument, side).take(depth));
            }
            let day = DaySummary::of(listing, book).values;
            (copy.instrument, copy.statistics) = (instrument, statistics(listing, &day));
            (copy.last, copy.phase) = (day.close, listing.phase);
            self.count += 1;
        }
        self.buffers.truncate(self.count.max(COPIES_RETAINED));
    }

    /// Returns the copy of an instrument's book, if it was requested.
    pub fn get(&self, instrument: u32) -> Option<&BookCopy> {
        let copies = &self.buffers[..self.count];
        copies.binary_search_by_key(&instrument, |copy| copy.instrument).ok().map(|index| &copies[index])
    }
}
