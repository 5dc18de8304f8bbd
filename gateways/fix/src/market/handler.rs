//! The market data handler, between a client's FIX session and the feed. It serves requests and publishes updates.

use crate::market::book_copy::CopyRequest;
use crate::market::entries::Entries;
use crate::market::feed::Feed;
use crate::market::outgoing::OutgoingMessages;
use crate::market::request::{Action, Reason, Request, RequestReject, action_of, route_of, unsupported_field};
use crate::market::subscriptions::{Subject, SubscriptionKey, Subscriptions};
use crate::market::tags::*;
use crate::market::update_time::UpdateTime;
use crate::market::view::BookView;
use crate::session::{OutboundMessage, SessionHandler};
use crate::slice_queue::SliceQueue;
use crate::trading::client_id::ID_BYTES_MAX;
use crate::trading::execution::Version;
use crate::trading::order_fields::echoable;
use crate::trading::order_tags::*;
use crate::trading::responses::Responder;
use crate::trading::security_status;
use crate::trading::symbols::{NO_SYMBOL, symbol_of, symbols_of};
use crate::wire::message::{Message, Parser};
use crate::wire::route::Route;
use crate::wire::tags::TEXT;
use crate::wire::write::CompIds;
use gateways::instruments::symbol;
use std::rc::Rc;

/// Maximum unsent output. At this limit, updates are conflated until the client catches up.
const OUT_BYTES_MAX: usize = 256 * 1024;
/// Maximum trades sent to one client per duty cycle. A message with this many stays below 64 KiB, which every FIX
/// engine accepts.
const TRADES_PER_CYCLE: usize = 512;
/// Input is blocked while this many bytes of requests are waiting.
const WAITING_BYTES_MAX: usize = 64 * 1024;
/// Time that a request waits for a listing that the venue has acknowledged, but the feed may not have delivered yet.
const UNKNOWN_SYMBOL_TIMEOUT_NS: i64 = 100_000_000;
/// Time that a request waits for the feed, which the gateway joins only when its first client logs on.
const NO_DATA_TIMEOUT_NS: i64 = 5_000_000_000;

const NO_DATA: &str = "market data is unavailable; try again later";
const TOO_SLOW: &str = "Slow consumer: trades would be lost";
const TOO_MANY: &str = "the limit of 10,000 subscriptions per session is exceeded";
/// Replaces an id that is too long to echo.
const NO_ID: &[u8] = b"?";
const WRONG_PORT: &str = "this port serves market data; send orders to the order entry port";

pub(super) struct MarketDataHandler {
    version: Version,
    responder: Responder,
    subscriptions: Subscriptions,
    /// Requests that cannot be served yet. The first has been at the front since `waiting_since_ns`.
    waiting: SliceQueue,
    waiting_since_ns: i64,
    /// False once a request has waited for a listing in vain, so that unknown symbols never stall a session.
    waits_for_listings: bool,
    parser: Parser,
    entries: Entries,
    update_time: UpdateTime,
    /// Number of trades that were sent or are not needed.
    pub trade_position: u64,
    pub outgoing: OutgoingMessages,
    close_reason: Option<Box<str>>,
}

/// The handler and its inputs for a call into the session layer.
pub(super) struct Context<'a> {
    pub handler: &'a mut MarketDataHandler,
    pub feed: &'a Feed,
    pub now_ns: i64,
}

impl SessionHandler for Context<'_> {
    fn send(&mut self, outbound: &OutboundMessage, _next_in: u64) {
        if outbound.resets_sequence {
            self.handler.outgoing.reset_sequence();
        }
        self.handler.outgoing.send(outbound.kind, outbound.route, self.now_ns, |body| body.fields(outbound.fields));
    }

    /// Serves an application message, or queues it behind the requests that are waiting.
    fn command(&mut self, message: &Message, _next_in: u64) {
        let handler = &mut *self.handler;
        let is_next = handler.waiting.is_empty();
        if is_next && handler.respond(message, self.feed, self.now_ns, false) {
            return;
        }
        if is_next {
            handler.waiting_since_ns = self.now_ns;
        }
        handler.waiting.push(message.bytes(), &[]);
    }

    /// Stale prices are useless, so a resend is a gap fill followed by fresh snapshots.
    fn resend(&mut self, first: u64, last: u64) {
        if self.handler.outgoing.gap_fill(first, last, self.now_ns) {
            self.handler.subscriptions.require_snapshots();
        }
    }

    fn close(&mut self, reason_text: &str) {
        self.handler.close_reason.get_or_insert_with(|| reason_text.into());
    }
}

impl MarketDataHandler {
    pub fn new(comp_ids: CompIds, version: Version) -> Self {
        Self {
            version,
            responder: Responder::new(version),
            subscriptions: Subscriptions::default(),
            waiting: SliceQueue::default(),
            waiting_since_ns: 0,
            waits_for_listings: true,
            parser: Parser::default(),
            entries: Entries::default(),
            update_time: UpdateTime::new(version),
            trade_position: u64::MAX,
            outgoing: OutgoingMessages::new(comp_ids),
            close_reason: None,
        }
    }

    pub fn accepts_input(&self) -> bool {
        self.close_reason.is_none() && self.has_capacity() && self.waiting.len_bytes() < WAITING_BYTES_MAX
    }

    pub fn close_reason(&self) -> Option<&str> {
        self.close_reason.as_deref()
    }

    pub fn has_pending_updates(&self) -> bool {
        self.subscriptions.due_count() > 0
    }

    /// Sends the snapshots again if `message` rejects one for lacking LastUpdateTime (779).
    pub fn check_update_time_reject(&mut self, message: &[u8]) {
        let Some(served) = self.update_time.on_reject(message) else { return };
        self.subscriptions.require_snapshots();
        for (instrument, request) in served {
            let key = SubscriptionKey { instrument, number: self.subscriptions.allocate_number() };
            self.subscriptions.add(key, Subject::Book(Box::new(BookView::new(request))));
        }
    }

    fn has_capacity(&self) -> bool {
        self.outgoing.outbox.output().len() < OUT_BYTES_MAX
    }

    /// Records the feed's changes, and requests copies of the books that have updates due.
    pub fn request_books(&mut self, feed: &Feed, now_ns: i64, requests: &mut Vec<CopyRequest>) {
        self.subscriptions.mark_changed(feed);
        if self.has_capacity() {
            self.subscriptions.request_copies(now_ns, requests);
        }
    }

    /// Queues the next trades if there is output capacity. Returns false if the feed has dropped trades that the client
    /// needs.
    fn take_trades(&mut self, feed: &Feed) -> bool {
        self.trade_position = self.trade_position.min(feed.trade_count());
        let Some(trades) = feed.trades_from(self.trade_position) else {
            self.trade_position = feed.trade_count();
            return !self.subscriptions.wants_trades();
        };
        for (position, trade) in trades.take(if self.has_capacity() { TRADES_PER_CYCLE } else { 0 }) {
            self.subscriptions.add_trade(position, trade, feed);
            self.trade_position = position + 1;
        }
        true
    }

    /// Serves waiting requests and writes due updates while there is output capacity. Returns the time of the next work
    /// if it is known, or the text of a `Logout` as the error.
    pub fn poll(&mut self, feed: &Feed, now_ns: i64) -> Result<Option<i64>, &'static str> {
        let retry_ns = self.respond_to_waiting(feed, now_ns);
        if feed.is_current()
            && self.has_capacity()
            && let Some(update) = self.responder.session_status_update(0, &feed.instruments)
        {
            self.outgoing.send_encoded(update, now_ns);
        }
        if !self.take_trades(feed) {
            return Err(TOO_SLOW);
        }
        let mut next_ns = (self.has_capacity() && self.trade_position < feed.trade_count()).then_some(now_ns);
        for _ in 0..self.subscriptions.due_count() {
            if !self.has_capacity() {
                return Ok(retry_ns); // continues when the client has read
            }
            let Some(key) = self.subscriptions.take_due() else { break };
            if let Some(at_ns) = self.next_update(key, feed, now_ns) {
                self.subscriptions.requeue(key);
                next_ns = earliest(next_ns, Some(at_ns));
            }
        }
        Ok(earliest(next_ns.filter(|_| feed.is_current()), retry_ns))
    }

    fn respond_to_waiting(&mut self, feed: &Feed, now_ns: i64) -> Option<i64> {
        let (mut waiting, mut parser) = (std::mem::take(&mut self.waiting), std::mem::take(&mut self.parser));
        let mut retry_ns = None;
        while let Some(bytes) = waiting.get(0) {
            let has_data = feed.is_current() && !feed.awaits_minimums;
            let timeout_ns = if has_data { UNKNOWN_SYMBOL_TIMEOUT_NS } else { NO_DATA_TIMEOUT_NS };
            let deadline_ns = self.waiting_since_ns + timeout_ns;
            if parser.read(bytes).is_some_and(|message| !self.respond(&message, feed, now_ns, now_ns >= deadline_ns)) {
                retry_ns = Some(deadline_ns);
                break;
            }
            waiting.pop();
            self.waiting_since_ns = now_ns;
        }
        (self.waiting, self.parser) = (waiting, parser);
        retry_ns
    }

    /// Writes the due updates of one subscription. Returns the time of its next update, if one is pending.
    fn next_update(&mut self, key: SubscriptionKey, feed: &Feed, now_ns: i64) -> Option<i64> {
        let instrument = key.instrument;
        let terms = feed.instruments.get(instrument)?;
        match self.subscriptions.get(key)? {
            Subject::Status { id, route, last_sent, is_new, is_snapshot_only } => {
                let phase = feed.book_copy(instrument).map(|copy| copy.phase);
                if phase.is_none() && !feed.is_lost() {
                    return Some(now_ns);
                }
                let was_new = std::mem::take(is_new);
                if std::mem::replace(last_sent, phase) != phase || was_new {
                    let (route, _) = Route::parse(route);
                    self.outgoing.send(SECURITY_STATUS, route.fields(), now_ns, |body| {
                        security_status::write(id, symbol(terms), phase, !was_new, self.version, body);
                    });
                }
                if *is_snapshot_only {
                    self.subscriptions.remove(key);
                }
                None
            }
            Subject::Book(view) => {
                let updated_ns = self.update_time.is_required().then(|| feed.updated_ns(instrument).unwrap_or(now_ns));
                while let Some(kind) = view.next_update(instrument, feed, now_ns, &mut self.entries) {
                    let (entries, request) = (&self.entries, view.request());
                    let (route, _) = Route::parse(&request.route);
                    self.outgoing
                        .send(kind, route.fields(), now_ns, |body| entries.write(kind, &request.id, updated_ns, body));
                }
                let next_ns = view.next_ns();
                if next_ns.is_none() && view.request().is_snapshot_only {
                    self.update_time.record_served(instrument, view.request());
                    self.subscriptions.remove(key);
                }
                next_ns
            }
        }
    }

    /// Responds to a request. Returns false if the request must wait for the feed or for an instrument. Always responds
    /// if `is_timed_out` is set.
    fn respond(&mut self, message: &Message, feed: &Feed, now_ns: i64, is_timed_out: bool) -> bool {
        let is_unknown = |symbol| feed.instruments.find(symbol).is_none();
        let lacks_listing = self.waits_for_listings && feed.is_current() && symbols_of(message).any(is_unknown);
        self.waits_for_listings &= !(lacks_listing && is_timed_out);
        let must_wait = !is_timed_out && (!feed.is_current() || lacks_listing);
        let mut encoded_reject = None;
        self.responder.begin(message);
        if let Some(text) = unsupported_field(message) {
            match message.kind() {
                MARKET_DATA_REQUEST => {
                    self.reject_request(message, &RequestReject { reason: None, text: text.into() }, now_ns)
                }
                _ => self.outgoing.send_encoded(self.responder.business_reject(message, &text, 0), now_ns),
            }
            return true;
        }
        match message.kind() {
            MARKET_DATA_REQUEST => match self.on_market_data_request(message, feed, must_wait) {
                Ok(is_handled) => return is_handled,
                Err(reject) => self.reject_request(message, &reject, now_ns),
            },
            SECURITY_LIST_REQUEST | SECURITY_STATUS_REQUEST | TRADING_SESSION_STATUS_REQUEST if must_wait => {
                return false;
            }
            TRADING_SESSION_STATUS_REQUEST if feed.is_current() => {
                self.outgoing.send_encoded(self.responder.session_status(message, 0, &feed.instruments), now_ns);
            }
            SECURITY_LIST_REQUEST if feed.awaits_minimums && !is_timed_out => return false,
            SECURITY_LIST_REQUEST if feed.is_current() => {
                let Self { responder, outgoing, .. } = self;
                responder.list(message, 0, &feed.instruments, &mut |command| outgoing.send_encoded(command, now_ns));
            }
            SECURITY_LIST_REQUEST | TRADING_SESSION_STATUS_REQUEST => {
                encoded_reject = Some(self.responder.business_reject(message, NO_DATA, 0))
            }
            SECURITY_STATUS_REQUEST => {
                if let Err(reason_text) = self.on_status_request(message, feed, now_ns) {
                    encoded_reject = Some(self.responder.business_reject(message, reason_text, 0));
                }
            }
            _ => encoded_reject = Some(self.responder.redirect(message, WRONG_PORT, 0)),
        }
        encoded_reject.into_iter().for_each(|command| self.outgoing.send_encoded(command, now_ns));
        true
    }

    fn reject_request(&mut self, message: &Message, reject: &RequestReject, now_ns: i64) {
        let route = Route::reply_to(message, ID_BYTES_MAX);
        self.outgoing.send(MARKET_DATA_REJECT, route.fields(), now_ns, |body| {
            body.field(TEXT, reject.text.as_bytes());
            body.field(MD_REQ_ID, echoable(message, MD_REQ_ID).unwrap_or(NO_ID));
            if let Some(reason) = reject.reason {
                body.field(MD_REQ_REJ_REASON, &[reason as u8]);
            }
        });
    }

    /// Handles a `SecurityStatusRequest`. The error is the text of the reject.
    fn on_status_request(&mut self, message: &Message, feed: &Feed, now_ns: i64) -> Result<(), &'static str> {
        let id =
            echoable(message, SECURITY_STATUS_REQ_ID).ok_or("SecurityStatusReqID (324) must not exceed 64 bytes")?;
        let symbol = symbol_of(message).filter(|symbol| symbol.len() <= ID_BYTES_MAX).unwrap_or(NO_SYMBOL);
        let action = action_of(message).map_err(|_| "SubscriptionRequestType (263) must be 0, 1 or 2")?;
        match action {
            Action::Unsubscribe if self.subscriptions.end(SECURITY_STATUS_REQUEST, id) => return Ok(()),
            Action::Unsubscribe => return Err("no subscription has this SecurityStatusReqID (324)"),
            _ if self.subscriptions.has(SECURITY_STATUS_REQUEST, id) => {
                return Err("duplicate SecurityStatusReqID (324)");
            }
            _ if !self.subscriptions.has_capacity_for(1) => return Err(TOO_MANY),
            _ => {}
        }
        let Some(instrument) = feed.instruments.find(symbol).map(|instrument| instrument.id) else {
            let route = Route::reply_to(message, ID_BYTES_MAX);
            self.outgoing.send(SECURITY_STATUS, route.fields(), now_ns, |body| {
                security_status::write(id, symbol, None, false, self.version, body);
            });
            return Ok(());
        };
        let is_snapshot_only = action == Action::Snapshot;
        let number = if is_snapshot_only {
            self.subscriptions.allocate_number()
        } else {
            self.subscriptions.begin(SECURITY_STATUS_REQUEST, id)
        };
        let status = Subject::Status {
            id: id.into(),
            route: route_of(message),
            last_sent: None,
            is_new: true,
            is_snapshot_only,
        };
        self.subscriptions.add(SubscriptionKey { instrument, number }, status);
        Ok(())
    }

    /// Handles a `MarketDataRequest`. Returns false if it must wait.
    fn on_market_data_request(
        &mut self,
        message: &Message,
        feed: &Feed,
        must_wait: bool,
    ) -> Result<bool, RequestReject> {
        let (action, id) = (action_of(message)?, message.get(MD_REQ_ID).unwrap_or_default());
        if action == Action::Unsubscribe {
            let unknown = RequestReject { reason: None, text: "no subscription has this MDReqID (262)".into() };
            return if self.subscriptions.end(MARKET_DATA_REQUEST, id) { Ok(true) } else { Err(unknown) };
        }
        let request = Rc::new(Request::read(message, action)?);
        if self.subscriptions.has(MARKET_DATA_REQUEST, id) {
            return Err(Reason::DuplicateId.with_text("duplicate MDReqID (262)"));
        }
        if must_wait {
            return Ok(false);
        }
        if !feed.is_current() {
            return Err(RequestReject { reason: None, text: NO_DATA.into() });
        }
        let symbols = || symbols_of(message);
        let find = |symbol| feed.instruments.find(symbol).map(|instrument| instrument.id);
        if let Some(unknown) = symbols().find(|symbol| find(symbol).is_none()) {
            let text = format!("unknown Symbol (55): {}", String::from_utf8_lossy(&unknown[..unknown.len().min(64)]));
            return Err(Reason::UnknownSymbol.with_text(text));
        }
        if !self.subscriptions.has_capacity_for(symbols().count()) {
            return Err(Reason::InsufficientBandwidth.with_text(TOO_MANY));
        }
        let number = if request.is_snapshot_only {
            self.subscriptions.allocate_number()
        } else {
            self.subscriptions.begin(MARKET_DATA_REQUEST, id)
        };
        for instrument in symbols().filter_map(find) {
            self.subscriptions.add(
                SubscriptionKey { instrument, number },
                Subject::Book(Box::new(BookView::new(Rc::clone(&request)))),
            );
        }
        Ok(true)
    }
}

fn earliest(a: Option<i64>, b: Option<i64>) -> Option<i64> {
    a.into_iter().chain(b).min()
}
