//! Requests and queries, as steps that never wait. `client/rust/src/blocking/read.rs` has their blocking forms.

use crate::call_steps::{Call, Lane, Step};
use crate::failure::Failure;
use crate::message;
use crate::sending::{Command, Start};
use crate::wire::{Reader, Writer};
use client::link::Slot;
use client::reader::{Output, Read, ReadError, ReadId, Response, tables};
use client::wait::{Goal, Wait};
use client_io::shared::{AeronLink, Guard};
use seriatim_client::{Decimal, Error};

type Describe = fn(&AeronLink, Slot) -> Result<Read, Error>;
/// Decodes the response to a query, and writes it for Java.
type Convert = fn(&Response, &mut Writer) -> Result<(), ReadError>;

/// Asks a recorder for a table.
pub struct Query {
    id: ReadId,
    wait: Wait,
    convert: Convert,
}

impl Query {
    pub fn new(start: Start, link: &mut Guard, query: Describe, convert: Convert) -> Result<Self, Error> {
        let read = query(link, start.slot)?;
        let id = link.start_read(read, start.now_ns)?;
        Ok(Self { id, wait: Wait::new(Goal::Read(id), i64::MAX, start.now_ns), convert }) // it has its own timeout
    }

    fn try_step(&mut self, link: &mut Guard, now_ns: i64) -> Result<Step, ReadError> {
        self.wait.check(link, now_ns)?;
        let Some(Output::Response(response)) = link.take_read(self.id)? else { return Ok(Step::Waits) };
        let mut result = Writer::default();
        (self.convert)(&response, &mut result)?;
        Ok(Step::Done(result))
    }
}

impl Call for Query {
    fn lane(&self) -> Lane {
        Lane::Read(self.id)
    }

    fn wait(&self) -> Wait {
        self.wait
    }

    fn step(&mut self, link: &mut Guard, now_ns: i64) -> Result<Step, Failure> {
        let step = self.try_step(link, now_ns).map_err(Failure::from);
        end_if_done(link, self.id, step)
    }

    fn abandon(&mut self, link: &mut Guard) -> String {
        link.end_read(self.id);
        "The query has changed nothing".into()
    }
}

/// Publishes a message, and waits for the first reply.
pub struct Request {
    id: ReadId,
    publish: Command,
    topic: String,
    timeout_ns: i64,
    /// The request's seq and the wait for its reply, once it is acknowledged.
    reply: Option<(u64, Wait)>,
}

impl Request {
    pub fn new(start: Start, link: &mut Guard, arguments: &mut Reader) -> Result<Self, Failure> {
        let (timeout_ns, topic) = (arguments.number() as i64, arguments.text());
        let publish = Command::publish(start, topic, arguments)?;
        Ok(Self { id: link.expect_reply(start.slot, topic)?, publish, topic: topic.into(), timeout_ns, reply: None })
    }

    fn try_step(&mut self, link: &mut Guard, now_ns: i64) -> Result<Step, Failure> {
        let Some((_, wait)) = &mut self.reply else {
            let step = self.publish.step(link, now_ns)?;
            let Step::Done(ack) = step else { return Ok(step) };
            let mut ack = Reader(&ack.0);
            let (seq, is_new) = (ack.number(), ack.flag());
            link.await_reply(self.id, seq, is_new, now_ns);
            self.reply = Some((seq, Wait::new(Goal::Reply(self.id), self.timeout_ns, now_ns)));
            return Ok(Step::Waits);
        };
        if !wait.check(link, now_ns)? {
            return Ok(Step::Waits);
        }
        match link.take_read(self.id)? {
            Some(Output::Reply(reply)) => Ok(Step::Done(message::encode(&reply))),
            _ => Err(link.no_reply_error(self.id, &self.topic, self.timeout_ns).into()),
        }
    }
}

impl Call for Request {
    fn lane(&self) -> Lane {
        if self.reply.is_some() { Lane::Read(self.id) } else { self.publish.lane() }
    }

    fn wait(&self) -> Wait {
        self.reply.map_or(self.publish.wait(), |(_, wait)| wait)
    }

    fn step(&mut self, link: &mut Guard, now_ns: i64) -> Result<Step, Failure> {
        let step = self.try_step(link, now_ns);
        end_if_done(link, self.id, step)
    }

    fn abandon(&mut self, link: &mut Guard) -> String {
        link.end_read(self.id);
        match self.reply {
            Some((seq, _)) => format!("The request is in the log as seq {seq}"),
            None => self.publish.abandon(link),
        }
    }
}

fn end_if_done(link: &mut Guard, id: ReadId, step: Result<Step, Failure>) -> Result<Step, Failure> {
    if matches!(step, Ok(Step::Done(_)) | Err(_)) {
        link.end_read(id);
    }
    step
}

/// Writes a `SessionOrders.java`.
pub fn orders(response: &Response, out: &mut Writer) -> Result<(), ReadError> {
    let found = tables::read_orders(response)?;
    out.list(&found.orders, |out, it| {
        out.number(it.order_id).number(it.cl_ord_id).number(it.instrument.into()).number(it.account.into());
        out.number(it.side.into()).number(it.ord_type.into()).number(it.time_in_force.into());
        out.signed(it.price).signed(it.stop_price).signed(it.quantity).signed(it.filled);
        out.number(it.average_price.to_bits());
    });
    out.number(found.last_event);
    Ok(())
}

/// Writes a list of `Listing.java`.
pub fn instruments(response: &Response, out: &mut Writer) -> Result<(), ReadError> {
    out.list(&tables::read_instruments(response)?, |out, it| {
        let decimal = |Decimal { mantissa, exponent }| format!("{mantissa}E{exponent}");
        out.number(it.id.into()).bytes(&it.symbol).bytes(decimal(it.tick_size)).bytes(decimal(it.lot_size));
        out.number(it.phase as u64).number(it.is_listed.into()).number(it.successor.into());
        out.signed(it.quantity_min).signed(it.value_min);
    });
    Ok(())
}

/// Writes a list of `Balance.java`.
pub fn balances(response: &Response, out: &mut Writer) -> Result<(), ReadError> {
    out.list(&tables::read_wallets(response)?, |out, it| {
        out.number(it.account.into()).bytes(&it.asset).bytes(it.total.to_string()).bytes(it.held.to_string());
    });
    Ok(())
}
