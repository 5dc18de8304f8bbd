//! Order books: live orders indexed by price and time, by client order id and by owner, and the matching algorithm.
//! Commands and pre-trade controls are handled in `rules`.

pub mod auction;
pub mod books;
pub mod busted_lots;
pub mod dry_run;
pub mod ladder;
pub mod matching;
pub mod order_ids;
pub mod orders;
pub mod owners;
pub mod prefetcher;
pub mod reporter;
pub mod self_trade;
pub mod special;
pub mod taker;
