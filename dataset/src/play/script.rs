//! A player's steps as the commands that one session sends to a live venue.

use super::fills::{Depth, StepExecutor};
use super::{OrderTotals, Owner, Step};
use crate::encoding::encode;
use engine::command::{
    CancelOrder, Command, ExtendedOrder, ReduceOrder, ReplaceOrder, ReportAggressor, SelfTradePrevention,
};
use engine::limits::COMMAND_BODY_BYTES_MAX;
use engine::rows::{CommandRow, NO_PRICE};
use sequencer::log::publish::Publish;

/// Commands to send, in order.
#[derive(Default)]
pub struct Script {
    /// The recorded time of each row; 0 for those that set up the books.
    pub times_ns: Vec<i64>,
    /// The commands. A row of kind 0 stands for the next of `bodies`.
    pub rows: Vec<CommandRow>,
    /// Encoded commands that have no row form.
    pub bodies: Vec<Vec<u8>>,
    /// The indexes of the rows that matter only if another trader has interfered, and whose rejects are expected.
    pub precautions: Vec<usize>,
}

/// A session in a live venue.
pub trait Session {
    /// The reason why the session cannot go on.
    type Error;

    /// Sends each command at its time.
    fn send(&mut self, script: Script) -> Result<(), Self::Error>;

    /// Waits for all responses. Returns the lots that orders with `UNSEEN_ID` have traded since the last call.
    fn unseen_lots(&mut self) -> Result<i64, Self::Error>;

    /// Waits for all responses. Returns the lots that the last command has reduced or cancelled.
    fn removed_lots(&mut self) -> Result<i64, Self::Error>;

    /// Returns true if the venue accepts the session's `SetLastPrice` and `ReportAggressor`.
    fn sets_last_prices(&mut self) -> Result<bool, Self::Error>;
}

/// Plays steps in a session, up to its first error.
pub fn play<S: Session>(
    steps: impl Iterator<Item = (i64, Step)>,
    totals: &mut OrderTotals,
    session: &mut S,
) -> Result<(), S::Error> {
    let mut venue = LiveVenue { session, totals, script: Script::default(), time_ns: 0, result: Ok(()) };
    for (time_ns, step) in steps {
        venue.time_ns = time_ns;
        venue.play(step);
    }
    venue.send();
    venue.result
}

/// A venue whose book the player cannot see. Only hidden trades and the like need a response before the next command.
struct LiveVenue<'a, S: Session> {
    session: &'a mut S,
    totals: &'a mut OrderTotals,
    /// The commands that have not been sent yet.
    script: Script,
    time_ns: i64,
    result: Result<(), S::Error>,
}

impl<S: Session> StepExecutor for LiveVenue<'_, S> {
    fn play(&mut self, mut step: Step) {
        self.totals.resolve(&mut step);
        match step {
            Step::New(order, _) => self.push(&order.into()),
            Step::Aggressor(order, _) => {
                let command = self.aggressor(order);
                self.push(&command);
            }
            Step::Replace(replace, _) => self.push(&Command::Replace(replace)),
            Step::Shrink(reduce) => self.push_precaution(&Command::Reduce(reduce)),
            // Unlike `ReportExecution`, a reduce needs neither a role nor a recent venue.
            Step::Reduce(reduce) | Step::Execute(reduce) => self.push(&Command::Reduce(reduce)),
            Step::Cancel(cancel) => self.push(&Command::Cancel(cancel)),
            Step::End(cancel) => self.push_precaution(&Command::Cancel(cancel)),
            Step::Phase(set) => self.push(&Command::SetPhase(set)),
            Step::Report(report, _) => self.push(&Command::ReportTrade(report)),
            Step::LastPrice(set) if self.call(S::sets_last_prices) => self.push_precaution(&Command::SetLastPrice(set)),
            Step::Sweep(sweep) => sweep.play(self),
            Step::Trade(trade) => trade.play(self),
            Step::Auction(auction) => {
                let steps = if self.call(S::sets_last_prices) { auction.matched } else { auction.reported };
                steps.into_iter().for_each(|step| self.play(step));
            }
            Step::Message(recorded) if recorded.request.is_none() => {
                let message = Publish { topic: &recorded.topic, payload: &recorded.payload, ..Publish::default() };
                let mut body = vec![0; message.encoded_bytes()];
                message.write(&mut body);
                self.push_body(body);
            }
            // A live venue keeps its own listings, reference prices and trades, and its own services reply.
            Step::Listing(_) | Step::ReferencePrice(..) | Step::Traded(_) | Step::Bust(_) => {}
            Step::LastPrice(_) | Step::Message(_) => {}
        }
    }

    fn take(&mut self, mut order: ReportAggressor, _: Owner, depth: Depth) -> i64 {
        // All recorded orders are this session's, so self-trade prevention stops the order at the first of them.
        if depth == Depth::FirstRecorded {
            order.self_trade_prevention = SelfTradePrevention::CancelNewest;
        }
        let command = self.aggressor(order);
        self.push_precaution(&command);
        self.send();
        self.call(S::unseen_lots)
    }

    fn execute(&mut self, reduce: ReduceOrder) -> i64 {
        self.play(Step::Execute(reduce));
        self.send();
        self.call(S::removed_lots)
    }
}

impl<S: Session> LiveVenue<'_, S> {
    /// Calls the session, unless it has failed.
    fn call<T: Default>(&mut self, call: impl FnOnce(&mut S) -> Result<T, S::Error>) -> T {
        match self.result.is_ok().then(|| call(self.session)) {
            Some(Err(error)) => self.result = Err(error),
            Some(Ok(value)) => return value,
            None => {}
        }
        T::default()
    }

    fn aggressor(&mut self, order: ReportAggressor) -> Command {
        if self.call(S::sets_last_prices) { Command::ReportAggressor(order) } else { ExtendedOrder::from(order).into() }
    }

    fn send(&mut self) {
        let script = std::mem::take(&mut self.script);
        self.call(|session| session.send(script))
    }

    fn push_precaution(&mut self, command: &Command) {
        self.script.precautions.push(self.script.rows.len());
        self.push(command);
    }

    fn push(&mut self, command: &Command) {
        let row = CommandRow { kind: command.template() as u8, ..CommandRow::default() };
        self.push_row(match *command {
            Command::New(order) => CommandRow {
                side: order.side.into(),
                ord_type: order.ord_type.into(),
                time_in_force: order.time_in_force.into(),
                instrument: order.instrument,
                cl_ord_id: order.cl_ord_id,
                price: order.price.unwrap_or(NO_PRICE),
                quantity: order.quantity,
                ..row
            },
            Command::Cancel(CancelOrder { orig_cl_ord_id }) => CommandRow { orig_cl_ord_id, ..row },
            Command::Reduce(ReduceOrder { orig_cl_ord_id, quantity }) => CommandRow { orig_cl_ord_id, quantity, ..row },
            Command::Replace(ReplaceOrder { cl_ord_id, orig_cl_ord_id, price, quantity }) => {
                CommandRow { cl_ord_id, orig_cl_ord_id, price, quantity, ..row }
            }
            _ => {
                let mut body = [0; COMMAND_BODY_BYTES_MAX];
                let length = encode(command, &mut body);
                return self.push_body(body[..length].to_vec());
            }
        });
    }

    fn push_body(&mut self, body: Vec<u8>) {
        self.script.bodies.push(body);
        self.push_row(CommandRow::default());
    }

    fn push_row(&mut self, row: CommandRow) {
        self.script.times_ns.push(self.time_ns);
        self.script.rows.push(row);
    }
}
