//! Turns an exchange's market data into the blocks of a journal. Readers of each format produce [`row::MarketRow`]s,
//! and [`importer::Importer`] turns these into the commands that keep the engine's book equal to the exchange's.

mod accounting;
mod depth;
mod executions;
mod fill_reports;
pub mod importer;
pub mod itch;
pub mod log_builder;
mod lookahead;
mod order_ids;
mod phases;
pub mod reported_trades;
pub mod row;
mod snapshots;
mod stale_orders;
mod tape;
mod trade_sides;

pub(crate) use phases::AUCTION_DURATION_MAX_NS;
