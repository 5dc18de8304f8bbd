//! The commands that the gateway sends to the venue.

use crate::trading::body::{ChangeBody, OrderBody};
use crate::trading::client_order_id::{CL_ORD_ID_RANGE, append_client_order_id};
use crate::trading::orders::{KEYED, OrderTracker};
use crate::trading::problem::Problem;
use engine::command::{Command, ExtendedOrder, OrderRef};
use engine::encode_order_command;
use engine::event::RejectReason;
use engine::extensions::Extensions;
use engine::limits::COMMAND_BODY_BYTES_MAX;
use engine::logic::{EXTENSIONS, SCHEMA_VERSION_OF_KEYS};
use gateways::addressing::for_logic_version;
use gateways::instruments::Instruments;
use messages::boolean::Boolean;
use sha2::{Digest, Sha256};
use std::ops::Range;

/// Byte range of the schema version in a message header. Up to logic version 6 the checksum of a keyed command covers
/// these bytes, so orders always carry [`SCHEMA_VERSION_OF_KEYS`]; their messages have not changed since.
const VERSION_RANGE: Range<usize> = 6..8;

/// Returns a command without effect, whose checksum is stable across upgrades.
pub(super) fn no_op() -> Vec<u8> {
    let mut bytes = [0; COMMAND_BODY_BYTES_MAX];
    let length = engine::message!(set_numbers_codec::SetNumbersEncoder, bytes, |it| {
        it.next_in_opt(None).restarts(Boolean::False)
    });
    bytes[VERSION_RANGE].copy_from_slice(&SCHEMA_VERSION_OF_KEYS.to_le_bytes());
    bytes[..length].to_vec()
}

/// A new order that is ready to be encoded.
#[derive(Debug, PartialEq, Eq)]
pub struct NewOrderCommand {
    order: ExtendedOrder,
    client_order_id: Option<String>,
    /// The hash of the Idempotency-Key and the order's position in its list.
    key_hash: Option<[u8; 32]>,
}

impl NewOrderCommand {
    /// Prepares the order at `index` of a request. The Idempotency-Key `key` is also its default client order id.
    pub fn new(body: &OrderBody, key: Option<&[u8]>, index: usize, instruments: &Instruments) -> Result<Self, Problem> {
        Ok(Self::of(body.resolve(instruments)?, body, key, index))
    }

    /// Returns all that [`Self::new`] may have returned for this order, at any time in the history of its symbol.
    pub fn variants(
        body: &OrderBody,
        key: &[u8],
        index: usize,
        instruments: &Instruments,
    ) -> Vec<Result<Self, Problem>> {
        let orders = instruments.find_all(body.symbol.as_bytes()).map(|terms| body.resolve_in(terms));
        let commands = orders.map(|order| order.map(|order| Self::of(order, body, Some(key), index)));
        commands.chain([Err(Problem::unknown_instrument(&body.symbol))]).collect()
    }

    fn of(order: ExtendedOrder, body: &OrderBody, key: Option<&[u8]>, index: usize) -> Self {
        let hash = |key| Sha256::new().chain_update((index as u64).to_le_bytes()).chain_update(key).finalize().into();
        Self {
            order,
            client_order_id: body.client_order_id.as_deref().map(str::to_owned).or_else(|| key.map(header_text)),
            key_hash: key.map(hash),
        }
    }

    /// Encodes the command. Without a key the order takes the session's next `cl_ord_id`.
    pub fn encode(&self, orders: &mut OrderTracker) -> Vec<u8> {
        self.encode_with(|| orders.next_cl_ord_id())
    }

    /// Encodes the command of an order that has a key.
    pub fn encode_keyed(&self) -> Vec<u8> {
        self.encode_with(|| unreachable!("the order has a key"))
    }

    /// With a key every retry must have the same bytes, so the `cl_ord_id` is a hash. The hash covers the terms too,
    /// because the key may be reused while an older order is live.
    fn encode_with(&self, next_cl_ord_id: impl FnOnce() -> u64) -> Vec<u8> {
        let mut command = encode(&self.order.into());
        command[VERSION_RANGE].copy_from_slice(&SCHEMA_VERSION_OF_KEYS.to_le_bytes());
        if let Some(id) = &self.client_order_id {
            append_client_order_id(&mut command, id);
        }
        let cl_ord_id = match self.key_hash {
            Some(key_hash) => keyed_id(&Sha256::new().chain_update(key_hash).chain_update(&command).finalize()),
            None => next_cl_ord_id(),
        };
        command[CL_ORD_ID_RANGE].copy_from_slice(&cl_ord_id.to_le_bytes());
        command
    }
}

/// The reason why a cancel or a replace is not sent.
#[derive(Debug, PartialEq, Eq)]
pub enum NotSent {
    /// The request is invalid.
    Invalid(Problem),
    /// The venue would reject it.
    Rejected(RejectReason),
    /// The order's instrument is newer than the listings.
    UnknownInstrument,
}

/// Encodes the cancel of an order for a node with this logic version.
pub fn cancel(order_id: u64, orders: &OrderTracker, logic_version: u32) -> Result<Vec<u8>, NotSent> {
    encode_for_order(Command::CancelExtended(OrderRef::by_order_id(order_id)), order_id, orders, logic_version)
}

/// Encodes the replace that the body of a PATCH requests. The order keeps its `cl_ord_id`, so a cancel that races with
/// it finds the order under any logic version.
pub fn replace(
    order_id: u64,
    body: &[u8],
    orders: &OrderTracker,
    instruments: &Instruments,
    logic_version: u32,
) -> Result<Vec<u8>, NotSent> {
    let change = ChangeBody::parse(body).map_err(NotSent::Invalid)?;
    // `now` is the order's current state.
    let order = &orders.find(order_id).ok_or(NotSent::Rejected(RejectReason::UnknownOrder))?.now;
    let terms = instruments.get(order.instrument).ok_or(NotSent::UnknownInstrument)?;
    let replace = change.resolve(order_id, order.busted, terms).map_err(NotSent::Invalid)?;
    let command = encode_for_order(Command::ReplaceExtended(replace), order_id, orders, logic_version)?;
    let depends_on_busts = logic_version >= EXTENSIONS && !replace.quantity.is_none();
    Ok(if depends_on_busts { with_known_busts(command, order.busted) } else { command })
}

fn with_known_busts(mut command: Vec<u8>, lots: i64) -> Vec<u8> {
    Extensions { known_busts: Some(lots), ..Extensions::default() }.append_to(&mut command);
    command
}

/// Returns what [`replace`] returned before each of the order's busts, and below [`EXTENSIONS`].
pub fn replaces_before_busts(
    order_id: u64,
    body: &[u8],
    orders: &OrderTracker,
    instruments: &Instruments,
) -> Vec<Vec<u8>> {
    let Some(order) = orders.find(order_id) else { return Vec::new() };
    let before = |busted| {
        let terms = instruments.get(order.now.instrument)?;
        let replace = ChangeBody::parse(body).ok()?.resolve(order_id, busted, terms).ok()?;
        Some(encode(&Command::ReplaceExtended(replace)))
    };
    // Count backwards, because an earlier release's checkpoint has the total but not the busts. Those after the
    // order's end are not part of the total.
    let busts = orders.holdings.busts.get(&order_id).into_iter().flatten().rev();
    let while_live = busts.filter(|bust| order.end_seq == 0 || bust.seq <= order.end_seq);
    let totals = while_live.scan(order.now.busted, |total, bust| {
        *total -= bust.quantity;
        Some(*total)
    });
    let earlier = totals.filter(|total| *total > 0).chain((order.now.busted > 0).then_some(0));
    let forms = earlier.filter_map(|busted| Some([with_known_busts(before(busted)?, busted), before(busted)?]));
    forms.flatten().chain(before(order.now.busted)).collect()
}

fn encode_for_order(
    command: Command,
    order_id: u64,
    orders: &OrderTracker,
    logic_version: u32,
) -> Result<Vec<u8>, NotSent> {
    if order_id == 0 {
        return Err(NotSent::Rejected(RejectReason::UnknownOrder));
    }
    let view = orders.find(order_id).map(|known| &known.now);
    for_logic_version(command, logic_version, view).map(|command| encode(&command)).map_err(NotSent::Rejected)
}

pub(super) fn encode(command: &Command) -> Vec<u8> {
    let mut bytes = vec![0; COMMAND_BODY_BYTES_MAX];
    let length = encode_order_command(command, &mut bytes);
    bytes.truncate(length);
    bytes
}

/// Returns the `cl_ord_id` of an order with an idempotency key, given a hash.
pub(super) fn keyed_id(hash: &[u8]) -> u64 {
    u64::from_le_bytes(std::array::from_fn(|index| hash[index])) | KEYED
}

/// Decodes a header value, which clients send in UTF-8 or Latin-1.
fn header_text(value: &[u8]) -> String {
    str::from_utf8(value).map_or_else(|_| value.iter().copied().map(char::from).collect(), str::to_owned)
}
