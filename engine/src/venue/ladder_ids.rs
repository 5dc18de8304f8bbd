//! The numbering of ladders: two for each book, bids first.

use crate::protocol::command::Side;

/// Returns the ladder for one side of a book.
#[inline]
pub fn ladder_of(book: u32, side: Side) -> u32 {
    book << 1 | u32::from(side == Side::Sell)
}

/// Returns the other ladder of the same book.
#[inline]
pub fn opposite(ladder: u32) -> u32 {
    ladder ^ 1
}

#[inline]
pub fn book_of(ladder: u32) -> u32 {
    ladder / 2
}

#[inline]
pub fn side_of(ladder: u32) -> Side {
    if ladder & 1 == 0 { Side::Buy } else { Side::Sell }
}
