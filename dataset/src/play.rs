//! Repeats a journal in another venue, live or in a backtest, where other traders take part.
//!
//! [`Player`] turns the recorded events into [`Step`]s, which depend on the recording alone. [`fills`] plays the steps
//! that trade, and gives other traders their part by price and time priority.

mod auctions;
pub mod fills;
mod hours;
mod imports;
mod instant;
mod nights;
mod player;
pub mod script;
mod start;
mod step;
mod totals;
mod units;

pub use hours::{DayEnd, TradingDay};
pub use instant::Execution;
pub use player::Player;
pub use start::accepts_orders;
pub use step::{Arrival, Auction, Maker, Message, Owner, Step, Sweep, Trade, is_within};
pub use totals::OrderTotals;
pub use units::Target;
