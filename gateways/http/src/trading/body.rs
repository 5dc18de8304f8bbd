//! The parser of request bodies: orders, lists of orders and changes. Parsing needs no instruments, and an error
//! refuses the whole request. Converting to ticks and lots comes second, and fails order by order.

use crate::limits::{CLIENT_ORDER_ID_CHARACTERS_MAX, ORDERS_MAX};
use crate::trading::amount::Amount;
use crate::trading::fields::{self, Field};
use crate::trading::names::{SELF_TRADE_PREVENTIONS, SIDES, TIMES_IN_FORCE, TYPES, name_of};
use crate::trading::problem::Problem;
use crate::trading::valid_json::{ValidJson, not_json};
use engine::command::{
    Attributes, Decimal as Size, ExtendedOrder, ExtendedReplace, Instrument, NewOrder, OrdType, OrderRef,
    SelfTradePrevention, Side, TimeInForce,
};
use gateways::instruments::Instruments;
use sha2::{Digest, Sha256};
use std::borrow::Cow;

const ORDER_FIELDS: [&str; 15] = [
    "instrument",
    "side",
    "quantity",
    "price",
    "stop_price",
    "type",
    "time_in_force",
    "expire_time",
    "display_quantity",
    "minimum_quantity",
    "post_only",
    "account",
    "self_trade_prevention",
    "self_trade_group",
    "client_order_id",
];
const CHANGE_FIELDS: [&str; 3] = ["price", "stop_price", "quantity"];

/// The body of `POST /orders`.
#[derive(Debug, PartialEq, Eq)]
#[expect(clippy::large_enum_variant, reason = "a single order is the common case, and is not boxed")]
pub enum Body<'a> {
    /// A JSON object.
    One(OrderBody<'a>),
    /// A JSON array.
    List(Vec<OrderBody<'a>>),
}

impl<'a> Body<'a> {
    /// Parses and validates the body.
    pub fn parse(body: &'a [u8]) -> Result<Self, Problem> {
        let json = json_of(body)?;
        let Some(items) = json.items().map(Vec::from_iter) else { return OrderBody::parse(json, None).map(Self::One) };
        if !(1..=ORDERS_MAX).contains(&items.len()) {
            return Err(Problem::invalid(format!("a list must have 1 to {ORDERS_MAX} orders, not {}", items.len())));
        }
        let orders = items.iter().enumerate().map(|(index, item)| OrderBody::parse(*item, Some(index)));
        orders.collect::<Result<_, _>>().map(Self::List)
    }
}

/// An order as the client wrote it.
#[derive(Debug, PartialEq, Eq)]
pub struct OrderBody<'a> {
    /// The client's own name for the order.
    pub client_order_id: Option<Cow<'a, str>>,
    /// Its text.
    pub(super) json: &'a str,
    pub(super) symbol: Cow<'a, str>,
    side: Side,
    quantity: Amount<'a>,
    price: Option<Amount<'a>>,
    stop_price: Option<Amount<'a>>,
    time_in_force: TimeInForce,
    expire_time_us: Option<i64>,
    display_quantity: Option<Amount<'a>>,
    minimum_quantity: Option<Amount<'a>>,
    post_only: bool,
    account: u32,
    self_trade_prevention: SelfTradePrevention,
    self_trade_group: u32,
}

impl<'a> OrderBody<'a> {
    pub(super) fn parse(json: ValidJson<'a>, index: Option<usize>) -> Result<Self, Problem> {
        let [
            instrument,
            side,
            quantity,
            price,
            stop_price,
            ord_type,
            time_in_force,
            expire_time,
            display_quantity,
            minimum_quantity,
            post_only,
            account,
            prevention,
            group,
            client_order_id,
        ] = &fields::read(json, &ORDER_FIELDS, index)?;
        let order = Self {
            json: json.text(),
            symbol: instrument.required(instrument.text()?)?,
            side: side.required(side.choice(SIDES)?)?,
            quantity: quantity.required(quantity.amount()?)?,
            price: price.amount()?,
            stop_price: stop_price.amount()?,
            time_in_force: time_in_force.choice(TIMES_IN_FORCE)?.unwrap_or(TimeInForce::GoodTillCancel),
            expire_time_us: expire_time.nullable().time_us()?,
            display_quantity: display_quantity.nullable().amount()?,
            minimum_quantity: minimum_quantity.nullable().amount()?,
            post_only: post_only.boolean()?.unwrap_or(false),
            account: account.integer()?.unwrap_or(0),
            self_trade_prevention: prevention.choice(SELF_TRADE_PREVENTIONS)?.unwrap_or(SelfTradePrevention::None),
            self_trade_group: group.integer()?.unwrap_or(0),
            client_order_id: client_order_id.nullable().text()?,
        };
        let is_valid = |id: &Cow<str>| (1..=CLIENT_ORDER_ID_CHARACTERS_MAX).contains(&id.chars().count());
        if !order.client_order_id.as_ref().is_none_or(is_valid) {
            return Err(client_order_id.invalid(&format!("must have 1 to {CLIENT_ORDER_ID_CHARACTERS_MAX} characters")));
        }
        order.check_type(ord_type)?;
        Ok(order)
    }

    /// Checks that a stated type agrees with the prices, so that a limit order with a missing price does not become a
    /// market order.
    fn check_type(&self, field: &Field) -> Result<(), Problem> {
        let Some(declared_type) = field.choice(TYPES)? else { return Ok(()) };
        let prices = [
            ("price", matches!(declared_type, OrdType::Limit | OrdType::StopLimit), self.price.is_some()),
            ("stop_price", matches!(declared_type, OrdType::Stop | OrdType::StopLimit), self.stop_price.is_some()),
        ];
        let Some((name, is_required, _)) = prices.into_iter().find(|(_, required, present)| required != present) else {
            return Ok(());
        };
        let (kind, verb) =
            (name_of(TYPES, declared_type).replace('_', " "), if is_required { "needs a" } else { "must not have a" });
        Err(field.invalid(&format!("a {kind} order {verb} {name}")))
    }

    /// Converts the order to ticks and lots, leaving `cl_ord_id` unset. The venue decides whether its terms are
    /// acceptable.
    pub fn resolve(&self, instruments: &Instruments) -> Result<ExtendedOrder, Problem> {
        self.resolve_in(
            instruments.find(self.symbol.as_bytes()).ok_or_else(|| Problem::unknown_instrument(&self.symbol))?,
        )
    }

    pub(super) fn resolve_in(&self, terms: &Instrument) -> Result<ExtendedOrder, Problem> {
        let order = NewOrder {
            cl_ord_id: 0,
            quantity: self.quantity.to_increments("quantity", terms.lot_size)?,
            price: optional_increments(&self.price, "price", terms.tick_size)?,
            instrument: terms.id,
            account: self.account,
            side: self.side,
            ord_type: match (&self.price, &self.stop_price) {
                (Some(_), None) => OrdType::Limit,
                (None, None) => OrdType::Market,
                (None, Some(_)) => OrdType::Stop,
                (Some(_), Some(_)) => OrdType::StopLimit,
            },
            time_in_force: self.time_in_force,
        };
        let mut attributes = Attributes {
            stop_price: optional_increments(&self.stop_price, "stop_price", terms.tick_size)?.into(),
            display_quantity: optional_increments(&self.display_quantity, "display_quantity", terms.lot_size)?.into(),
            minimum_quantity: optional_increments(&self.minimum_quantity, "minimum_quantity", terms.lot_size)?.into(),
            expire_time_ns: self.expire_time_us.map(expire_time_ns).transpose()?.into(),
            self_trade_group: self.self_trade_group,
            self_trade_prevention: self.self_trade_prevention,
            ..Attributes::NONE
        };
        attributes.instructions.set_post_only(self.post_only);
        Ok(ExtendedOrder { order, attributes })
    }
}

/// Returns the SHA-256 of a list, independent of its JSON formatting and of which instruments exist. The log stores it,
/// so it must never change for a list that is valid today.
pub fn digest(orders: &[OrderBody]) -> [u8; 32] {
    let mut hash = Sha256::new();
    let mut add = |part: &[u8]| {
        hash.update((part.len() as u64).to_le_bytes());
        hash.update(part);
    };
    for order in orders {
        add(order.symbol.as_bytes());
        add(order.client_order_id.as_deref().unwrap_or_default().as_bytes());
        add(order.quantity.canonical().as_bytes());
        for amount in [&order.price, &order.stop_price, &order.display_quantity, &order.minimum_quantity] {
            add(amount.as_ref().map(Amount::canonical).unwrap_or_default().as_bytes());
        }
        add(&order.expire_time_us.unwrap_or(i64::MIN).to_le_bytes());
        add(&order.account.to_le_bytes());
        add(&order.self_trade_group.to_le_bytes());
        add(&[order.side as u8, order.time_in_force as u8, order.self_trade_prevention as u8, order.post_only.into()]);
    }
    hash.finalize().into()
}

/// The body of `PATCH /orders/ID`. A field that is left out stays as it is.
#[derive(Debug, PartialEq, Eq)]
pub struct ChangeBody<'a> {
    price: Option<Amount<'a>>,
    stop_price: Option<Amount<'a>>,
    quantity: Option<Amount<'a>>,
}

impl<'a> ChangeBody<'a> {
    /// Parses and validates the body.
    pub fn parse(body: &'a [u8]) -> Result<Self, Problem> {
        let [price, stop_price, quantity] = fields::read(json_of(body)?, &CHANGE_FIELDS, None)?;
        match (price.amount()?, stop_price.amount()?, quantity.amount()?) {
            (None, None, None) => Err(Problem::invalid("a change needs a price, a stop_price or a quantity")),
            (price, stop_price, quantity) => Ok(Self { price, stop_price, quantity }),
        }
    }

    /// Builds the replace for an order of which `busted` lots were traded and then busted. The engine still counts
    /// those in the order's total; the client does not.
    pub fn resolve(&self, order_id: u64, busted: i64, terms: &Instrument) -> Result<ExtendedReplace, Problem> {
        let price = optional_increments(&self.price, "price", terms.tick_size)?;
        let stop_price = optional_increments(&self.stop_price, "stop_price", terms.tick_size)?;
        let quantity = optional_increments(&self.quantity, "quantity", terms.lot_size)?;
        Ok(ExtendedReplace {
            price: price.into(),
            stop_price: stop_price.into(),
            quantity: quantity.map(|lots| if lots > 0 { lots.saturating_add(busted) } else { lots }).into(),
            ..ExtendedReplace::of(OrderRef::by_order_id(order_id))
        })
    }
}

/// Validates a body, and strips the byte order mark that some Windows programs write.
fn json_of(body: &[u8]) -> Result<ValidJson<'_>, Problem> {
    let text = str::from_utf8(body).map_err(not_json)?;
    ValidJson::parse(text.strip_prefix('\u{feff}').unwrap_or(text))
}

fn optional_increments(amount: &Option<Amount>, name: &str, size: Size) -> Result<Option<i64>, Problem> {
    amount.as_ref().map(|amount| amount.to_increments(name, size)).transpose()
}

fn expire_time_ns(time_us: i64) -> Result<i64, Problem> {
    time_us.checked_mul(1_000).ok_or_else(|| Problem {
        status: 409,
        code: "out_of_range".into(),
        message: "expire_time is outside the years 1678 to 2261".into(),
    })
}
