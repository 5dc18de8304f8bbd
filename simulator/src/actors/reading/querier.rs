//! Runs several queries at a time, and checks that each response is whole and as fresh as it must be.

use crate::actors::controls::body;
use crate::context::Context;
use crate::environment::random::Random;
use crate::environment::transport::SimulatedLink;
use crate::report::Count;
use client::error::Error;
use client::link::Slot;
use client::reader::{Freshness, Output, Read, ReadError, ReadId, Request, Response, Variant, tables};
use engine::message;
use messages::durability::Durability;
use messages::follow_end::FollowEnd;
use sequencer::log::frame::MESSAGE_HEADER_BYTES;

const STARTS_ONE_IN: u64 = 40;
const ABANDONS_ONE_IN: u64 = 1_000;
const QUERIES_MAX: usize = 3;
/// The offset of the proof in an `OrdersRequest`.
const PROOF_OFFSET: usize = MESSAGE_HEADER_BYTES + 24;

#[derive(Clone, Copy, Debug)]
enum Table {
    State,
    /// The orders of the program's session, after this event.
    OwnOrders(u64),
    /// Those of a trader, which change far more often.
    Orders,
    Instruments,
    Balances,
}

struct RunningQuery {
    id: ReadId,
    table: Table,
    /// The last seq that a node had acknowledged when the query began, and the number of crashes until then.
    acknowledged_seq: u64,
    crashes: u64,
    /// True if it began after the faults.
    is_final: bool,
}

#[derive(Default)]
pub struct Querier {
    running: Vec<RunningQuery>,
    has_final_response: bool,
}

impl Querier {
    pub fn step(
        &mut self,
        link: &mut SimulatedLink,
        slot: Option<Slot>,
        random: &mut Random,
        context: &mut Context,
        is_active: bool,
    ) {
        let now_ns = context.client_clock_ns();
        self.has_final_response &= !is_active;
        let starts = match is_active {
            true => self.running.len() < QUERIES_MAX && random.one_in(STARTS_ONE_IN),
            false => self.running.is_empty() && !self.has_final_response,
        };
        if starts && let Some((table, read)) = choose_query(link, slot, random, context) {
            let id = link.start_read(read, now_ns).expect("the link is open");
            let (acknowledged_seq, crashes) = (context.checker.executed_seq(), context.report.get(Count::Crashes));
            // A node that is down has yet to show what it has lost.
            let crashes = crashes.saturating_sub(context.recorders.journals[0].is_down.into());
            self.running.push(RunningQuery { id, table, acknowledged_seq, crashes, is_final: !is_active });
        }
        self.running.retain(|query| {
            let is_ready = link.poll_read(query.id, now_ns);
            if is_ready {
                self.has_final_response |= query.check(link.take_read(query.id), context) && query.is_final;
            }
            let has_ended = is_ready || is_active && random.one_in(ABANDONS_ONE_IN);
            has_ended.then(|| link.end_read(query.id)).is_none()
        });
    }

    pub fn unsettled(&self) -> Option<String> {
        let tables = || Vec::from_iter(self.running.iter().map(|query| query.table));
        (!self.has_final_response).then(|| format!("the responses to the queries {:?}", tables()))
    }
}

impl RunningQuery {
    /// Checks the end of the query. Returns true if that is a response.
    fn check(&self, output: Result<Option<Output>, ReadError>, context: &mut Context) -> bool {
        let seq = match (&output, self.table) {
            (Ok(Some(Output::State(state))), _) => Some(state.seq),
            (Ok(Some(Output::Response(response))), _) => self.reflected_seq(response, context),
            (Err(ReadError::NoRecorder(_) | ReadError::Client(Error::NoResponse(_) | Error::Disconnected(_))), _) => {
                context.report.count(Count::ReadsTimedOut);
                return false;
            }
            // The session has expired.
            (
                Err(ReadError::Refused { reason: FollowEnd::NotAllowed, .. }),
                Table::OwnOrders(_) | Table::Orders | Table::Balances,
            ) => {
                return false;
            }
            _ => None,
        };
        let is_relaxed = context.checker.durability() == Durability::Relaxed;
        let may_have_lost = is_relaxed && context.report.get(Count::Crashes) > self.crashes;
        let is_fresh = match (self.table, &output) {
            (Table::OwnOrders(known), Ok(Some(Output::Response(response))))
                if context.checker.durability() != Durability::Quorum =>
            {
                tables::read_orders(response).is_ok_and(|orders| is_relaxed || orders.last_event >= known)
            }
            _ => may_have_lost || seq >= Some(self.acknowledged_seq),
        };
        context.checker.require(seq.is_some() && is_fresh, || {
            let Self { table, acknowledged_seq, .. } = self;
            format!(
                "a query for {table:?} after the ack of seq {acknowledged_seq} reflects {seq:?}: {:?}",
                output.err()
            )
        });
        context.report.count(Count::ResponsesRead);
        true
    }

    /// Returns the seq as of which a recorder has sent this response; `None` if none has, or it cannot be decoded.
    fn reflected_seq(&self, response: &Response, context: &Context) -> Option<u64> {
        let is_readable = match self.table {
            Table::State => false,
            Table::OwnOrders(_) | Table::Orders => tables::read_orders(response).is_ok(),
            Table::Instruments => tables::read_instruments(response).is_ok(),
            Table::Balances => tables::read_wallets(response).is_ok(),
        };
        context.recorders.responses.as_ref()?.get(&crc32c::crc32c(&response.payload)).copied().filter(|_| is_readable)
    }
}

fn choose_query(
    link: &SimulatedLink,
    slot: Option<Slot>,
    random: &mut Random,
    context: &Context,
) -> Option<(Table, Read)> {
    let timeout_ns = link.config().timeout_ns;
    Some(match (random.below(6), slot.filter(|slot| link.session(*slot).is_logged_on())) {
        (0, _) => (Table::State, Read::state("the seq".into(), [0; 16], timeout_ns)),
        (1, Some(slot)) => {
            (Table::OwnOrders(link.session(slot).last_known_event().number), tables::orders_query(link, slot).ok()?)
        }
        (2, Some(slot)) => (Table::Instruments, tables::instruments_query(link, slot).ok()?),
        (3, Some(slot)) => (Table::Balances, tables::balances_query(link, slot).ok()?),
        _ => {
            let session = random.pick(&Vec::from_iter(context.checker.follower().sessions().iter().map(|it| it.0)))?;
            let request =
                body(|bytes| message!(orders_request_codec::OrdersRequestEncoder, bytes, |it| it.session(session)));
            let variant =
                Variant { schema_version_min: 0, request: Request::new(request, PROOF_OFFSET)?, trailer: vec![] };
            (Table::Orders, Read::query("the orders".into(), vec![variant], Freshness::Node, timeout_ns))
        }
    })
}
