//! The books that are retired, and the earlier books of each amended instrument.

use crate::limits::{AMENDMENTS_MAX, SIZE_MULTIPLE_MAX};
use crate::protocol::command::{Decimal, Instrument};
use crate::protocol::optional::Optional;
use std::collections::BTreeMap;

/// The status of an instrument id. An id that is not listed is retired, which is final.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListingStatus {
    /// The id is in use.
    Listed,
    /// The instrument was delisted.
    Delisted,
    /// The instrument was relisted with new terms.
    Amended {
        /// Its new id.
        successor: u32,
    },
}

/// One book of an amended instrument. `tick` and `lot` are expressed in units common to all of its books.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Revision {
    pub book: u32,
    pub tick: i128,
    pub lot: i128,
}

impl Revision {
    /// Returns the revisions of these books, or `None` if there are too many or their sizes differ too much.
    pub(crate) fn of_books(books: &[(u32, &Instrument)]) -> Option<Vec<Self>> {
        let ticks = in_common_units(books.iter().map(|(_, terms)| terms.tick_size))?;
        let lots = in_common_units(books.iter().map(|(_, terms)| terms.lot_size))?;
        let revisions = books.iter().zip(ticks).zip(lots).map(|((&(book, _), tick), lot)| Self { book, tick, lot });
        (books.len() <= AMENDMENTS_MAX + 1).then(|| revisions.collect())
    }

    /// Returns the value of one tick of one lot.
    pub(crate) fn value(&self) -> i128 {
        self.tick * self.lot
    }
}

/// Divides the sizes by their greatest common divisor. Returns `None` if a result is too large.
fn in_common_units(sizes: impl Iterator<Item = Decimal> + Clone) -> Option<Vec<i128>> {
    let exponent = sizes.clone().map(|size| size.exponent).min()?;
    let integer =
        |size: Decimal| 10_i128.pow(size.exponent.abs_diff(exponent).into()).checked_mul(size.mantissa.into());
    let integers = sizes.map(integer).collect::<Option<Vec<_>>>()?;
    let unit = integers.iter().copied().fold(0, gcd);
    integers.iter().map(|size| Some(size / unit).filter(|multiple| *multiple <= SIZE_MULTIPLE_MAX)).collect()
}

fn gcd(left: i128, right: i128) -> i128 {
    if right == 0 { left } else { gcd(right, left % right) }
}

/// Converts a maximum from units of size `from` to units of size `to`. The result is rounded down and capped at
/// `highest`.
pub(crate) fn convert_maximum(maximum: Optional, from: i128, to: i128, highest: i64) -> Optional {
    maximum.get().map(|count| (i128::from(count) * from / to).min(highest.into()) as i64).into()
}

/// The status and the history of each book.
#[derive(Debug, Default)]
pub(crate) struct LifeCycles {
    retired: BTreeMap<u32, ListingStatus>,
    /// The revisions of each amended instrument, oldest first, keyed by its latest book.
    revisions: BTreeMap<u32, Vec<Revision>>,
}

impl LifeCycles {
    pub(crate) fn is_empty(&self) -> bool {
        self.retired.is_empty()
    }

    pub(crate) fn status(&self, book: u32) -> ListingStatus {
        self.retired.get(&book).copied().unwrap_or(ListingStatus::Listed)
    }

    pub(crate) fn retire(&mut self, book: u32, status: ListingStatus) {
        self.retired.insert(book, status);
        self.revisions.remove(&book);
    }

    /// Returns the revisions of the instrument whose current book is `book`. Empty if the instrument was never amended.
    pub(crate) fn revisions(&self, book: u32) -> &[Revision] {
        self.revisions.get(&book).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn set_revisions(&mut self, book: u32, revisions: Vec<Revision>) {
        self.revisions.insert(book, revisions);
    }

    /// Converts a risk limit to a book's `unit`. Limits are expressed in the sizes with which an instrument was first
    /// listed, so that an amendment neither loosens nor tightens them.
    pub(crate) fn limit(&self, book: u32, limit: Optional, unit: fn(&Revision) -> i128) -> Optional {
        match self.revisions(book) {
            [first, .., last] => convert_maximum(limit, unit(first), unit(last), i64::MAX),
            _ => limit,
        }
    }
}
