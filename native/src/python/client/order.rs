//! Encodes a command for sending. A `NewOrder` or a plain `CancelOrder` is read straight from its slots: after a pause,
//! when the caches are cold, Python's encoder takes longer than the node does. Anything unusual falls back to Python's
//! encoder, which has better error messages.

use crate::python::callback::call_python;
use crate::python::slots::Slots;
use client::publish::{binary_key, text_key};
use engine::message;
use engine::rows::{CommandRow, NO_PRICE, encode_command};
use messages::exec_inst::ExecInst;
use messages::optional_side::OptionalSide;
use messages::ord_type::OrdType;
use messages::self_trade_prevention::SelfTradePrevention;
use messages::side::Side;
use messages::time_in_force::TimeInForce;
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use pyo3::types::{PyBool, PyBytes, PyInt, PyString};
use std::ops::Deref;

/// Space for an extended order and its `Origin`.
const ORDER_BYTES_MAX: usize = 160;
const KEY_BYTES: usize = 16;

/// The SBE encoding of a command.
pub enum Body {
    Order([u8; ORDER_BYTES_MAX], usize),
    Other(Vec<u8>),
}

/// The arguments of a call that become the command's `Origin`.
#[derive(Clone, Copy)]
pub struct OriginArguments<'a, 'py> {
    pub key: &'a Bound<'py, PyAny>,
    pub key_life_s: &'a Bound<'py, PyAny>,
    pub next_in: &'a Bound<'py, PyAny>,
}

impl Deref for Body {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        match self {
            Self::Order(bytes, length) => &bytes[..*length],
            Self::Other(bytes) => bytes,
        }
    }
}

impl Body {
    #[inline]
    pub fn of(message: &Bound<PyAny>, origin: OriginArguments) -> PyResult<Self> {
        static ENCODE: PyOnceLock<Py<PyAny>> = PyOnceLock::new();
        if let Some(body) = Self::of_order(message, origin) {
            return Ok(body);
        }
        let encode = ENCODE.import(message.py(), "seriatim.client._origin", "encode")?;
        let bytes = call_python(encode, (message, origin.key, origin.key_life_s, origin.next_in))?;
        Ok(Self::Other(bytes.cast::<PyBytes>()?.as_bytes().into()))
    }

    #[inline]
    fn of_order(order: &Bound<PyAny>, origin: OriginArguments) -> Option<Self> {
        let mut bytes = [0; ORDER_BYTES_MAX];
        let length = write_order(order, &mut bytes).or_else(|| write_cancel(order, &mut bytes))?;
        let origin_length = write_origin(origin, &mut bytes[length..])?;
        Some(Self::Order(bytes, length + origin_length))
    }
}

/// Extracts an `int` or an `IntEnum` member. Returns `None` for any other type, or if the value does not fit `T`.
#[inline]
fn integer<'py, T: FromPyObjectOwned<'py>>(value: &Bound<'py, PyAny>) -> Option<T> {
    (value.is_instance_of::<PyInt>() && !value.is_instance_of::<PyBool>()).then(|| value.extract().ok())?
}

#[inline]
fn optional<'py, T: FromPyObjectOwned<'py>>(value: &Bound<'py, PyAny>) -> Option<Option<T>> {
    if value.is_none() { Some(None) } else { integer(value).map(Some) }
}

/// Converts `value` to a schema enum. Returns `None` if no variant has that value.
fn member<T: From<u8> + Into<u8> + Copy>(value: u8) -> Option<T> {
    Some(T::from(value)).filter(|member| (*member).into() == value)
}

/// Binds each field of a command to a variable of the same name. Returns `None` for an object of another class.
macro_rules! let_fields {
    ($class:literal { $($name:ident),* } = $command:expr) => {
        static SLOTS: PyOnceLock<Slots> = PyOnceLock::new();
        let import = || Slots::import($command.py(), "seriatim.engine", $class, &[$(stringify!($name)),*]);
        let slots = SLOTS.get_or_try_init($command.py(), import).ok()?;
        let command = slots.instance($command).filter(|_| $command.is_exact_instance(slots.class($command.py())))?;
        let mut values = (0..).map(|index| command.get(index));
        $(let $name = &values.next()??;)*
    };
}

#[inline]
fn write_cancel(cancel: &Bound<PyAny>, buffer: &mut [u8]) -> Option<usize> {
    let_fields!("CancelOrder" { orig_cl_ord_id, order_id, instrument, side } = cancel);
    let is_plain =
        integer::<u64>(order_id)? == 0 && instrument.is_none() && integer::<u8>(side)? == OptionalSide::Both as u8;
    let kind = messages::cancel_order_codec::SBE_TEMPLATE_ID as u8;
    let row = CommandRow { kind, orig_cl_ord_id: integer(orig_cl_ord_id)?, ..CommandRow::default() };
    is_plain.then(|| encode_command(&row, buffer))
}

#[inline]
fn write_order(order: &Bound<PyAny>, buffer: &mut [u8]) -> Option<usize> {
    let_fields!("NewOrder" {
        cl_ord_id, instrument, side, quantity, price, ord_type, time_in_force, account, stop_price, display_quantity,
        minimum_quantity, expire_time_ns, self_trade_group, post_only, self_trade_prevention
    } = order);
    let row = CommandRow {
        kind: messages::new_order_codec::SBE_TEMPLATE_ID as u8,
        side: integer(side)?,
        ord_type: integer(ord_type)?,
        time_in_force: integer(time_in_force)?,
        instrument: integer(instrument)?,
        account: integer(account)?,
        cl_ord_id: integer(cl_ord_id)?,
        price: optional(price)?.unwrap_or(NO_PRICE),
        quantity: integer(quantity)?,
        ..CommandRow::default()
    };
    let (stop_price, expire_time_ns) = (optional(stop_price)?, optional(expire_time_ns)?);
    let (display, minimum) = (optional(display_quantity)?, optional(minimum_quantity)?);
    let (group, prevention) = (integer(self_trade_group)?, integer::<u8>(self_trade_prevention)?);
    let post_only = post_only.cast::<PyBool>().ok()?.is_true();
    if [stop_price, expire_time_ns, display, minimum] == [None; 4] && (group, prevention, post_only) == (0, 0, false) {
        return Some(encode_command(&row, buffer));
    }
    let (side, ord_type): (Side, OrdType) = (member(row.side)?, member(row.ord_type)?);
    let (time_in_force, prevention): (TimeInForce, SelfTradePrevention) =
        (member(row.time_in_force)?, member(prevention)?);
    Some(message!(new_order_extended_codec::NewOrderExtendedEncoder, buffer, |fields| {
        fields.cl_ord_id(row.cl_ord_id).instrument(row.instrument).account(row.account).price(row.price);
        fields.order_qty(row.quantity).side(side).ord_type(ord_type).time_in_force(time_in_force);
        fields.stop_px_opt(stop_price).display_qty_opt(display).min_qty_opt(minimum).expire_time_opt(expire_time_ns);
        fields.self_trade_group(group).self_trade_prevention(prevention).instructions(ExecInst::new(post_only.into()))
    }))
}

#[inline]
fn write_origin(OriginArguments { key, key_life_s, next_in }: OriginArguments, buffer: &mut [u8]) -> Option<usize> {
    if key.is_none() && next_in.is_none() {
        return Some(0);
    }
    let next_in = optional(next_in).filter(|next_in| !matches!(next_in, Some(0 | u64::MAX)))?;
    let (key, life_ns) = if key.is_none() { ([0; KEY_BYTES], 0) } else { (command_key(key)?, life_ns(key_life_s)?) };
    Some(message!(origin_codec::OriginEncoder, buffer, |origin| origin
        .next_in_opt(next_in)
        .key(&key)
        .key_life(life_ns)))
}

/// Returns a `bytes` key of `KEY_BYTES` unchanged, and hashes any other. `None` if it is empty or all zeros.
fn command_key(key: &Bound<PyAny>) -> Option<[u8; KEY_BYTES]> {
    match key.cast::<PyBytes>() {
        Ok(bytes) => binary_key(bytes.as_bytes()),
        Err(_) => text_key(key.cast::<PyString>().ok()?.to_str().ok()?.as_bytes()),
    }
}

/// Converts seconds to nanoseconds. The upper bound of 9e9 s keeps the result within an `i64`. Python's `None` gives 0,
/// for the venue's default.
fn life_ns(key_life_s: &Bound<PyAny>) -> Option<i64> {
    if key_life_s.is_none() {
        return Some(0);
    }
    let is_number = key_life_s.is_instance_of::<pyo3::types::PyFloat>() || key_life_s.is_instance_of::<PyInt>();
    let seconds = is_number.then(|| key_life_s.extract::<f64>().ok())??;
    (1e-9..9e9).contains(&seconds).then_some((seconds * 1e9) as i64)
}

#[pyfunction]
pub(super) fn encode_order(
    order: &Bound<PyAny>,
    key: &Bound<PyAny>,
    key_life_s: &Bound<PyAny>,
    next_in: &Bound<PyAny>,
) -> Option<Vec<u8>> {
    Body::of_order(order, OriginArguments { key, key_life_s, next_in }).map(|body| body.to_vec())
}
