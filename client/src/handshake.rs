//! The start of a connection to a node or a recorder: the client sends `Connect`, and gets a `Challenge`.

use crate::config::{Claim, Config, MS_NS, SECOND_NS};
use crate::directory::subscription::Subscription;
use crate::requests::{self, Nonce};
use crate::transport::{Connection, Endpoint, Status, Transport};
use messages::{ReadBuf, challenge_codec};
use sequencer::client::CORRELATION_ID_MIN;
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};
use sequencer::node::addresses::ADDRESSES_ID;
use sequencer::node::ingress::PROTOCOL_VERSION;
use sequencer::node::leadership::Leadership;
use sequencer::short_frames::CONNECT_TRAILER;

const RECORDER_PROTOCOL_VERSION: u16 = 3;

/// Initial interval between `Connect`s with new ids, in case the server that read the last one has died. Each costs the
/// server a new response stream and invalidates the previous challenge, so the interval doubles.
const RESEND_MIN_NS: i64 = SECOND_NS;
const RESEND_MAX_NS: i64 = 4 * SECOND_NS;
/// The interval for a recorder. It responds only to a connection's first `Connect`, so it gets the same id each time.
const RECORDER_RESEND_NS: i64 = 500 * MS_NS;

/// Interval at which the last `Connect` is repeated unchanged to a silent member, which may have restarted and
/// forgotten the connection. A member ignores duplicates.
const REPEAT_NS: i64 = 100 * MS_NS;
/// Silence after which a member's announcement is overdue.
const OVERDUE_NS: i64 = 300 * MS_NS;

/// Maximum time that one duty cycle adds to `silent_ns`, so that a pause of this process or machine does not count.
const SILENCE_STEP_MAX_NS: i64 = 100 * MS_NS;
/// Time after a request for which the link runs at short intervals, because a response is likely.
const FAST_POLL_NS: i64 = 200 * MS_NS;

/// A connection and its handshake.
pub struct Peer<C> {
    pub connection: C,
    pub handshake: Handshake,
}

pub struct Handshake {
    pub endpoint: Endpoint,
    /// The correlation id of the last `Connect`; 0 before the first.
    pub correlation_id: u64,
    pub nonce: Option<Nonce>,
    /// The schema version of the last challenge.
    pub schema_version: u16,
    /// Time at which the connection was opened.
    pub opened_ns: i64,
    /// Time since the last message.
    pub silent_ns: i64,
    /// The id that the member has announced, or 0.
    pub member: u64,
    pub addresses: Subscription,
    /// The last term for which the member has announced a leader, or 0.
    pub term: u64,
    /// The last frame that the member has announced as executed.
    pub seq: u64,
    /// True from a roll call until the link responds to it.
    pub is_roll_called: bool,
    /// True once the key has been proved to a follower.
    pub has_proved_key: bool,
    /// Time of the last `Connect`, new or repeated.
    repeated_ns: i64,
    /// Time of the opening, or of the last new `Connect`.
    requested_ns: i64,
    resend_interval_ns: i64,
    checked_ns: i64,
}

impl<C: Connection> Peer<C> {
    pub fn open(transport: &mut impl Transport<Connection = C>, endpoint: Endpoint, now_ns: i64) -> Self {
        let handshake = Handshake {
            endpoint,
            correlation_id: 0,
            nonce: None,
            schema_version: 0,
            opened_ns: now_ns,
            silent_ns: 0,
            member: 0,
            addresses: Subscription::default(),
            term: 0,
            seq: 0,
            is_roll_called: false,
            has_proved_key: false,
            repeated_ns: now_ns,
            requested_ns: now_ns,
            resend_interval_ns: 0,
            checked_ns: now_ns,
        };
        Self { connection: transport.open(endpoint), handshake }
    }

    /// Returns the streams' status, and sends a `Connect` if one is due: while there is no challenge, or `is_probing`.
    pub fn maintain(&mut self, transport: &mut impl Transport, is_probing: bool, now_ns: i64) -> Status {
        let (status, handshake) = (self.connection.status(), &mut self.handshake);
        handshake.silent_ns += (now_ns - handshake.checked_ns).min(SILENCE_STEP_MAX_NS);
        handshake.checked_ns = now_ns;
        match (status, handshake.nonce) {
            (Status::Unavailable(reason), Some(_)) => Status::Failed(reason),
            (Status::Unconnected | Status::Sending, Some(_)) => Status::Failed("its stream has closed".into()),
            (status @ (Status::Sending | Status::Connected), nonce) => {
                if (nonce.is_none() || is_probing) && now_ns >= handshake.requested_ns + handshake.resend_interval_ns {
                    let keeps_id = handshake.is_to_recorder() && handshake.correlation_id != 0;
                    let id = if keeps_id { handshake.correlation_id } else { correlation_id(transport) };
                    self.send_connect(id, now_ns);
                }
                self.connection.flush();
                status
            }
            (status, _) => status,
        }
    }

    /// Queues a logon that resumes no session, and so only authenticates the client. It is padded to `bytes_min`.
    /// Returns false before a challenge.
    pub fn prove_key(&mut self, correlation_id: u64, bytes_min: usize, config: &Config) -> bool {
        let Some(nonce) = self.handshake.nonce else { return false };
        let claim = Claim { resumes: true, ..Claim::new(0) };
        let mut logon = requests::logon(correlation_id, &claim, &[], None, None, config, &nonce);
        logon.resize(logon.len().max(bytes_min), 0);
        self.connection.push_message(&logon);
        true
    }

    /// Subscribes to the members' addresses, if that is due. Those are of no use over the fallback.
    pub fn subscribe(&mut self, config: &Config, now_ns: i64) {
        let Handshake { endpoint: Endpoint::Member(_), nonce: Some(_), addresses, .. } = &mut self.handshake else {
            return;
        };
        if addresses.take_request(now_ns) {
            self.handshake.has_proved_key = self.prove_key(ADDRESSES_ID, 0, config);
            self.connection.flush();
        }
    }

    /// Repeats the last `Connect` to a member that has not responded, or has fallen silent.
    pub fn repeat_connect(&mut self, now_ns: i64) {
        let Handshake { correlation_id, nonce, silent_ns, repeated_ns, .. } = self.handshake;
        if correlation_id != 0 && (nonce.is_none() || silent_ns > OVERDUE_NS) && now_ns - repeated_ns >= REPEAT_NS {
            self.push_connect(now_ns);
            self.connection.flush();
        }
    }

    fn send_connect(&mut self, correlation_id: u64, now_ns: i64) {
        let handshake = &mut self.handshake;
        (handshake.correlation_id, handshake.nonce, handshake.requested_ns) = (correlation_id, None, now_ns);
        handshake.resend_interval_ns = match handshake.is_to_recorder() {
            true => RECORDER_RESEND_NS,
            false => (2 * handshake.resend_interval_ns).clamp(RESEND_MIN_NS, RESEND_MAX_NS),
        };
        self.push_connect(now_ns);
    }

    fn push_connect(&mut self, now_ns: i64) {
        let handshake = &mut self.handshake;
        handshake.repeated_ns = now_ns;
        let version = if handshake.is_to_recorder() { RECORDER_PROTOCOL_VERSION } else { PROTOCOL_VERSION };
        let mut connect = requests::connect(handshake.correlation_id, version, self.connection.response_stream());
        if !handshake.is_to_recorder() {
            connect.extend(CONNECT_TRAILER);
        }
        self.connection.push_message(&connect);
    }
}

impl Handshake {
    fn is_to_recorder(&self) -> bool {
        matches!(self.endpoint, Endpoint::Recorder(_) | Endpoint::FallbackRecorder)
    }

    /// Reads a `Challenge`. Returns false if it shows that the server has lost or ended this connection's state.
    pub fn on_challenge(&mut self, frame: &[u8]) -> bool {
        let Some(frame) = frame.get(..MESSAGE_HEADER_BYTES + challenge_codec::SBE_BLOCK_LENGTH as usize) else {
            return true;
        };
        let fields = challenge_codec::ChallengeDecoder::default().wrap(ReadBuf::new(frame), MESSAGE_HEADER_BYTES, 0, 0);
        match fields.correlation_id() {
            0 => false, // a leader has stepped down
            id if id == self.correlation_id => {
                self.schema_version = MessageHeader::read(frame).map_or(0, |header| header.version);
                self.addresses.on_challenge(self.schema_version);
                self.nonce.replace(fields.nonce()).is_none()
            }
            _ => true, // the response to an earlier `Connect`
        }
    }

    /// Reads a member's announcement. Returns the member's leader (0 if unknown), or `None` if it is the leader.
    #[cold]
    pub fn on_leadership(&mut self, leadership: &Leadership) -> Option<u64> {
        self.member = leadership.member;
        self.is_roll_called |= leadership.is_roll_call;
        if leadership.leader != 0 {
            (self.term, self.seq) = (leadership.term, leadership.seq);
        }
        Some(leadership.leader).filter(|leader| *leader != leadership.member)
    }

    /// Returns true if the handshake is likely to advance soon.
    pub fn expects_response(&self, now_ns: i64) -> bool {
        (self.nonce.is_none() || self.addresses.is_pending()) && now_ns - self.requested_ns < FAST_POLL_NS
    }

    /// Restarts the intervals of [`Peer::maintain`].
    pub fn postpone_probe(&mut self, now_ns: i64) {
        if self.nonce.is_some() {
            (self.requested_ns, self.resend_interval_ns) = (now_ns, RESEND_MIN_NS);
        }
    }
}

/// Returns a new correlation id.
pub fn correlation_id(transport: &mut impl Transport) -> u64 {
    transport.random() >> 1 | CORRELATION_ID_MIN
}
