//! A reader's line to one publisher: its streams of public messages, snapshots, requests and responses.

use super::books::{Batch, BooksAccess, FeedBooks};
use super::liveness::is_recent;
use super::transport::{LineChannels, Lookup, LookupStatus, Requests, Status, Stream, Subscription, Transport};
use crate::lag::ReportClock;
use crate::limits::{OVERRUN_NS, POLLS_MAX};
use crate::packet::Packet;
use crate::receiver::Gap;
use messages::WriteBuf;
use messages::market_request_codec::{MarketRequestEncoder, SBE_BLOCK_LENGTH};
use messages::market_request_end::MarketRequestEnd::{self, Failed, Gone, UnsupportedVersion};
use messages::market_request_kind::MarketRequestKind;
use messages::message_header_codec::ENCODED_LENGTH;

const PROTOCOL_VERSION: u16 = 1;

/// The state of an open line, for diagnosis.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LineState {
    /// Unique per reader. A line that is replaced gets another.
    pub index: u32,
    /// The number after the last message that the publisher has sent or announced.
    pub next_number: u64,
    /// True if the subscription to the public messages is evicted.
    pub is_evicted: bool,
    /// The number of request streams that the line has had.
    pub request_streams: u32,
}

/// The name lookups that precede the opening of a line.
pub struct Lookups<T: Transport> {
    pub channels: LineChannels,
    pub feed: T::Lookup,
    requests: Option<T::Lookup>,
}

impl<T: Transport> Lookups<T> {
    pub fn new(transport: &mut T, channels: LineChannels) -> Self {
        let feed = transport.look_up(&channels.channel);
        Self { feed, requests: channels.requests.as_deref().map(|channel| transport.look_up(channel)), channels }
    }

    /// Returns the progress of both lookups together.
    pub fn status(&mut self) -> LookupStatus {
        match (self.feed.status(), self.requests.as_mut().map_or(LookupStatus::Done, Lookup::status)) {
            (LookupStatus::Slow, _) | (_, LookupStatus::Slow) => LookupStatus::Slow,
            (LookupStatus::Done, LookupStatus::Done) => LookupStatus::Done,
            _ => LookupStatus::Pending,
        }
    }
}

/// The streams between a reader and one publisher.
pub struct Line<T: Transport> {
    pub index: u32,
    pub lookups: Lookups<T>,
    /// The number after the last message that the publisher has sent or announced on the reader's feed.
    pub next_number: u64,
    /// The arrival of that packet.
    pub received_ns: Option<i64>,
    /// True if the publisher cannot retransmit what was requested last.
    pub has_refused: bool,
    /// True if the line is to be replaced.
    pub is_outdated: bool,
    messages: T::Subscription,
    snapshots: Option<T::Subscription>,
    requests: Option<T::Requests>,
    has_lost_messages: bool,
    has_lost_snapshots: bool,
    /// The session of each of the publisher's runs so far, also on earlier lines.
    pub sessions: Vec<i32>,
    clock: ReportClock,
    /// The id of the last request for messages, until its response has ended; otherwise 0.
    correlation_id: u64,
    /// True once the request stream has had a subscriber, or is known to need a replacement.
    had_requests: bool,
    request_streams: u32,
    /// The transport's count at the last check.
    overruns: u64,
}

impl<T: Transport> Line<T> {
    /// Begins to open the streams. The lookups are done.
    pub fn new(transport: &mut T, lookups: Lookups<T>, index: u32, sessions: Vec<i32>) -> Self {
        let mut line = Self {
            index,
            messages: transport.subscribe(&lookups.feed, Stream::Messages),
            lookups,
            next_number: 0,
            received_ns: None,
            has_refused: false,
            is_outdated: false,
            snapshots: None,
            requests: None,
            has_lost_messages: false,
            has_lost_snapshots: false,
            sessions,
            clock: ReportClock::default(),
            correlation_id: 0,
            had_requests: false,
            request_streams: 0,
            overruns: u64::MAX,
        };
        line.open_requests(transport);
        line.join_snapshots(transport);
        line
    }

    /// Returns the status of a stream that is not open, a refused one first; `None` once all have opened.
    pub fn unopened(&mut self) -> Option<Status> {
        let (snapshots, requests) = (self.snapshots.as_mut(), self.requests.as_mut());
        let all =
            [Some(self.messages.status()), requests.map(Subscription::status), snapshots.map(Subscription::status)];
        let unopened = all.into_iter().flatten().filter(|it| matches!(it, Status::Opening | Status::Refused(_)));
        unopened.min_by_key(|status| *status == Status::Opening)
    }

    pub fn state(&mut self) -> LineState {
        let Self { index, next_number, request_streams, .. } = *self;
        LineState { index, next_number, is_evicted: self.messages.status() == Status::Evicted, request_streams }
    }

    /// Returns true if the publisher has recently sent something on the reader's feed.
    pub fn is_live(&self, now_ns: i64) -> bool {
        is_recent(self.received_ns, now_ns)
    }

    /// Returns true if the last poll has found a subscription evicted. The end of its publisher looks the same.
    pub fn is_evicted(&self) -> bool {
        self.has_lost_messages || self.has_lost_snapshots
    }

    /// Replaces the subscriptions that were evicted. One that is refused, as while this host has no route, counts as
    /// evicted again.
    pub fn rejoin(&mut self, transport: &mut T) {
        if std::mem::take(&mut self.has_lost_messages) {
            self.messages = transport.subscribe(&self.lookups.feed, Stream::Messages);
        }
        if self.has_lost_snapshots {
            self.leave_snapshots();
            self.join_snapshots(transport);
        }
    }

    pub fn join_snapshots(&mut self, transport: &mut T) {
        self.snapshots.get_or_insert_with(|| transport.subscribe(&self.lookups.feed, Stream::Snapshots));
    }

    pub fn leave_snapshots(&mut self) {
        (self.snapshots, self.has_lost_snapshots) = (None, false);
    }

    /// Opens the streams of requests and responses, in place of any earlier ones.
    fn open_requests(&mut self, transport: &mut T) {
        if let Some(lookup) = &self.lookups.requests {
            self.requests = Some(transport.open_requests(lookup, self.lookups.channels.response.as_deref()));
            (self.had_requests, self.request_streams) = (false, self.request_streams + 1);
        }
    }

    /// Replaces a lost request flow. Returns false if the whole line must be replaced, because an address has changed
    /// or the feed's flow is lost or overrun. A driver keeps sending to a flow's first address, which a NAT may have
    /// dropped. `polled_ns` is the time of the last poll.
    pub fn check_flows(&mut self, transport: &mut T, polled_ns: i64, now_ns: i64) -> bool {
        let has_control = self.lookups.channels.has_control();
        if has_control && self.is_overrun(transport.overruns(), polled_ns) {
            return false;
        }
        let has_feed = self.is_live(now_ns) || self.messages.status() == Status::Connected;
        if has_feed || !has_control {
            self.lookups.feed.confirm(); // an endpoint is bound, so it has no other address to try
        }
        let has_lost_flow = has_control && self.next_number > 0;
        let is_outdated = !has_feed && (has_lost_flow || self.lookups.feed.has_changed());
        self.check_request_flow(transport, now_ns) && !is_outdated
    }

    /// A publisher keeps the pace of its fastest UDP receiver. The image of one that is half a term behind gets nothing
    /// more, until Aeron times it out after seconds.
    fn is_overrun(&mut self, overruns: u64, polled_ns: i64) -> bool {
        let has_risen = overruns > std::mem::replace(&mut self.overruns, overruns);
        has_risen && self.received_ns.is_some_and(|received_ns| polled_ns.saturating_sub(received_ns) > OVERRUN_NS)
    }

    fn check_request_flow(&mut self, transport: &mut T, now_ns: i64) -> bool {
        let is_live = self.is_live(now_ns);
        let (Some(channel), Some(lookup), Some(requests)) =
            (&self.lookups.channels.requests, &mut self.lookups.requests, &mut self.requests)
        else {
            return true;
        };
        if channel.starts_with("aeron:ipc") || lookup.status() != LookupStatus::Done {
            return true;
        }
        let status = requests.status();
        if status == Status::Connected {
            self.had_requests = true;
            lookup.confirm();
        } else if lookup.has_changed() {
            if !is_live {
                return false;
            }
            (*lookup, self.had_requests) = (transport.look_up(channel), true); // opened by the next check
        } else if self.had_requests || matches!(status, Status::Refused(_)) {
            self.open_requests(transport);
        }
        true
    }

    /// Applies public messages, and returns true if some are left. A publisher that is new to this line must prove that
    /// it continues the same history, unless another line shows that the venue has kept running.
    pub fn poll_messages(&mut self, books: &mut dyn BooksAccess, batch: &mut Batch, others_ns: Option<i64>) -> bool {
        for _ in 0..POLLS_MAX {
            batch.clear();
            self.has_lost_messages = !self.messages.poll(batch);
            if batch.is_empty() {
                self.clock.on_empty(batch.time_ns);
                return false;
            }
            let mut start = 0;
            for index in 0..batch.len() {
                if !self.sessions.contains(&batch.session_id(index)) {
                    self.sessions.push(batch.session_id(index));
                    books.take(batch, start..index, 0);
                    if !is_recent(others_ns, batch.time_ns) {
                        books.get().receiver.require_proof();
                    }
                    start = index;
                }
            }
            books.take(batch, start..batch.len(), 0);
            self.note(batch, books.get());
        }
        true
    }

    /// Takes the publisher's position and its lag from messages that the books have received.
    fn note(&mut self, batch: &Batch, books: &mut FeedBooks) {
        let (feed, own_number) = (books.receiver.feed(), books.receiver.next_number());
        for message in batch.messages(0..batch.len()) {
            if let Some(packet) = Packet::read(message).filter(|packet| Some(packet.feed) == feed) {
                (self.next_number, self.received_ns) = (packet.next_number(), Some(batch.time_ns));
                if let Some(time_ns) = self.clock.end_time_ns(message, &packet, own_number, batch.time_ns) {
                    books.lag.advance(own_number);
                    books.lag.mark(packet.next_number(), time_ns);
                }
            }
        }
    }

    /// Drains the snapshot cycle to avoid eviction, and applies it if it is needed. Returns true if some is left.
    pub fn poll_snapshots(&mut self, books: &mut dyn BooksAccess, batch: &mut Batch, is_needed: bool) -> bool {
        let Some(snapshots) = &mut self.snapshots else { return false };
        for _ in 0..POLLS_MAX {
            batch.clear();
            self.has_lost_snapshots = !snapshots.poll(batch);
            if batch.is_empty() {
                return false;
            }
            if is_needed {
                books.take(batch, 0..batch.len(), self.index.wrapping_mul(2));
            }
        }
        true
    }

    /// Applies one batch of responses. Returns true if there were any.
    pub fn poll_responses(&mut self, books: &mut dyn BooksAccess, batch: &mut Batch) -> bool {
        batch.clear();
        if !self.requests.as_mut().is_some_and(|requests| requests.poll(batch)) || batch.is_empty() {
            return false;
        }
        books.take(batch, 0..batch.len(), self.index.wrapping_mul(2) + 1);
        let ended = books.get().ended;
        let reason = MarketRequestEnd::from(ended.reason);
        if self.awaits_response() && ended.correlation_id == self.correlation_id && reason != MarketRequestEnd::NullVal
        {
            self.correlation_id = 0;
            self.has_refused |= matches!(reason, Gone | Failed | UnsupportedVersion);
        }
        true
    }

    pub fn has_request_channel(&self) -> bool {
        self.requests.is_some()
    }

    /// Returns true if a publisher is subscribed to the line's requests.
    pub fn takes_requests(&mut self) -> bool {
        self.requests.as_mut().is_some_and(|requests| requests.status() == Status::Connected)
    }

    /// Returns true until the response to the last request for messages has ended, and so those to all earlier ones.
    pub fn awaits_response(&self) -> bool {
        self.correlation_id != 0
    }

    /// Requests messages, or else all snapshots. Returns false if no publisher is connected, or under back pressure.
    pub fn request(&mut self, transport: &mut T, messages: Option<Gap>) -> bool {
        let correlation_id = (transport.random() >> 1).max(1);
        let encode = |channel: &str, stream_id| encode_request(correlation_id, messages, channel, stream_id);
        let is_sent = self.requests.as_mut().is_some_and(|requests| requests.offer(encode));
        self.had_requests |= is_sent;
        if is_sent && messages.is_some() {
            self.correlation_id = correlation_id;
        }
        is_sent
    }

    /// Forgets the pending requests, so that a refusal, even a late one, does not affect the next gap.
    pub fn forget_requests(&mut self) {
        (self.correlation_id, self.has_refused) = (0, false);
    }
}

fn encode_request(correlation_id: u64, messages: Option<Gap>, response_channel: &str, response_stream: i32) -> Vec<u8> {
    let mut bytes = vec![0; ENCODED_LENGTH + usize::from(SBE_BLOCK_LENGTH) + size_of::<u16>() + response_channel.len()];
    let mut fields = MarketRequestEncoder::default().wrap(WriteBuf::new(&mut bytes), ENCODED_LENGTH);
    let Gap { from_number, count } = messages.unwrap_or(Gap { from_number: 0, count: 0 });
    fields.correlation_id(correlation_id).from_number(from_number).count(count as u32).instrument_opt(None);
    fields.response_stream(response_stream).protocol_version(PROTOCOL_VERSION);
    fields.kind(if messages.is_some() { MarketRequestKind::Messages } else { MarketRequestKind::Snapshot });
    fields.response_channel(response_channel);
    fields.header(0);
    bytes
}
