//! The connection of a market data client.

use crate::drops::Drops;
use crate::life_cycle::{Due, Expected, LifeCycle, SILENT, SLOW_CONSUMER, Status};
use crate::public_clients::{PublicClients, PublicLimits};
use crate::response::date;
use crate::websocket::{PING, Received, WebSocketCodec, handshake};
use gateways_io::acceptor::AcceptedConnection;
use gateways_io::connection::{Connection, TLS_ERROR};
use std::cell::Cell;
use std::collections::{BTreeSet, VecDeque};
use web::auth::{KeyHash, message_key};
use web::limits::DEPTH;
use web::market::cache::MarketView;
use web::market::registry::SubscriberRegistry;
use web::market::request::SubscribeRequest;
use web::market::subscription::Subscription;
use web::market::topic::SharedFrame;

const SECOND_NS: i64 = 1_000_000_000;
/// Time allowed for presenting a key, and for reading some of the pending output.
pub const TIMEOUT_NS: i64 = 10 * SECOND_NS;
/// A client that is silent for this long is pinged. It is disconnected after twice this time, a little under the
/// documented 20 seconds.
const SILENCE_NS: i64 = 19 * SECOND_NS / 2;
/// Minimum interval between a client's subscription changes.
const RESUBSCRIBE_INTERVAL_NS: i64 = SECOND_NS / 10;
/// Maximum number of socket reads from one client before the other clients are served.
const READS_MAX: usize = 16;
/// Pongs that may be queued before the output is next empty. A client could otherwise ping faster than it reads.
const PONG_BYTES_MAX: usize = 1024 * 1024;
/// Small frames are coalesced into writes of about this size.
const COALESCE_BYTES: usize = 64 * 1024;
/// The socket's send buffer size, which the kernel doubles.
const SEND_BUFFER_BYTES: i32 = 64 * 1024;

/// Characters of an unknown symbol that are echoed. A close reason has at most 123 bytes.
const SYMBOL_ECHO_MAX: usize = 16;
const POLICY_VIOLATION: u16 = 1008;
const TRY_AGAIN_LATER: u16 = 1013;

/// The gateway's API keys and default update rate.
pub struct ClientPolicy {
    /// SHA-256 of the keys.
    pub keys: BTreeSet<KeyHash>,
    /// SHA-256 of the customers' keys.
    pub customer_keys: BTreeSet<KeyHash>,
    /// Default number of messages per second for each instrument.
    pub per_second: u32,
    /// Set if clients may subscribe without a key.
    pub public: Option<PublicLimits>,
}

impl ClientPolicy {
    /// Checks a key's hash, and stores it in `presented`.
    fn is_valid_key(&self, hash: KeyHash, presented: &Cell<Option<KeyHash>>) -> bool {
        presented.set(Some(hash));
        self.has_key(&hash)
    }

    fn has_key(&self, hash: &KeyHash) -> bool {
        self.keys.contains(hash) || self.customer_keys.contains(hash)
    }
}

/// The reason why a connection has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CloseReason {
    /// Either side closed it.
    Closed,
    /// The client does not read, or has stopped responding.
    SlowConsumer,
    /// The port has no capacity for it.
    Overload,
}

/// The wait of a client whose key is unknown. It may be a customer's key that the gateway has yet to learn.
#[derive(PartialEq, Eq)]
enum KeyLookup {
    Unused,
    /// No input is processed meanwhile. The text is the message with the key, unless that is in the handshake.
    Waiting(Option<String>),
    /// An unknown key is wrong.
    Done,
}

/// The state of a WebSocket client.
pub struct WebSocketClient {
    peer: AcceptedConnection,
    /// Set while the WebSocket is open.
    codec: Option<WebSocketCodec>,
    is_authenticated: bool,
    /// SHA-256 of the last key that the client presented.
    key_hash: Cell<Option<KeyHash>>,
    lookup: KeyLookup,
    /// The pending subscription request.
    request: Option<SubscribeRequest>,
    subscription: Option<Subscription>,
    /// Queued frames. `sent_bytes` bytes of the first have been written.
    outbound: VecDeque<SharedFrame>,
    sent_bytes: usize,
    /// The pongs that were queued since `outbound` was last empty.
    pong_bytes: usize,
    connected_ns: i64,
    subscribed_ns: i64,
    life: LifeCycle,
    /// True once closing has begun.
    is_closing: bool,
    /// The reason why the port has ended the connection, until it is logged.
    drop_reason: Option<String>,
    close_reason: Option<CloseReason>,
}

impl WebSocketClient {
    pub fn new(peer: AcceptedConnection, now_ns: i64) -> Self {
        peer.connection.set_send_buffer(SEND_BUFFER_BYTES);
        Self {
            peer,
            codec: None,
            key_hash: Cell::new(None),
            lookup: KeyLookup::Unused,
            is_authenticated: false,
            request: None,
            subscription: None,
            outbound: VecDeque::new(),
            sent_bytes: 0,
            pong_bytes: 0,
            connected_ns: now_ns,
            subscribed_ns: i64::MIN / 2,
            life: LifeCycle::new(now_ns),
            is_closing: false,
            drop_reason: None,
            close_reason: None,
        }
    }

    pub fn connection(&mut self) -> &mut Connection {
        &mut self.peer.connection
    }

    /// Returns the reason, once the connection has ended.
    pub fn close_reason(&self) -> Option<CloseReason> {
        self.close_reason
    }

    /// Ends the connection at once.
    pub fn abort(&mut self, reason: CloseReason, text: &str) {
        if self.close_reason.is_none() {
            (self.close_reason, self.drop_reason) = (Some(reason), Some(text.into()));
        }
    }

    /// Returns true if the port has ended the connection since the last call of [`Self::report`].
    pub fn is_dropped(&self) -> bool {
        self.drop_reason.is_some()
    }

    /// Counts the connection if the port has ended it.
    pub fn report(&mut self, drops: &mut Drops) {
        if let Some(reason) = self.drop_reason.take() {
            drops.add(&reason, self.peer.address);
        }
    }

    /// Returns true if the client has a valid key, or counts among the public subscribers.
    pub fn is_admitted(&self) -> bool {
        self.is_authenticated && !self.is_closing
    }

    /// Returns true if a subscription request is pending.
    pub fn has_request(&self) -> bool {
        self.request.is_some() && !self.is_closing
    }

    /// Returns true if the client waits for [`Self::end_lookup`].
    pub fn awaits_lookup(&self) -> bool {
        matches!(self.lookup, KeyLookup::Waiting(_)) && !self.is_closing
    }

    /// Continues once `policy` has every key that was issued before the client presented its own.
    pub fn end_lookup(&mut self, policy: &ClientPolicy) {
        if let KeyLookup::Waiting(Some(text)) = std::mem::replace(&mut self.lookup, KeyLookup::Done)
            && !self.is_closing
        {
            self.on_request(&text, policy);
        }
        while self.close_reason.is_none() && self.process(policy) {}
    }

    /// Reads the socket through `buffer` and processes the input. Returns true if there may be more.
    pub fn read(&mut self, buffer: &mut [u8], policy: &ClientPolicy, now_ns: i64) -> bool {
        for _ in 0..READS_MAX {
            if self.awaits_lookup() {
                return false;
            }
            let has_more = self.peer.connection.read(buffer);
            if has_more {
                self.life.on_input(now_ns);
            }
            let was_closing = self.is_closing;
            while self.close_reason.is_none() && !self.awaits_lookup() && self.process(policy) {}
            if !has_more || self.close_reason.is_some() {
                return false;
            }
            if self.is_closing != was_closing {
                break; // the refusal must be written before the end of the input is read
            }
        }
        true
    }

    /// Processes the handshake or the next message. Returns false if there is none.
    fn process(&mut self, policy: &ClientPolicy) -> bool {
        let input = self.peer.connection.input();
        let Some(codec) = &mut self.codec else {
            if input.is_empty() || self.is_closing {
                let length = input.len();
                self.peer.connection.consume(length); // unread input would make the close a reset
                return false;
            }
            let is_valid_key = |hash| policy.is_valid_key(hash, &self.key_hash);
            let Some(result) = handshake(input, &date(), is_valid_key) else { return false };
            if self.lookup == KeyLookup::Unused && self.key_hash.get().is_some_and(|hash| !policy.has_key(&hash)) {
                (self.lookup, self.key_hash) = (KeyLookup::Waiting(None), Cell::new(None));
                return false;
            }
            self.peer.connection.consume(result.length);
            self.outbound.push_back(result.response.into());
            match result.is_authenticated {
                Ok(is_authenticated) => {
                    (self.codec, self.is_authenticated) = (Some(WebSocketCodec::new()), is_authenticated)
                }
                Err(code) => self.close(POLICY_VIOLATION, code),
            }
            return true;
        };
        let (mut consumed, mut responses) = (0, Vec::new());
        let received = codec.receive(input, &mut consumed, &mut responses);
        self.peer.connection.consume(consumed);
        if !responses.is_empty() {
            self.pong_bytes = responses.len() + if self.outbound.is_empty() { 0 } else { self.pong_bytes };
            self.outbound.push_back(responses.into());
        }
        if self.pong_bytes > PONG_BYTES_MAX {
            self.abort(CloseReason::SlowConsumer, SLOW_CONSUMER);
        }
        match received {
            Received::Nothing => return false,
            Received::Text(text) if !self.is_closing => self.on_request(&text, policy),
            Received::Binary if !self.is_closing => self.on_request("", policy),
            Received::Text(_) | Received::Binary => {}
            Received::Closed => {
                (self.is_closing, self.codec) = (true, None);
                return false;
            }
            Received::Violation(code) => {
                self.close(code, "invalid_request");
                self.codec = None;
                return false;
            }
        }
        true
    }

    fn on_request(&mut self, text: &str, policy: &ClientPolicy) {
        let Some(request) = SubscribeRequest::parse(text, policy.per_second) else {
            return self.close(POLICY_VIOLATION, "invalid_request");
        };
        if let Some(hash) = request.key.as_deref().map(message_key) {
            if self.lookup == KeyLookup::Unused && !policy.has_key(&hash) {
                self.lookup = KeyLookup::Waiting(Some(text.into()));
                return;
            }
            self.is_authenticated = policy.is_valid_key(hash, &self.key_hash);
        }
        if policy.public.is_some() && self.key_hash.get().is_none() {
            if request.settings.depth > DEPTH || request.settings.per_second > policy.per_second {
                let reason =
                    format!("no_key: depth above {DEPTH} or per_second above {} needs a key", policy.per_second);
                return self.close(POLICY_VIOLATION, &reason);
            }
            self.is_authenticated = true;
        }
        if !self.is_authenticated {
            return self.close(POLICY_VIOLATION, "no_key");
        }
        self.request = Some(request);
    }

    /// Closes the WebSocket if `policy` no longer has its key.
    pub fn close_if_revoked(&mut self, policy: &ClientPolicy) {
        if !self.is_closing && self.key_hash.get().is_some_and(|hash| !policy.has_key(&hash)) {
            self.close(POLICY_VIOLATION, "wrong_key");
        }
    }

    /// Counts a client that subscribes without a key, or closes its WebSocket if there are too many.
    pub fn admit(&mut self, public: &mut PublicClients, policy: &ClientPolicy) {
        let Some(limits) = policy.public.filter(|_| self.key_hash.get().is_none()) else {
            return public.remove(self.peer.id);
        };
        if !public.admit(self.peer.id, self.peer.address.ip(), limits) {
            self.close(TRY_AGAIN_LATER, "too_many_connections");
        }
    }

    /// Begins the close handshake, or the close of a connection that is not a WebSocket.
    fn close(&mut self, code: u16, reason: &str) {
        let mut responses = Vec::new();
        if let Some(codec) = &mut self.codec {
            codec.close(code, reason, &mut responses);
        }
        if !responses.is_empty() {
            self.outbound.push_back(responses.into());
        }
        if !std::mem::replace(&mut self.is_closing, true) {
            self.drop_reason = Some(reason.into());
        }
    }

    /// Closes with "try again later": another gateway, or this one shortly, can serve the client.
    pub fn close_try_again(&mut self) {
        self.subscription = None;
        self.close(TRY_AGAIN_LATER, "come_again");
    }

    /// Applies the pending subscription request, once the instruments are known.
    pub fn subscribe(&mut self, registry: &mut SubscriberRegistry, view: MarketView, now_ns: i64) {
        if !view.cache.has_books() || now_ns - self.subscribed_ns < RESUBSCRIBE_INTERVAL_NS || !self.has_request() {
            return;
        }
        let Some(request) = self.request.take() else { return };
        self.unsubscribe(registry);
        self.subscribed_ns = now_ns;
        match registry.join(&request, view) {
            Ok(subscription) => self.subscription = Some(subscription),
            Err(symbol) => {
                let symbol: String = symbol.chars().take(SYMBOL_ECHO_MAX).collect();
                self.close(POLICY_VIOLATION, &format!("unknown_instrument: {symbol}"));
            }
        }
    }

    /// Ends the subscription.
    pub fn unsubscribe(&mut self, registry: &mut SubscriberRegistry) {
        if let Some(subscription) = self.subscription.take() {
            registry.leave(&subscription);
        }
    }

    /// Queues the subscription's updates, unless earlier frames are still queued. Returns true if it queued any.
    pub fn queue_updates(&mut self, registry: &mut SubscriberRegistry, view: MarketView) -> bool {
        let Some(subscription) = &mut self.subscription else { return false };
        if !self.outbound.is_empty() || self.is_closing || !registry.has_updates(subscription) {
            return false;
        }
        registry.deliver(subscription, view, &mut |frame| self.outbound.push_back(frame));
        !self.outbound.is_empty()
    }

    /// Writes as much as the socket accepts, coalescing frames in `buffer`.
    pub fn write(&mut self, buffer: &mut Vec<u8>) {
        loop {
            let written = match &self.outbound.make_contiguous()[..] {
                [] => self.peer.connection.write(&[]),
                [frame] => self.peer.connection.write(&frame[self.sent_bytes..]),
                frames => {
                    buffer.clear();
                    for frame in frames {
                        buffer.extend_from_slice(frame);
                        if buffer.len() >= COALESCE_BYTES {
                            break;
                        }
                    }
                    self.peer.connection.write(&buffer[self.sent_bytes..])
                }
            };
            if written == 0 {
                break;
            }
            self.sent_bytes += written;
            while let Some(frame) = self.outbound.front().filter(|frame| frame.len() <= self.sent_bytes) {
                self.sent_bytes -= frame.len();
                self.outbound.pop_front();
            }
        }
        if self.is_closing && self.codec.is_none() && !self.has_pending_output() {
            self.peer.connection.shutdown_write();
        }
        if let Some(reason) = self.peer.connection.close_reason() {
            self.close_reason.get_or_insert(CloseReason::Closed);
            if let Some(error) = reason.strip_prefix(TLS_ERROR) {
                self.drop_reason = Some(format!("tls_failed: {error}"));
            }
        }
    }

    fn has_pending_output(&self) -> bool {
        !self.outbound.is_empty() || self.peer.connection.has_pending_output()
    }

    /// Checks the timeouts. Returns true if it has queued output or ended the connection.
    pub fn check_timeouts(&mut self, now_ns: i64) -> bool {
        let expected = match (self.is_closing, self.is_authenticated) {
            (true, _) => Expected::Close,
            (false, true) => Expected::Life { ping_ns: SILENCE_NS },
            (false, false) => Expected::Request { deadline_ns: self.connected_ns + TIMEOUT_NS },
        };
        let is_write_paused = self.has_pending_output();
        let status = Status { expected, stall_ns: TIMEOUT_NS, is_write_paused, is_read_paused: false };
        let Some(due) = self.life.check(status, now_ns, || self.peer.connection.traffic()) else { return false };
        match due {
            Due::Ping => self.outbound.push_back(SharedFrame::from(PING)),
            Due::RequestTimeout if self.awaits_lookup() => self.close_try_again(),
            Due::RequestTimeout => self.close(POLICY_VIOLATION, "no_key"),
            Due::Silent => self.abort(CloseReason::SlowConsumer, SILENT), // its unread market data are outdated
            Due::SlowConsumer => self.abort(CloseReason::SlowConsumer, SLOW_CONSUMER),
            Due::LingerTimeout => _ = self.close_reason.get_or_insert(CloseReason::Closed),
        }
        true
    }
}
