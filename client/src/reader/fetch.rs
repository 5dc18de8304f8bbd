//! Takes one request to a recorder, and to the next whenever that one is unreachable, lags or lacks the data.

use super::request::Challenge;
use crate::config::{Config, MS_NS, NODE_SILENCE_NS, SECOND_NS};
use crate::error::snake_case;
use crate::handshake::Peer;
use crate::transport::{Connection, Endpoint, Status, Transport};
use messages::follow_end::FollowEnd;
use messages::{ReadBuf, challenge_codec, follow_ended_codec, follow_position_codec};
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};

/// Timeout for finding a recorder if none is configured. One that has subscribed to the requests is found.
pub const DISCOVERY_TIMEOUT_NS: i64 = 2 * SECOND_NS;
/// Time without a connection after which the next of several recorders is tried.
const CONNECT_TIMEOUT_NS: i64 = 500 * MS_NS;
/// Time after which the next recorder is tried if the connected one sends no data.
const LAG_TIMEOUT_NS: i64 = 2 * SECOND_NS;
/// These two double with each round, so that slow recorders eventually have enough time, but only this often.
const DOUBLINGS_MAX: u32 = 4;
/// Silence after which a reused connection is replaced, because one to a restarted recorder looks alive for seconds.
const REUSED_SILENCE_NS: i64 = 1_250 * MS_NS;
/// Delay before the next connection in the first round, and in later ones. Each allocates log buffers.
const RETRY_DELAYS_NS: [i64; 2] = [50 * MS_NS, 250 * MS_NS];
/// Time for which an idle connection is kept for the next request. A recorder closes it after 5 s.
const IDLE_TIMEOUT_NS: i64 = 2 * SECOND_NS;

/// The effect of a recorder's message.
#[derive(Debug, PartialEq, Eq)]
pub enum Received {
    Nothing,
    /// The recorder works on the request.
    Progress,
    /// The recorder has sent data, or has nothing that it withholds.
    Data,
    Ended(FollowEnd, u64),
    /// The connection must be replaced for this reason.
    Invalid(&'static str),
    /// The recorder has responded from an outdated state.
    Stale,
}

/// A recorder's `FollowPosition`.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Heartbeat {
    pub next_seq: u64,
    pub end_seq: u64,
    pub journal: [u8; 16],
}

/// The end of a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// The recorder's reason, and the seq or event that it names.
    Ended(FollowEnd, u64),
    /// No recorder knows the request.
    TooOld,
}

/// One kind of request, and the reader of its response.
pub trait Exchange {
    /// Returns the request for a new connection, without what has arrived; `None` if the recorder is too old for it.
    fn request(&mut self, challenge: &Challenge) -> Option<Vec<u8>>;
    fn on_heartbeat(&mut self, heartbeat: Heartbeat) -> Received;
    /// Reads any other message.
    fn on_message(&mut self, message: &[u8]) -> Received;
    /// Returns true while the program must take some data first.
    fn is_full(&self) -> bool {
        false
    }
    /// For a response without end: the silence after which another recorder is tried.
    fn stream_silence_ns(&self) -> Option<i64> {
        None
    }
}

/// The state that a link's fetches share.
pub struct Recorders<C> {
    /// The index of the recorder to ask first.
    pub preferred: usize,
    /// The channel that the program has last asked to prefer.
    hint: String,
    /// True from a new hint until a recorder responds. Its channel may become known later.
    follows_hint: bool,
    /// True once a recorder has sent data.
    has_responded: bool,
    /// True while the link uses its fallback.
    pub is_on_fallback: bool,
    /// Counts the changes to the list of recorders.
    list: u64,
    /// The connections of complete responses. Opening one takes far longer than most responses.
    idle: Vec<IdleConnection<C>>,
}

struct IdleConnection<C> {
    peer: Peer<C>,
    /// True if the end of its last response has not been read.
    awaits_end: bool,
    since_ns: i64,
}

impl<C> Default for Recorders<C> {
    fn default() -> Self {
        let (hint, follows_hint, has_responded, is_on_fallback, idle) = Default::default();
        Self { preferred: 0, hint, follows_hint, has_responded, is_on_fallback, list: 0, idle }
    }
}

impl<C: Connection> Recorders<C> {
    /// Closes the connections that have been idle for too long.
    pub fn close_idle(&mut self, now_ns: i64) {
        self.idle.retain(|idle| now_ns - idle.since_ns < IDLE_TIMEOUT_NS);
    }

    /// Forgets all that refers to the previous list of recorders.
    pub fn on_new_list(&mut self) {
        (self.preferred, self.list) = (0, self.list + 1);
        self.idle.clear();
    }

    /// Sets the channel to prefer. Repeating it has no effect, so that a recorder that has failed is not asked again.
    pub fn set_hint(&mut self, channel: &str, config: &Config) {
        if self.hint != channel {
            (self.hint, self.follows_hint) = (channel.into(), true);
            self.follow_hint(config);
        }
    }

    /// Prefers the hinted recorder, if it is listed.
    pub fn follow_hint(&mut self, config: &Config) {
        let index = config.recorder_channels.iter().position(|channel| self.follows_hint && *channel == self.hint);
        self.preferred = index.unwrap_or(self.preferred);
    }

    /// Returns the number of recorders on the current path. On the fallback, the gateway chooses one.
    pub fn count(&self, config: &Config) -> usize {
        if self.is_on_fallback {
            usize::from(config.recorders > 0 || config.uses_default_recorder)
        } else {
            config.recorders
        }
    }

    /// Takes the newest idle connection to a wanted endpoint, and closes the ended ones that it finds.
    fn take_idle(&mut self, is_wanted: impl Fn(Endpoint) -> bool) -> Option<IdleConnection<C>> {
        loop {
            let mut idle = self.idle.remove(self.idle.iter().rposition(|it| is_wanted(it.peer.handshake.endpoint))?);
            if idle.peer.connection.status() == Status::Connected {
                return Some(idle);
            }
        }
    }
}

/// The link's resources for one step of a fetch.
pub struct Context<'a, T: Transport> {
    pub transport: &'a mut T,
    pub recorders: &'a mut Recorders<T::Connection>,
    pub config: &'a Config,
    pub now_ns: i64,
}

/// A set of recorders, by index.
#[derive(Clone, Copy, Default)]
struct RecorderSet(u64);

impl RecorderSet {
    /// Returns true if the recorder was not in the set.
    fn insert(&mut self, index: usize) -> bool {
        let is_new = !self.contains(index);
        self.0 |= 1 << (index % 64);
        is_new
    }

    fn contains(self, index: usize) -> bool {
        self.0 & 1 << (index % 64) != 0
    }
}

/// The failures since a fetch began, or since a stream last made progress.
#[derive(Default)]
struct Failures {
    attempts: u32,
    timeouts: u32,
    /// The recorders that cannot serve the request.
    unable: RecorderSet,
    /// Those to which a new connection did not open in time.
    slow: RecorderSet,
    /// Those whose connection the transport has ended before the challenge.
    unreachable: RecorderSet,
}

/// One connection of a fetch.
struct Attempt<C> {
    peer: Peer<C>,
    status: Status,
    /// True until the connection has delivered the end of the previous response. A recorder would ignore a request.
    awaits_end: bool,
    is_requested: bool,
    /// True once the recorder has responded to the request.
    is_served: bool,
    is_reused: bool,
}

/// A request on its way.
pub struct Fetch<C> {
    attempt: Option<Attempt<C>>,
    recorder: usize,
    /// That recorder's channel, which outlasts a change of the list.
    pub channel: String,
    list: u64,
    failures: Failures,
    /// Why the last connection was left.
    pub last_failure: String,
    /// True if a recorder has taken the request, and was left because it had no current response.
    pub has_lagged: bool,
    was_requested: bool,
    reconnect_at_ns: i64,
    /// Time of the last data, or of the change to this recorder.
    waiting_since_ns: i64,
    /// Time of the start, or of the last progress.
    progress_ns: i64,
    /// Time at which the exchange became full. The timeouts are paused until it has space again.
    full_since_ns: Option<i64>,
}

impl<C: Connection> Fetch<C> {
    pub fn new(recorders: &Recorders<C>, now_ns: i64) -> Self {
        Self {
            attempt: None,
            recorder: recorders.preferred,
            channel: String::new(),
            list: recorders.list,
            failures: Failures::default(),
            last_failure: String::new(),
            has_lagged: false,
            was_requested: false,
            reconnect_at_ns: now_ns,
            waiting_since_ns: now_ns,
            progress_ns: now_ns,
            full_since_ns: None,
        }
    }

    /// Begins with the longest timeouts, if `is_wanted`.
    pub fn with_long_timeouts(mut self, is_wanted: bool) -> Self {
        self.failures.timeouts = if is_wanted { u16::MAX.into() } else { 0 };
        self
    }

    /// Returns true while a recorder is subscribed to the connection. Its response stream may take long to allocate.
    pub fn is_subscribed(&self) -> bool {
        self.attempt.as_ref().is_some_and(|it| matches!(it.status, Status::Sending | Status::Connected))
    }

    /// Returns true if the request is sent, so that only the recorder's messages and timeouts advance the fetch.
    pub fn is_in_flight(&self) -> bool {
        self.attempt.as_ref().is_some_and(|it| it.is_requested && it.peer.connection.queued_bytes() == 0)
    }

    /// Returns true if the recorder has responded on the current connection.
    pub fn is_served(&self) -> bool {
        self.attempt.as_ref().is_some_and(|attempt| attempt.is_served)
    }

    /// Returns true if a handshake is likely to advance soon. Nothing wakes a client when its request stream connects.
    pub fn expects_response(&self, now_ns: i64) -> bool {
        self.attempt.as_ref().is_some_and(|attempt| attempt.peer.handshake.expects_response(now_ns))
    }

    /// Returns true if the known recorders may be outdated.
    pub fn is_searching(&self, now_ns: i64) -> bool {
        !self.is_served() && (self.failures.attempts > 0 || now_ns - self.progress_ns > CONNECT_TIMEOUT_NS)
    }

    /// Returns true if the transport has refused a connection to each of `count` recorders.
    pub fn has_failed_everywhere(&self, count: usize) -> bool {
        (0..count).all(|index| self.failures.unreachable.contains(index))
    }

    /// Returns the time since which the exchange has been full.
    pub fn full_since_ns(&self) -> Option<i64> {
        self.full_since_ns
    }

    /// Returns true if no recorder has made progress for `timeout_ns`, or none was found on the default channel.
    pub fn has_timed_out(&self, timeout_ns: i64, config: &Config, now_ns: i64) -> bool {
        let is_known = !config.uses_default_recorder || self.was_requested || self.is_subscribed();
        let timeout_ns = if is_known { timeout_ns } else { DISCOVERY_TIMEOUT_NS };
        self.full_since_ns.unwrap_or(now_ns) - self.progress_ns > timeout_ns
    }

    /// Returns the reason why no recorder serves the request now.
    pub fn problem(&self) -> String {
        let (channel, has_failed) = (&self.channel, self.failures.unreachable.contains(self.recorder));
        match &self.attempt {
            Some(Attempt { status: Status::Unavailable(reason), .. }) => reason.clone(),
            Some(Attempt { is_requested: true, .. }) => {
                format!("the recorder on {channel} did not start its response; in a cluster, check its member")
            }
            Some(_) if !has_failed && self.is_subscribed() => format!("the recorder on {channel} sent no challenge"),
            Some(_) if !has_failed => format!("no recorder serves followers on {channel}"),
            _ => self.last_failure.clone(),
        }
    }

    /// Passes the connection on to the link's next request, if all data of the response has been read.
    pub fn release(&mut self, awaits_end: bool, recorders: &mut Recorders<C>, now_ns: i64) {
        if let Some(Attempt { peer, .. }) =
            self.attempt.take().filter(|it| it.is_requested && self.list == recorders.list)
        {
            recorders.idle.push(IdleConnection { peer, awaits_end, since_ns: now_ns });
        }
    }

    /// Passes the search for a recorder on to the link's next read, because this one has timed out. Otherwise reads
    /// with short timeouts would wait for the same recorder for ever.
    pub fn abandon(&mut self, context: Context<impl Transport<Connection = C>>) {
        if self.is_served() || context.recorders.count(context.config) < 2 {
            return;
        }
        if self.failures.attempts == 0 {
            self.leave_silent(self.problem(), &context);
        }
        context.recorders.preferred = self.recorder;
    }

    /// Connects, requests and reads. After the end of a response, the next poll repeats the request. There must be a
    /// recorder.
    pub fn poll(
        &mut self,
        exchange: &mut (impl Exchange + ?Sized),
        mut context: Context<impl Transport<Connection = C>>,
    ) -> Option<End> {
        let now_ns = context.now_ns;
        if exchange.is_full() {
            self.full_since_ns.get_or_insert(now_ns);
            return None;
        }
        let paused_ns = self.full_since_ns.take().map_or(0, |since_ns| now_ns - since_ns);
        (self.waiting_since_ns, self.progress_ns) = (self.waiting_since_ns + paused_ns, self.progress_ns + paused_ns);
        if self.list != context.recorders.list {
            self.adopt_list(context.recorders, context.config);
        }
        if now_ns < self.reconnect_at_ns {
            return None;
        }
        self.connect(&mut context);
        let received = self.receive(exchange, context.recorders, now_ns);
        let attempt = self.attempt.as_mut()?;
        let Peer { connection, handshake } = &mut attempt.peer;
        if let (Some(nonce), false) =
            (&handshake.nonce, attempt.is_requested || attempt.awaits_end || received.is_some())
        {
            let (correlation_id, schema_version) = (handshake.correlation_id, handshake.schema_version);
            match exchange.request(&Challenge { correlation_id, nonce, schema_version, config: context.config }) {
                Some(request) => connection.push_message(&request),
                None => return self.leave_unable(End::TooOld, "is too old", &context),
            }
            (attempt.is_requested, self.was_requested, handshake.silent_ns) = (true, true, 0);
        }
        attempt.status = attempt.peer.maintain(context.transport, false, now_ns);
        match received {
            Some(Received::Ended(reason, position)) => return self.on_end(reason, position, &mut context),
            Some(Received::Invalid(reason)) => {
                self.leave(format!("the response on {} {reason}", self.channel), &context)
            }
            Some(_) => self.leave_lagging(&context),
            None => self.check_timeouts(exchange.stream_silence_ns(), &context),
        }
        None
    }

    /// Finds the recorder in a new list. A connection to one that is no longer listed is closed.
    fn adopt_list(&mut self, recorders: &Recorders<C>, config: &Config) {
        let index = config.recorder_channels.iter().position(|channel| *channel == self.channel);
        self.attempt.take_if(|_| index.is_none());
        (self.recorder, self.list) = (index.unwrap_or(recorders.preferred), recorders.list);
        self.failures = Failures::default();
        if let Some(Endpoint::Recorder(index)) = self.attempt.as_mut().map(|it| &mut it.peer.handshake.endpoint) {
            *index = self.recorder;
        }
    }

    /// Takes an idle connection, or opens one. A connection that is still opening gives way to an idle one to a slow
    /// recorder: on a busy machine, open connections work when new ones time out.
    fn connect(
        &mut self,
        Context { transport, recorders, config, now_ns }: &mut Context<impl Transport<Connection = C>>,
    ) {
        let (is_on_fallback, slow) = (recorders.is_on_fallback, self.failures.slow);
        // A fetch with long timeouts needs the recorders in their order.
        let is_first = self.attempt.is_none() && (self.failures.attempts, self.failures.timeouts) == (0, 0);
        if is_first && !recorders.has_responded && !is_on_fallback {
            self.recorder = transport.first_recorder(self.recorder);
        }
        let endpoint = if is_on_fallback { Endpoint::FallbackRecorder } else { Endpoint::Recorder(self.recorder) };
        let is_slow = |other| matches!(other, Endpoint::Recorder(index) if !is_on_fallback && slow.contains(index));
        let idle = match &self.attempt {
            None => recorders.take_idle(|other| other == endpoint),
            Some(attempt) if attempt.peer.handshake.nonce.is_some() => return,
            Some(_) => match recorders.take_idle(is_slow) {
                None => return,
                idle => idle,
            },
        };
        let (is_reused, awaits_end) = (idle.is_some(), idle.as_ref().is_some_and(|idle| idle.awaits_end));
        let mut peer = idle.map_or_else(|| Peer::open(*transport, endpoint, *now_ns), |idle| idle.peer);
        if let Endpoint::Recorder(index) = peer.handshake.endpoint {
            self.recorder = index;
        }
        if is_reused {
            (peer.handshake.silent_ns, self.waiting_since_ns) = (0, *now_ns);
        }
        self.channel = match config.recorder_channels.get(self.recorder) {
            _ if is_on_fallback => "the gRPC fallback".into(),
            Some(channel) => channel.clone(),
            None => format!("member {}", self.recorder + 1),
        };
        let status = Status::Unconnected;
        self.attempt = Some(Attempt { peer, status, awaits_end, is_requested: false, is_served: false, is_reused });
    }

    /// Reads the messages that have arrived. Returns the one that ends the response or the connection.
    fn receive(
        &mut self,
        exchange: &mut (impl Exchange + ?Sized),
        recorders: &mut Recorders<C>,
        now_ns: i64,
    ) -> Option<Received> {
        let (attempt, mut end, mut has_data) = (self.attempt.as_mut()?, None, false);
        let Peer { connection, handshake } = &mut attempt.peer;
        connection.poll(|message| {
            if end.is_some() || exchange.is_full() {
                return false;
            }
            handshake.silent_ns = 0;
            let received = match Control::read(message) {
                Control::Challenge if handshake.on_challenge(message) => return true,
                Control::Challenge => Received::Invalid("has a second challenge"),
                Control::Ended(FollowEnd::Complete, _) if attempt.awaits_end => {
                    attempt.awaits_end = false;
                    return true;
                }
                Control::Ended(..) if attempt.awaits_end => Received::Invalid("has ended early"),
                Control::Ended(reason, position) => Received::Ended(reason, position),
                _ if !attempt.is_requested => return true,
                Control::Heartbeat(heartbeat) => exchange.on_heartbeat(heartbeat),
                Control::Other => exchange.on_message(message),
            };
            match received {
                Received::Nothing => {}
                Received::Progress => (self.progress_ns, attempt.is_served) = (now_ns, true),
                Received::Data => (self.progress_ns, attempt.is_served, has_data) = (now_ns, true, true),
                ended => end = Some(ended),
            }
            true
        });
        if has_data {
            (self.waiting_since_ns, recorders.preferred) = (now_ns, self.recorder);
            (recorders.follows_hint, recorders.has_responded) = (false, true);
            if exchange.stream_silence_ns().is_some() {
                self.failures = Failures::default();
            }
        }
        end
    }

    fn on_end(
        &mut self,
        reason: FollowEnd,
        position: u64,
        context: &mut Context<impl Transport<Connection = C>>,
    ) -> Option<End> {
        let (end, text) = (End::Ended(reason, position), format!("has ended the response: {}", snake_case(reason)));
        match reason {
            FollowEnd::Gone | FollowEnd::Failed | FollowEnd::TooMany => return self.leave_unable(end, &text, context),
            FollowEnd::Complete => self.release(false, context.recorders, context.now_ns),
            _ => {}
        }
        let recorder = self.recorder;
        self.leave(format!("the recorder on {} {text}", self.channel), context);
        if reason != FollowEnd::Stopping {
            self.recorder = recorder; // any other would respond alike
        }
        Some(end)
    }

    /// Leaves a recorder that cannot serve the request. Returns `end` once all others have been asked.
    fn leave_unable(&mut self, end: End, text: &str, context: &Context<impl Transport<Connection = C>>) -> Option<End> {
        let (recorder, asks_others) = (self.recorder, context.recorders.count(context.config) > 1);
        let asks_others = self.failures.unable.insert(recorder) && asks_others;
        self.leave(format!("the recorder on {} {text}", self.channel), context);
        if !asks_others && matches!(end, End::Ended(FollowEnd::Gone, _)) {
            self.recorder = recorder; // its owner may continue from the position that this one has named
        }
        (!asks_others).then_some(end)
    }

    fn check_timeouts(&mut self, stream_silence_ns: Option<i64>, context: &Context<impl Transport<Connection = C>>) {
        let (count, is_subscribed, now_ns) =
            (context.recorders.count(context.config), self.is_subscribed(), context.now_ns);
        let Some(Attempt { peer, status, awaits_end, is_requested, is_served, is_reused }) = &self.attempt else {
            return;
        };
        let (silent_ns, is_challenged) = (peer.handshake.silent_ns, peer.handshake.nonce.is_some());
        let silence_max_ns = match stream_silence_ns {
            Some(silence_ns) if *is_served && count > 1 => silence_ns,
            _ if *is_reused && !is_served && count == 1 => REUSED_SILENCE_NS,
            _ => NODE_SILENCE_NS,
        };
        let timeout_ns = match (count, is_subscribed) {
            (1, true) if !is_challenged => NODE_SILENCE_NS, // the recorder that read a TLS hello may have died
            (1, _) => i64::MAX >> DOUBLINGS_MAX,
            (_, true) => LAG_TIMEOUT_NS,
            (_, false) => CONNECT_TIMEOUT_NS,
        } << (self.failures.timeouts / count as u32).min(DOUBLINGS_MAX);
        let has_untried = (self.failures.timeouts as usize) < count - 1;
        let is_overdue =
            now_ns - self.waiting_since_ns > timeout_ns || has_untried && matches!(status, Status::Unavailable(_));
        if let Status::Failed(reason) = status {
            if !is_challenged {
                self.failures.unreachable.insert(self.recorder);
            }
            self.leave_silent(format!("cannot reach a recorder on {}: {reason}", self.channel), context);
        } else if (*is_requested || *awaits_end) && silent_ns > silence_max_ns {
            self.has_lagged |= !is_reused;
            self.leave_silent(format!("the recorder on {} is silent", self.channel), context);
        } else if is_overdue && *is_requested {
            self.failures.timeouts += 1;
            self.leave_lagging(context);
        } else if is_overdue {
            self.failures.timeouts += 1;
            self.failures.slow.insert(self.recorder);
            self.leave_silent(self.problem(), context);
        } else if count == 1 && !is_subscribed {
            self.waiting_since_ns = now_ns;
        }
    }

    fn leave_lagging(&mut self, context: &Context<impl Transport<Connection = C>>) {
        self.has_lagged = true;
        self.leave_silent(format!("the recorder on {} is not making progress", self.channel), context);
    }

    /// Leaves a recorder that other links should not ask first.
    fn leave_silent(&mut self, reason: String, context: &Context<impl Transport<Connection = C>>) {
        if context.recorders.count(context.config) > 1 {
            context.transport.on_silent_recorder(self.recorder);
        }
        self.leave(reason, context);
    }

    /// Closes the connection, and chooses the next recorder.
    fn leave(
        &mut self,
        reason: String,
        Context { recorders, config, now_ns, .. }: &Context<impl Transport<Connection = C>>,
    ) {
        let count = recorders.count(config);
        let delay_ns = RETRY_DELAYS_NS[usize::from(self.failures.attempts as usize >= count.max(2))];
        (self.attempt, self.last_failure, self.recorder) = (None, reason, (self.recorder + 1) % count);
        (self.reconnect_at_ns, self.waiting_since_ns) = (now_ns + delay_ns, now_ns + delay_ns);
        self.failures.attempts += 1;
    }
}

/// The messages that any response may have.
enum Control {
    Challenge,
    Heartbeat(Heartbeat),
    Ended(FollowEnd, u64),
    Other,
}

impl Control {
    #[inline]
    fn read(message: &[u8]) -> Self {
        let Some((header, root, _)) = split_root(message) else { return Self::Other };
        let buffer = ReadBuf::new(root);
        match (header.template, header.block_length) {
            (challenge_codec::SBE_TEMPLATE_ID, _) => Self::Challenge,
            (follow_position_codec::SBE_TEMPLATE_ID, follow_position_codec::SBE_BLOCK_LENGTH..) => {
                let fields = follow_position_codec::FollowPositionDecoder::default();
                let fields = fields.wrap(buffer, MESSAGE_HEADER_BYTES, header.block_length, header.version);
                let (next_seq, end_seq, journal) = (fields.next_seq(), fields.end_seq(), fields.cluster());
                Self::Heartbeat(Heartbeat { next_seq, end_seq, journal })
            }
            (follow_ended_codec::SBE_TEMPLATE_ID, follow_ended_codec::SBE_BLOCK_LENGTH..) => {
                let fields = follow_ended_codec::FollowEndedDecoder::default().wrap(buffer, MESSAGE_HEADER_BYTES, 0, 0);
                Self::Ended(fields.reason(), fields.seq())
            }
            _ => Self::Other,
        }
    }
}

/// Splits a message into its header, its header with the fixed fields, and the payload after those.
#[inline]
pub fn split_root(message: &[u8]) -> Option<(MessageHeader, &[u8], &[u8])> {
    let header = MessageHeader::read(message)?;
    let (root, payload) = message.split_at_checked(MESSAGE_HEADER_BYTES + usize::from(header.block_length))?;
    Some((header, root, payload))
}
