//! The queries for a session's orders, the instruments and the balances, and the decoders of their responses.

use super::request::Request;
use super::{Freshness, Read, ReadError, Response, Variant};
use crate::error::Error;
use crate::link::{Link, Slot};
use crate::transport::Transport;
use engine::command::Decimal;
use engine::message;
use engine::rows::LiveOrderRow;
use engine::snapshot::{WalletBalance, read_balances};
use messages::boolean::Boolean;
use messages::follow_end::FollowEnd;
use messages::trading_phase::TradingPhase;
use messages::{ReadBuf, instruments_codec, session_orders_codec};
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};

/// The first schema versions whose recorders serve funds, and the order minimums of instruments.
const FUNDS_SCHEMA_VERSION: u16 = 7;
const MINIMUMS_SCHEMA_VERSION: u16 = 8;
/// Asks an older recorder for instruments with their successors.
const SUCCESSORS_TRAILER: &[u8] = b"lineages";
/// The lengths of an instrument's row, newest first: with minimums, with a successor, and with neither.
const LISTING_BYTES: [usize; 3] = [64, 48, 40];

/// A session's live orders after one of its events.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct SessionOrders {
    /// The oldest first.
    pub orders: Vec<LiveOrderRow>,
    /// The number of the last event that the orders reflect.
    pub last_event: u64,
}

/// An instrument, and its state.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Listing {
    /// The id that orders name.
    pub id: u32,
    /// The symbol.
    pub symbol: String,
    /// The unit of prices.
    pub tick_size: Decimal,
    /// The unit of quantities.
    pub lot_size: Decimal,
    /// The trading phase.
    pub phase: TradingPhase,
    /// False once the instrument is delisted, or amended and so replaced by its successor.
    pub is_listed: bool,
    /// The id that has replaced this one, or 0.
    pub successor: u32,
    /// The least quantity of an order in lots, or 0.
    pub quantity_min: i64,
    /// The least value of an order in ticks times lots, or 0.
    pub value_min: i64,
}

/// Returns the query for a session's live orders, as of its last event or a later one.
pub fn orders_query(link: &Link<impl Transport>, slot: Slot) -> Result<Read, Error> {
    if let Some(restored @ Error::Restored { .. }) = link.session(slot).final_failure() {
        return Err(restored.clone()); // no recorder will ever have that event
    }
    let (session, known, config) =
        (link.session(slot).logon()?.session, link.session(slot).last_known_event(), link.config());
    let request = Request::encode(|buffer, proof| {
        message!(orders_request_codec::OrdersRequestEncoder, buffer, |request| {
            request.last_event(known.number).epoch(known.epoch).session(session).user(&config.user).proof(proof)
        })
    });
    let what = format!("the live orders of session {session} after its event {}", known.number);
    let variant = Variant { schema_version_min: 0, request, trailer: Vec::new() };
    Ok(Read::query(what, vec![variant], Freshness::Cluster, config.timeout_ns))
}

/// Decodes the response to [`orders_query`].
pub fn read_orders(response: &Response) -> Result<SessionOrders, ReadError> {
    let header = header_of(response, session_orders_codec::SBE_TEMPLATE_ID)?;
    let header = session_orders_codec::SessionOrdersDecoder::default().wrap(header, MESSAGE_HEADER_BYTES, 0, 0);
    match response.payload.as_chunks() {
        (rows, []) if header.row_bytes() as usize == size_of::<LiveOrderRow>() => Ok(SessionOrders {
            orders: rows.iter().map(LiveOrderRow::from_le_bytes).collect(),
            last_event: header.last_event(),
        }),
        _ => Err(unreadable()),
    }
}

/// Returns the query for all instruments.
pub fn instruments_query(link: &Link<impl Transport>, slot: Slot) -> Result<Read, Error> {
    let config = link.config();
    let request = Request::encode(|buffer, proof| {
        message!(instruments_request_codec::InstrumentsRequestEncoder, buffer, |it| it.user(&config.user).proof(proof))
    });
    let options = crate::requests::encoded(|buffer| {
        message!(instruments_options_codec::InstrumentsOptionsEncoder, buffer, |it| it.minimums(Boolean::True))
    });
    let variants = [(MINIMUMS_SCHEMA_VERSION, options), (0, SUCCESSORS_TRAILER.into())];
    let variants =
        variants.map(|(schema_version_min, trailer)| Variant { schema_version_min, request: request.clone(), trailer });
    Ok(Read::query("the instruments".into(), variants.into(), freshness(link, slot)?, config.timeout_ns))
}

/// Decodes the response to [`instruments_query`].
pub fn read_instruments(response: &Response) -> Result<Vec<Listing>, ReadError> {
    let header = header_of(response, instruments_codec::SBE_TEMPLATE_ID)?;
    let header = instruments_codec::InstrumentsDecoder::default().wrap(header, MESSAGE_HEADER_BYTES, 0, 0);
    let row_bytes = Some(header.row_bytes() as usize).filter(|it| LISTING_BYTES.contains(it)).ok_or_else(unreadable)?;
    Ok(response.payload.chunks_exact(row_bytes).map(read_listing).collect())
}

/// Decodes a `LISTING_WITH_MINIMUMS` row, or the start of one; see `docs/reference/protocol.md`.
fn read_listing(bytes: &[u8]) -> Listing {
    let mut row = [0; LISTING_BYTES[0]];
    row[..bytes.len()].copy_from_slice(bytes);
    let (fields, symbol) = (ReadBuf::new(&row), row[22..38].split(|byte| *byte == 0).next().unwrap_or_default());
    Listing {
        id: fields.get_u32_at(16),
        symbol: String::from_utf8_lossy(symbol).into(),
        tick_size: Decimal { mantissa: fields.get_i64_at(0), exponent: fields.get_i8_at(20) },
        lot_size: Decimal { mantissa: fields.get_i64_at(8), exponent: fields.get_i8_at(21) },
        phase: row[38].into(),
        is_listed: row[39] == 0,
        successor: fields.get_u32_at(40),
        quantity_min: fields.get_i64_at(48),
        value_min: fields.get_i64_at(56),
    }
}

/// Returns the query for the wallets of a session's owner.
pub fn balances_query(link: &Link<impl Transport>, slot: Slot) -> Result<Read, Error> {
    let (session, config) = (link.session(slot).logon()?.session, link.config());
    let request = Request::encode(|buffer, proof| {
        message!(funds_request_codec::FundsRequestEncoder, buffer, |request| {
            request.session(session).all_owners(Boolean::False).user(&config.user).proof(proof)
        })
    });
    let variant = Variant { schema_version_min: FUNDS_SCHEMA_VERSION, request, trailer: Vec::new() };
    Ok(Read::query("the funds".into(), vec![variant], freshness(link, slot)?, config.timeout_ns))
}

/// Decodes the response to [`balances_query`], which begins with the names of owners.
pub fn read_wallets(response: &Response) -> Result<Vec<WalletBalance>, ReadError> {
    let (names_bytes, rest) = response.payload.split_first_chunk().ok_or_else(unreadable)?;
    let funds = rest.get(u32::from_le_bytes(*names_bytes) as usize..).ok_or_else(unreadable)?;
    read_balances(funds).map_err(|_| unreadable())
}

/// Returns the freshness at which a response has all that the session's venue has acknowledged.
fn freshness(link: &Link<impl Transport>, slot: Slot) -> Result<Freshness, Error> {
    Ok(if link.session(slot).logon()?.relaxed_epoch != 0 { Freshness::Node } else { Freshness::Cluster })
}

fn header_of(response: &Response, template: u16) -> Result<ReadBuf<'_>, ReadError> {
    let header = MessageHeader::read(&response.header).filter(|header| header.template == template);
    header.map(|_| ReadBuf::new(&response.header)).ok_or_else(unreadable)
}

fn unreadable() -> ReadError {
    ReadError::follower_refused(FollowEnd::UnsupportedVersion)
}
