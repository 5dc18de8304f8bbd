//! A dispatcher with one session on the production node, in virtual time. It stands in for the application, and
//! collects what that would be given.

use crate::venue::{Network, Trader, Venue};
use engine::command::{Decimal, Instrument};
use engine::event::RejectReason;
use http_io::client::Event;
use http_io::dispatcher::{Dispatcher, KeepAlive, SessionOrders};
use serde_json::Value;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use web::auth::{ApiKey, RateLimits, message_key};
use web::trading::batches::ClientId;
use web::trading::codec::Codec;
use web::trading::problem::Problem;

pub const SECRET: &str = "secret";

impl KeepAlive for Network {}

pub struct Gateway {
    pub venue: Venue,
    pub dispatcher: Dispatcher<()>,
    pub codec: Codec,
    pub orders: Arc<SessionOrders>,
    pub trader: Trader,
    operator: Trader,
    client: ClientId,
    output: Vec<u8>,
    /// The number of requests that were passed to the application.
    pub passed_on: usize,
}

pub fn oak(id: u32, lot: i64) -> Instrument {
    let size = |mantissa| Decimal { mantissa, exponent: 0 };
    Instrument { id, symbol: *b"OAK\0\0\0\0\0\0\0\0\0\0\0\0\0", tick_size: size(1), lot_size: size(lot) }
}

impl Gateway {
    /// Starts a gateway whose key [`SECRET`] has a grant, and may trade within these limits.
    pub fn new(limits: RateLimits) -> Self {
        let (mut venue, operator) = Venue::new(1_000_000);
        let link = venue.link(true);
        let trader = venue.log_on(link, "");
        let (mut dispatcher, mut codec, orders) = (Dispatcher::default(), Codec::default(), Arc::default());
        codec.instruments.define(oak(1, 1));
        let key_reused = Problem { status: 422, code: "key_reused".into(), message: String::new() };
        codec.rejects.insert(RejectReason::KeyReused as u8, key_reused);
        dispatcher.sessions.add(trader.1, Arc::clone(&orders));
        dispatcher.sessions.keys.insert(message_key(SECRET), ApiKey { scopes: vec!["trade".into()], limits });
        dispatcher.sessions.grant((message_key(SECRET), trader.1));
        Self { venue, dispatcher, codec, orders, trader, operator, client: 0, output: Vec::new(), passed_on: 0 }
    }

    /// Amends OAK from its first id to another lot size.
    pub fn amend(&mut self, lot: i64) {
        let successor = oak(2, lot);
        let mut body = [0; 128];
        let length = engine::message!(amend_instrument_codec::AmendInstrumentEncoder, body, |amend| {
            amend.instrument(1).successor(2).symbol(&successor.symbol);
            let mut tick_size = amend.tick_size_encoder();
            tick_size.mantissa(1).exponent(0);
            let mut lot_size = tick_size.parent().expect("the field is in a message").lot_size_encoder();
            lot_size.mantissa(lot).exponent(0)
        });
        self.venue.call(self.operator, &body[..length]);
        self.codec.instruments.retire(1);
        self.codec.instruments.link(1, 2);
        self.codec.instruments.define(successor);
    }

    /// Receives a request on a new connection, and runs one cycle.
    pub fn begin(&mut self, line: &str, headers: &str, body: &str) {
        let address = SocketAddr::from(([127, 0, 0, 1], 1));
        self.client = self.dispatcher.add_client((), -1, address, self.venue.now_ns);
        let text = format!("{line} HTTP/1.1\r\nHost: x\r\n{headers}Content-Length: {}\r\n\r\n{body}", body.len());
        self.dispatcher.update(self.client, |client, _| client.stream.receive(text.as_bytes()));
        self.cycle();
    }

    /// Runs a cycle, and then the venue for a millisecond.
    pub fn cycle(&mut self) {
        let (link, now_ns) = (&mut self.venue.links[self.trader.0], self.venue.now_ns);
        link.poll_ready(now_ns).expect("the link is connected");
        self.dispatcher.sessions.receive(link, &self.codec, now_ns, now_ns);
        self.dispatcher.advance(Some(&mut *link), &self.codec, now_ns);
        link.flush();
        let Ok(()) = self.dispatcher.drain(|(), output, events| {
            self.output.extend_from_slice(output);
            self.passed_on += events.filter(|event| matches!(event, Event::Request(_))).count();
            Ok::<_, Infallible>(())
        });
        self.venue.run(1, |_| {});
    }

    /// Returns the head and the body of the response, or `None` if the dispatcher writes none.
    pub fn response(&mut self) -> Option<(String, Value)> {
        (0..30).for_each(|_| self.cycle());
        let text = String::from_utf8(std::mem::take(&mut self.output)).expect("the response is text");
        let (head, body) = text.split_once("\r\n\r\n")?;
        Some((head.into(), serde_json::from_str(body).expect("the body is JSON")))
    }

    /// Sends a request with the API key, and an idempotency key unless that is empty. Returns its status and body.
    pub fn call(&mut self, line: &str, key: &str, body: &str) -> Option<(u16, Value)> {
        self.begin(line, &headers(key), body);
        self.response().map(|(head, body)| (head["HTTP/1.1 ".len()..][..3].parse().expect("a status"), body))
    }

    pub fn live_count(&self) -> usize {
        self.orders.tracker().live().count()
    }
}

/// Returns the headers with the API key, and an idempotency key unless that is empty.
pub fn headers(key: &str) -> String {
    let idempotency = if key.is_empty() { String::new() } else { format!("Idempotency-Key: {key}\r\n") };
    format!("Authorization: Bearer {SECRET}\r\n{idempotency}")
}
