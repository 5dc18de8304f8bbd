//! A simulated recorder's responses to the queries for orders, instruments, funds and replies.

use super::state::{Journal, Recorders};
use crate::actors::controls::body;
use crate::checkers::committed_log::CommittedLog;
use crate::context::Context;
use crate::report::Count;
use client::reader::SEQ_MARK;
use engine::rows::LiveOrderRow;
use engine::{LiveOrder, message};
use messages::boolean::Boolean;
use messages::follow_end::FollowEnd;
use messages::{
    ReadBuf, SBE_SCHEMA_VERSION, funds_request_codec, instruments_request_codec, orders_request_codec,
    replies_request_codec,
};
use recorder::attribution::unpadded;
use recorder::instrument_rows::RowWithMinimums;
use recorder::owners::{Owners, owners};
use sequencer::client::reply::Reply;
use sequencer::event_log::session_commands::bus_commands;
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader, aligned};
use sequencer::replica::Replica;
use std::collections::{BTreeMap, VecDeque};

/// The length of a request's seq and session in a `RepliesRequest`.
const LOOKUP_BYTES: usize = 12;

/// The type of a response's chunks.
#[derive(Clone, Copy)]
enum Chunk {
    Orders { session: u32, last_event: u64 },
    Instruments,
    Bytes,
}

pub(super) struct Query {
    request: Vec<u8>,
    header: MessageHeader,
    lookups: Vec<u8>,
    /// The seq that the response must reflect, once it is known.
    seq: Option<u64>,
}

impl Query {
    pub fn new(request: Vec<u8>) -> Self {
        let header = MessageHeader::read(&request).expect("a request has a header");
        let (mut lookups, mut trailer) = (&[][..], &request[MESSAGE_HEADER_BYTES + usize::from(header.block_length)..]);
        if header.template == replies_request_codec::SBE_TEMPLATE_ID {
            (lookups, trailer) = trailer[size_of::<u16>()..].split_at(ReadBuf::new(trailer).get_u16_at(0).into());
        }
        let seq = trailer.strip_prefix(SEQ_MARK).map(|seq| ReadBuf::new(seq).get_u64_at(0));
        // The orders need only follow the client's last event.
        let seq = seq.or((header.template == orders_request_codec::SBE_TEMPLATE_ID).then_some(0));
        Self { lookups: lookups.into(), request, header, seq }
    }

    /// Queues the response, as soon as the recorder has caught up. Fails with its end.
    pub fn respond(
        &mut self,
        journal: Journal,
        out: &mut VecDeque<Vec<u8>>,
        context: &mut Context,
    ) -> Result<(), (FollowEnd, u64)> {
        let Context { checker, recorders, report, .. } = context;
        let (log, buffer, length) = (checker.committed_log(), ReadBuf::new(&self.request), self.header.block_length);
        self.seq = self.seq.or((!journal.is_stale).then(|| log.end_of(journal.blocks)));
        if self.seq.is_none_or(|seq| seq > log.end_of(journal.executed)) {
            return Ok(());
        }
        let (chunk, payload) = match self.header.template {
            replies_request_codec::SBE_TEMPLATE_ID => {
                let found = self.lookups.chunks(LOOKUP_BYTES).filter_map(|it| look_up(it, journal, recorders, log));
                (Chunk::Bytes, found.inspect(|_| report.count(Count::RepliesLookedUp)).flatten().collect())
            }
            orders_request_codec::SBE_TEMPLATE_ID => {
                let fields = orders_request_codec::OrdersRequestDecoder::default();
                let fields = fields.wrap(buffer, MESSAGE_HEADER_BYTES, length, SBE_SCHEMA_VERSION);
                let (replica, session) = (recorders.replica(journal.executed, log), fields.session());
                let last_event = replica.sessions().get(session).map_or(u64::MAX, |session| session.event_count);
                if last_event == u64::MAX && log.end_of(journal.executed) == checker.executed_seq() {
                    return Err((FollowEnd::NotAllowed, 0));
                }
                let is_rolled_back = (1..replica.position().epoch).contains(&fields.epoch());
                if last_event == u64::MAX || last_event < fields.last_event() && !is_rolled_back {
                    return Ok(());
                }
                let values = checker.session_log().traded_values(session, replica.position().seq);
                let rows = replica.engine().live_orders_of(session).map(|order| order_row(order, &values));
                (Chunk::Orders { session, last_event }, rows.flat_map(order_bytes).collect())
            }
            instruments_request_codec::SBE_TEMPLATE_ID => {
                let rows = RowWithMinimums::all(recorders.replica(journal.executed, log).engine());
                (Chunk::Instruments, rows.iter().flat_map(RowWithMinimums::to_le_bytes).collect())
            }
            funds_request_codec::SBE_TEMPLATE_ID => {
                let fields = funds_request_codec::FundsRequestDecoder::default();
                let fields = fields.wrap(buffer, MESSAGE_HEADER_BYTES, length, SBE_SCHEMA_VERSION);
                let all_owners = fields.all_owners() == Boolean::True && fields.tenant()[0] == 0;
                let funds = funds(recorders.replica(journal.executed, log), fields.session(), all_owners);
                (Chunk::Bytes, funds.ok_or((FollowEnd::NotAllowed, 0))?)
            }
            _ => return Err((FollowEnd::UnsupportedVersion, 0)),
        };
        if recorders.responses.is_some() {
            let seq = recorders.replica(0, log).position().seq;
            recorders.responses.as_mut().map(|responses| responses.insert(crc32c::crc32c(&payload), seq));
        }
        write_chunks(chunk, &payload, recorders.piece_bytes, out);
        Err((FollowEnd::Complete, 0))
    }
}

/// Returns the padded frame of the first reply to a request, if the recorder has one.
fn look_up(lookup: &[u8], journal: Journal, recorders: &mut Recorders, log: &CommittedLog) -> Option<Vec<u8>> {
    let (reply_to, recipient) = (ReadBuf::new(lookup).get_u64_at(0), ReadBuf::new(lookup).get_u32_at(8));
    let needs_same_topic = recorders.replica(journal.executed, log).services().has_reservations();
    let fits = |topic: &str| !needs_same_topic || log.message(reply_to).is_some_and(|request| request.topic == topic);
    let (row, sender, body) = (log.block_of(reply_to)..journal.executed).find_map(|index| {
        let record = recorders.record(index, log)?;
        let reply = bus_commands(&record.commands, &record.rows).find(|command| {
            command
                .acknowledged_message()
                .is_some_and(|it| (it.reply_to, it.recipient) == (reply_to, recipient) && fits(it.topic))
        })?;
        Some((*reply.row, reply.sender, reply.body.to_vec()))
    })?;
    let (seq, time_ns, user) = (row.seq, row.time_ns, recorders.senders[&sender]);
    let reply = Reply { seq, time_ns, reply_to, recipient, sender, user, needs_same_topic, body: &body };
    let mut frame = vec![0; aligned(reply.encoded_bytes())];
    reply.write(&mut frame);
    Some(frame)
}

/// Returns the row of an order. `traded_values` has the value of each order's fills in ticks times lots.
pub fn order_row(order: LiveOrder, traded_values: &BTreeMap<u64, i128>) -> LiveOrderRow {
    let (value, row) = (traded_values.get(&order.order_id).copied().unwrap_or(0), LiveOrderRow::from(order));
    LiveOrderRow { average_price: if row.filled > 0 { value as f64 / row.filled as f64 } else { 0.0 }, ..row }
}

fn order_bytes(row: LiveOrderRow) -> Vec<u8> {
    macro_rules! write {
        ($($field:ident)+) => { [$(&row.$field.to_le_bytes()[..],)+ &row.reserved].concat() };
    }
    write! {
        order_id cl_ord_id price stop_price quantity filled average_price instrument account side ord_type time_in_force
    }
}

/// Returns the funds that a session may see, and the owners' names; see `recorder/replay/funds_source.py`.
pub fn visible_funds(replica: &Replica, session: u32, all_owners: bool) -> (Vec<u8>, Owners) {
    let (engine, mut funds) = (replica.engine(), Vec::new());
    let roles = replica.sessions().get(session).map(|session| session.roles).unwrap_or_default();
    let sees_all = all_owners && (roles.get_treasury() || roles.get_administer() || roles.get_observe());
    engine.write_funds((!sees_all).then(|| engine.owner_of(session)).as_ref(), &mut funds);
    (funds, if sees_all && engine.has_funds() { owners(replica) } else { Owners::new() })
}

/// Returns the response to a query for funds, unless the session has expired.
fn funds(replica: &Replica, session: u32, all_owners: bool) -> Option<Vec<u8>> {
    let (funds, owners) = replica.sessions().get(session).map(|_| visible_funds(replica, session, all_owners))?;
    let entries = owners
        .iter()
        .map(|(owner, (user, label))| format!("{}: [{}, {}]", json_text(owner), json_text(user), json_text(label)));
    let names = format!("{{{}}}", Vec::from_iter(entries).join(", "));
    Some([&(names.len() as u32).to_le_bytes(), names.as_bytes(), &funds].concat())
}

fn json_text(padded: &[u8]) -> String {
    format!("\"{}\"", String::from_iter(unpadded(padded).encode_utf16().map(|unit| format!("\\u{unit:04x}"))))
}

fn write_chunks(chunk: Chunk, payload: &[u8], piece_bytes: usize, out: &mut VecDeque<Vec<u8>>) {
    let row_bytes = match chunk {
        Chunk::Orders { .. } => size_of::<LiveOrderRow>(),
        Chunk::Instruments => size_of::<RowWithMinimums>(),
        Chunk::Bytes => 1,
    };
    let piece_bytes = piece_bytes / row_bytes * row_bytes;
    for start in (0..payload.len().max(1)).step_by(piece_bytes) {
        let (piece, rest) = payload[start..].split_at(piece_bytes.min(payload.len() - start));
        let ([rows, rows_left, row_bytes], crc) =
            ([piece.len() / row_bytes, rest.len() / row_bytes, row_bytes].map(|it| it as u32), crc32c::crc32c(piece));
        let header = body(|bytes| match chunk {
            Chunk::Orders { session, last_event } => {
                message!(session_orders_codec::SessionOrdersEncoder, bytes, |it| {
                    it.last_event(last_event)
                        .session(session)
                        .rows(rows)
                        .rows_left(rows_left)
                        .row_bytes(row_bytes)
                        .crc(crc)
                })
            }
            Chunk::Instruments => message!(instruments_codec::InstrumentsEncoder, bytes, |it| {
                it.rows(rows).rows_left(rows_left).row_bytes(row_bytes).crc(crc)
            }),
            Chunk::Bytes => {
                message!(funds_chunk_codec::FundsChunkEncoder, bytes, |it| it.bytes_left(rest.len() as u64).crc(crc))
            }
        });
        out.push_back([&header, piece].concat());
    }
}
