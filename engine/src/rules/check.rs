//! Stateless validation of command values.

use crate::limits::{
    EXPONENT_MAX, GRACE_MAX_NS, ICEBERG_SLICES_MAX, INSTRUMENTS_MAX, OFFSETS_PER_TICK, PRICE_MAX_TICKS,
    QUANTITY_MAX_LOTS, RATE_INTERVAL_MAX_NS, RATE_INTERVAL_MIN_NS,
};
use crate::logic::{AUCTION_ORDERS, CONFIRMED_LOGONS, KEEP_GOOD_TILL, VENUE_CONTROLS};
use crate::protocol::command::{
    Attributes, CancelOn, ConfigureSession, Decimal, ExecInst, Instrument, NewOrder, Optional, OptionalSide, OrdType,
    OrderMinimums, ReportTrade, RiskScope, SelfTradePrevention, SetInstrumentRules, SetLimits, Side, TimeInForce,
    TradeKind,
};
use crate::protocol::event::RejectReason;

type CheckResult = Result<(), RejectReason>;

/// Validates a price in ticks.
#[inline]
pub fn price(ticks: i64) -> CheckResult {
    if (1..=PRICE_MAX_TICKS).contains(&ticks) { Ok(()) } else { reject(RejectReason::InvalidPrice) }
}

/// Validates a quantity in lots.
#[inline]
pub fn quantity(lots: i64) -> CheckResult {
    if (1..=QUANTITY_MAX_LOTS).contains(&lots) { Ok(()) } else { reject(RejectReason::InvalidQuantity) }
}

/// Returns `Err(reason)`. Marked cold to keep rejects out of the hot path's code.
#[cold]
pub fn reject<T>(reason: RejectReason) -> Result<T, RejectReason> {
    Err(reason)
}

/// Validates the basic fields of a new order. The first invalid one determines the reject reason.
#[inline]
pub fn terms(order: &NewOrder, logic_version: u32) -> CheckResult {
    if order.side == Side::NullVal {
        return Err(RejectReason::InvalidSide);
    }
    let has_venue_controls = logic_version >= VENUE_CONTROLS;
    let needs_price = match order.ord_type {
        OrdType::Market => false,
        OrdType::Limit => true,
        OrdType::Stop if has_venue_controls => false,
        OrdType::StopLimit if has_venue_controls => true,
        _ => return Err(RejectReason::InvalidOrdType),
    };
    match order.time_in_force {
        TimeInForce::GoodTillCancel | TimeInForce::ImmediateOrCancel | TimeInForce::FillOrKill => {}
        TimeInForce::Day | TimeInForce::GoodTillDate if has_venue_controls => {}
        TimeInForce::AtTheOpening | TimeInForce::AtTheClose
            if logic_version >= AUCTION_ORDERS && order.ord_type == OrdType::Limit => {}
        _ => return Err(RejectReason::InvalidTimeInForce),
    }
    match order.price {
        Some(ticks) if needs_price => price(ticks)?,
        None if !needs_price => {}
        // A market order with a price was probably meant to be a limit order.
        _ => return Err(RejectReason::InvalidPrice),
    }
    quantity(order.quantity)
}

/// Rejects a plain order that lacks a required attribute: a stop price or an expire time.
pub fn no_attributes(order: &NewOrder) -> CheckResult {
    if is_stop(order.ord_type) {
        Err(RejectReason::InvalidStopPrice)
    } else if order.time_in_force == TimeInForce::GoodTillDate {
        Err(RejectReason::InvalidExpireTime)
    } else {
        Ok(())
    }
}

/// Validates the attributes of an otherwise valid order. The first invalid one determines the reject reason.
pub fn attributes(order: &NewOrder, attributes: &Attributes, now_ns: i64) -> CheckResult {
    let require = |is_valid: bool, reason| if is_valid { Ok(()) } else { Err(reason) };
    let (is_stop_order, can_rest) = (is_stop(order.ord_type), may_rest(order));
    let is_fill_or_kill = order.time_in_force == TimeInForce::FillOrKill;
    let none_or = |value: Optional, is_valid: &dyn Fn(i64) -> bool| value.get().is_none_or(is_valid);
    let minimum = attributes.minimum_quantity;

    let stop_price = attributes.stop_price;
    require(
        is_stop_order != stop_price.is_none() && none_or(stop_price, &|ticks| price(ticks).is_ok()),
        RejectReason::InvalidStopPrice,
    )?;
    let display_fits = |lots: i64| can_rest && is_valid_display(lots, order.quantity) && lots <= order.quantity;
    require(none_or(attributes.display_quantity, &display_fits), RejectReason::InvalidDisplayQuantity)?;
    let minimum_fits = |lots: i64| !is_fill_or_kill && !is_stop_order && (1..=order.quantity).contains(&lots);
    require(none_or(minimum, &minimum_fits), RejectReason::InvalidMinimumQuantity)?;
    let is_good_till_date = order.time_in_force == TimeInForce::GoodTillDate;
    require(
        is_good_till_date != attributes.expire_time_ns.is_none()
            && none_or(attributes.expire_time_ns, &|time_ns| time_ns > now_ns),
        RejectReason::InvalidExpireTime,
    )?;
    let prevention = attributes.self_trade_prevention;
    let mut known_flags = ExecInst(0);
    known_flags.set_post_only(attributes.instructions.get_post_only());
    let may_post = can_rest && !is_stop_order && minimum.is_none();
    let may_decrement = !is_fill_or_kill && minimum.is_none();
    require(
        attributes.instructions == known_flags
            && (!known_flags.get_post_only() || may_post)
            && prevention != SelfTradePrevention::NullVal
            && (prevention != SelfTradePrevention::Decrement || may_decrement),
        RejectReason::InvalidInstructions,
    )
}

/// Returns true if an iceberg of `quantity` may have slices of `display_quantity`.
pub fn is_valid_display(display_quantity: i64, quantity: i64) -> bool {
    display_quantity >= 1 && display_quantity.saturating_mul(ICEBERG_SLICES_MAX) >= quantity
}

#[inline]
pub fn is_stop(ord_type: OrdType) -> bool {
    matches!(ord_type, OrdType::Stop | OrdType::StopLimit)
}

/// Returns true if an order's remainder can rest in the book; for a stop order, once it is triggered.
#[inline]
pub fn may_rest(order: &NewOrder) -> bool {
    matches!(order.ord_type, OrdType::Limit | OrdType::StopLimit) && is_resting_time_in_force(order.time_in_force)
}

/// Returns true if the time in force restricts an order to one auction.
#[inline]
pub fn is_auction_only(time_in_force: TimeInForce) -> bool {
    matches!(time_in_force, TimeInForce::AtTheOpening | TimeInForce::AtTheClose)
}

/// Returns true unless the time in force is immediate.
#[inline]
pub fn is_resting_time_in_force(time_in_force: TimeInForce) -> bool {
    !matches!(time_in_force, TimeInForce::ImmediateOrCancel | TimeInForce::FillOrKill)
}

/// Validates a reported trade. The first invalid field determines the reject reason.
pub fn reported_trade(report: &ReportTrade) -> CheckResult {
    if report.aggressor == OptionalSide::NullVal {
        return Err(RejectReason::InvalidSide);
    }
    trade_origin(report.kind, report.price_offset)?;
    price(report.price)?;
    quantity(report.quantity)
}

/// Validates the fields that only a reported trade has.
pub fn trade_origin(kind: TradeKind, price_offset: i8) -> CheckResult {
    match kind {
        TradeKind::Matched | TradeKind::NullVal => Err(RejectReason::Malformed),
        _ if price_offset.saturating_abs() > OFFSETS_PER_TICK / 2 => Err(RejectReason::InvalidPrice),
        _ => Ok(()),
    }
}

/// Validates an instrument definition.
pub fn instrument(terms: &Instrument) -> CheckResult {
    let is_valid = terms.id < INSTRUMENTS_MAX
        && is_valid_symbol(&terms.symbol)
        && is_valid_size(terms.tick_size)
        && is_valid_size(terms.lot_size);
    if is_valid { Ok(()) } else { Err(RejectReason::InvalidInstrument) }
}

/// Returns true for 1 to 16 graphic characters, padded with zeros.
pub fn is_valid_symbol(bytes: &[u8; 16]) -> bool {
    let length = bytes.iter().position(|&byte| byte == 0).unwrap_or(bytes.len());
    let (text, padding) = bytes.split_at(length);
    !text.is_empty() && text.iter().all(u8::is_ascii_graphic) && padding.iter().all(|&byte| byte == 0)
}

fn is_valid_size(size: Decimal) -> bool {
    size.mantissa > 0 && (-EXPONENT_MAX..=EXPONENT_MAX).contains(&size.exponent)
}

/// Returns true if all instrument rules are in range, and no lower bound is above its upper one.
pub fn are_rules_valid(rules: &SetInstrumentRules, minimums: OrderMinimums) -> bool {
    let within = |value: Optional, max| value.get().is_none_or(|value| (1..=max).contains(&value));
    let band = rules.band_low.get().zip(rules.band_high.get());
    band.is_none_or(|(low, high)| low <= high)
        && [rules.band_low, rules.band_high, rules.collar, rules.reference_price]
            .into_iter()
            .all(|price| within(price, PRICE_MAX_TICKS))
        && within(rules.order_quantity_max, QUANTITY_MAX_LOTS)
        && within(rules.order_value_max, i64::MAX)
        && within(minimums.quantity, rules.order_quantity_max.get().unwrap_or(QUANTITY_MAX_LOTS))
        && within(minimums.value, rules.order_value_max.get().unwrap_or(i64::MAX))
}

/// Returns true if all risk limits are in range.
pub fn are_limits_valid(limits: &SetLimits) -> bool {
    let within = |value: Optional, max| value.get().is_none_or(|value| (1..=max).contains(&value));
    let rate = match limits.messages_max {
        None => limits.rate_interval_ns == 0,
        Some(max) => max > 0 && (RATE_INTERVAL_MIN_NS..=RATE_INTERVAL_MAX_NS).contains(&limits.rate_interval_ns),
    };
    // Only sessions log on, so `cancel_on` does not apply to accounts.
    let cancel_on =
        limits.cancel_on.0 == 0 || (limits.scope == RiskScope::Session && has_only_known_bits(limits.cancel_on));
    within(limits.order_quantity_max, QUANTITY_MAX_LOTS)
        && within(limits.order_value_max, i64::MAX)
        && within(limits.position_max, QUANTITY_MAX_LOTS)
        && rate
        && cancel_on
}

/// Returns true if the session options are valid. A grace period requires cancel on disconnect.
pub fn are_session_options_valid(requested: &ConfigureSession, logic_version: u32) -> bool {
    let mut cancel_on = requested.cancel_on;
    // The unconfirmed-logon flag is valid only with a grace period; otherwise it counts as an unknown bit.
    if logic_version >= CONFIRMED_LOGONS && !requested.grace_ns.is_none() {
        cancel_on.set_unconfirmed_logon(false);
    }
    if logic_version >= KEEP_GOOD_TILL && (cancel_on.get_disconnect() || cancel_on.get_logoff()) {
        cancel_on.set_keep_good_till(false);
    }
    let within = |grace_ns| (1..=GRACE_MAX_NS).contains(&grace_ns) && requested.cancel_on.get_disconnect();
    has_only_known_bits(cancel_on) && requested.grace_ns.get().is_none_or(within)
}

/// Returns true if no bits other than disconnect and logoff are set.
pub fn has_only_known_bits(cancel_on: CancelOn) -> bool {
    let mut unknown_bits = cancel_on;
    unknown_bits.set_disconnect(false).set_logoff(false).0 == 0
}
