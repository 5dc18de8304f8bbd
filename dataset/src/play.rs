//! Repeats a journal in another venue, live or in a backtest, where other traders take part.
//!
//! [`Player`] turns the recorded events into [`Step`]s, which depend on the recording alone. [`fills`] plays the steps
//! that trade, and gives other traders their part by price and time priority.

mod auctions;
pub mod fills;
mod hours;
mod imports;
mod instant;
mod player;
pub mod script;
mod step;
mod totals;
mod units;

pub use hours::{DayEnd, Hours};
pub use player::Player;
pub use step::{Arrival, Auction, Maker, Message, Owner, Step, Sweep, Trade, is_within, opposite};
pub use totals::Totals;
pub use units::Target;
