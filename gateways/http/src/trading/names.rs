//! The JSON names of the venue's enum values, for requests and responses alike.

use engine::command::{OrdType, SelfTradePrevention, Side, TimeInForce};
use messages::liquidity::Liquidity;

/// A table of JSON names and their enum values.
pub type Names<T> = &'static [(&'static str, T)];

pub const SIDES: Names<Side> = &[("buy", Side::Buy), ("sell", Side::Sell)];

pub const TYPES: Names<OrdType> = &[
    ("limit", OrdType::Limit),
    ("market", OrdType::Market),
    ("stop", OrdType::Stop),
    ("stop_limit", OrdType::StopLimit),
];

pub const TIMES_IN_FORCE: Names<TimeInForce> = &[
    ("gtc", TimeInForce::GoodTillCancel),
    ("day", TimeInForce::Day),
    ("ioc", TimeInForce::ImmediateOrCancel),
    ("fok", TimeInForce::FillOrKill),
    ("gtd", TimeInForce::GoodTillDate),
    ("opg", TimeInForce::AtTheOpening),
    ("cls", TimeInForce::AtTheClose),
];

pub const SELF_TRADE_PREVENTIONS: Names<SelfTradePrevention> = &[
    ("none", SelfTradePrevention::None),
    ("cancel_newest", SelfTradePrevention::CancelNewest),
    ("cancel_oldest", SelfTradePrevention::CancelOldest),
    ("cancel_both", SelfTradePrevention::CancelBoth),
    ("decrement", SelfTradePrevention::Decrement),
];

pub const LIQUIDITIES: Names<Liquidity> =
    &[("maker", Liquidity::Added), ("taker", Liquidity::Removed), ("auction", Liquidity::Auction)];

/// Returns the name of a value. The null value gets the first name, which is the default.
pub fn name_of<T: PartialEq>(names: Names<T>, value: T) -> &'static str {
    names.iter().find(|(_, candidate)| *candidate == value).unwrap_or(&names[0]).0
}
