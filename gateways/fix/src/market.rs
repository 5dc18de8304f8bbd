//! Market data, served on a separate port. Nothing here goes through the log: a session lasts as long as its
//! connection. Each client is sent the difference between the current book and the one it last saw, so a slow client
//! gets conflated updates and does not delay the others.

pub mod book_copy;
pub mod entries;
pub mod feed;
mod handler;
mod outgoing;
pub mod request;
pub mod statistics;
mod subscriptions;
pub mod tags;
mod update_time;
pub mod view;

use crate::client::Profile;
use crate::client::throttle::Throttle;
use crate::market::book_copy::CopyRequest;
use crate::market::feed::Feed;
use crate::market::handler::{Context, MarketDataHandler};
use crate::session::{NextSeqNums, OutboundMessage, Session, SessionHandler};
use crate::wire::frames::{ScanResult, find};
use crate::wire::message::Parser;
use crate::wire::tags::{LOGOUT, MSG_SEQ_NUM, RESET_SEQ_NUM, TEXT};
use crate::wire::write::Body;

const MUST_RESET: &str =
    "Market data sessions must start at MsgSeqNum (34) 1: set ResetOnLogon=Y, or send ResetSeqNumFlag (141)";

/// An admitted market data client.
pub struct Subscriber {
    session: Session,
    handler: MarketDataHandler,
    throttle: Throttle,
    has_seen_logon: bool,
}

impl Subscriber {
    /// Creates a subscriber for an admitted logon, which must be the first message passed to [`Subscriber::receive`].
    pub fn new(profile: &Profile, now_ns: i64) -> Self {
        let next = NextSeqNums { from_client: 1, from_venue: 1 };
        let session = Session::new(profile.comp_ids.clone(), profile.dictionary.clone(), next, now_ns);
        let handler = MarketDataHandler::new(profile.comp_ids.clone(), profile.version);
        Self { session, handler, throttle: Throttle::new(profile.messages_per_s), has_seen_logon: false }
    }

    /// Processes messages from the start of `stream` and returns the number of bytes consumed.
    pub fn receive(&mut self, stream: &[u8], feed: &Feed, now_ns: i64) -> usize {
        let mut consumed = 0;
        while self.can_receive(now_ns) {
            let mut context = Context { handler: &mut self.handler, feed, now_ns };
            consumed += match find(&stream[consumed..]) {
                ScanResult::Message(message) => {
                    self.throttle.acquire(now_ns);
                    if std::mem::replace(&mut self.has_seen_logon, true) || starts_new_sequence(message) {
                        self.session.receive(message, now_ns, &mut context);
                        // Resends the snapshots if this message rejects one for lacking LastUpdateTime (779).
                        self.handler.check_update_time_reject(message);
                    } else {
                        refuse(&mut context);
                    }
                    message.len()
                }
                ScanResult::Garbled(length) => {
                    self.session.garbled(&stream[consumed..][..length], now_ns, &mut context);
                    length
                }
                ScanResult::Incomplete => break,
            };
        }
        if consumed < stream.len() && !self.can_receive(now_ns) {
            self.session.record_backlog(now_ns, now_ns);
        }
        consumed
    }

    /// Returns true if input is accepted now. The throttle does not apply while a `Logout` response is awaited, because
    /// the messages ahead of it are dropped anyway.
    fn can_receive(&self, now_ns: i64) -> bool {
        self.handler.accepts_input() && (self.throttle.has_capacity(now_ns) || self.session.is_logging_out())
    }

    /// Runs the session timers.
    pub fn tick(&mut self, feed: &Feed, now_ns: i64) {
        self.session.tick(now_ns, &mut Context { handler: &mut self.handler, feed, now_ns });
    }

    /// Sends a `Logout` and starts waiting for the client's response.
    pub fn log_out(&mut self, text: &str, feed: &Feed, now_ns: i64) {
        self.session.log_out(text, now_ns, &mut Context { handler: &mut self.handler, feed, now_ns });
    }

    /// Records the feed's changes, and adds the books that this client needs to `requests`. Call it between
    /// [`Feed::apply_updates`] and [`Feed::copy_books`].
    pub fn request_books(&mut self, feed: &Feed, now_ns: i64, requests: &mut Vec<CopyRequest>) {
        self.handler.request_books(feed, now_ns, requests);
    }

    /// Returns the number of trades that this client has been sent or does not need. The feed may drop trades below the
    /// minimum over all clients.
    pub fn trade_position(&self) -> u64 {
        self.handler.trade_position
    }

    /// Writes the updates that are due, and returns the time of the next ones if it is known.
    pub fn poll(&mut self, feed: &Feed, now_ns: i64) -> Option<i64> {
        if !self.session.is_logged_on() {
            return None;
        }
        let length_before = self.output().len();
        let next_ns = self.handler.poll(feed, now_ns).unwrap_or_else(|reason_text| {
            self.log_out(reason_text, feed, now_ns);
            None
        });
        if self.output().len() > length_before {
            self.session.on_sent(now_ns);
        }
        next_ns
    }

    /// Returns true if updates may be pending.
    pub fn has_pending_updates(&self) -> bool {
        self.handler.has_pending_updates()
    }

    /// Returns the bytes written since the last call, for the message log.
    pub fn take_unlogged(&mut self) -> &[u8] {
        self.handler.outgoing.outbox.take_unlogged()
    }

    /// Returns the bytes waiting to be sent to the client.
    pub fn output(&self) -> &[u8] {
        self.handler.outgoing.outbox.output()
    }

    /// Records that `length` bytes of the output were sent.
    pub fn on_written(&mut self, length: usize) {
        self.handler.outgoing.outbox.consume(length);
    }

    /// Returns the reason if the connection is closing.
    pub fn close_reason(&self) -> Option<&str> {
        self.handler.close_reason()
    }

    /// Returns the reason for which the gateway refused the logon or logged the client out.
    pub fn logout_reason(&self) -> Option<&str> {
        self.session.logout_reason()
    }

    /// Returns true if the client is logged on.
    pub fn is_logged_on(&self) -> bool {
        self.session.is_logged_on()
    }
}

/// Returns true if a logon needs no sequence numbers from an earlier connection.
fn starts_new_sequence(logon: &[u8]) -> bool {
    let mut parser = Parser::default();
    let logon = parser.read(logon);
    logon.is_none_or(|logon| logon.is_set(RESET_SEQ_NUM) || logon.number(MSG_SEQ_NUM) == Some(1))
}

fn refuse(context: &mut impl SessionHandler) {
    let mut fields = Vec::new();
    Body::new(&mut fields).field(TEXT, MUST_RESET.as_bytes());
    context.send(&OutboundMessage { kind: LOGOUT, route: &[], fields: &fields, resets_sequence: false }, 1);
    context.close(MUST_RESET);
}
