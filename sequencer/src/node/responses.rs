//! Interface to the clients' response streams: connecting, authentication and the first message.

use crate::client::FrameOutput;
use crate::egress::Outboxes;
use crate::egress::refusal::{REFUSED_BYTES, Refusal};
use crate::ingress::credentials::{Credential, SealedCredentials};
use crate::ingress::intake::ConnectionId;
use crate::log::frame::MESSAGE_HEADER_BYTES;
use crate::session::users::{User, UserName};
use engine::message;
use messages::challenge_codec;
use messages::logon_codec::LogonDecoder;
use messages::refusal_reason::RefusalReason;

pub(super) const CHALLENGE_BYTES: usize = MESSAGE_HEADER_BYTES + challenge_codec::SBE_BLOCK_LENGTH as usize;

/// State of an outbound stream after a flush.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FlushState {
    /// Everything has been sent.
    Sent,
    /// Back pressure: some output waits for the client to read.
    BackPressured,
    /// More can be sent in the next duty cycle.
    Partial,
    /// The client is gone, or so slow that it must log on again.
    Lost,
}

/// A client's first message, which names its response stream.
#[derive(Clone, Copy, Debug)]
pub struct Connect<'a> {
    /// An Aeron channel.
    pub channel: &'a [u8],
    /// Aeron stream id on that channel.
    pub stream_id: i32,
    /// The client's correlation id, echoed in the response.
    pub correlation_id: u64,
    /// True if the client uses this node's protocol version.
    pub is_supported_version: bool,
    /// The client's schema version.
    pub schema_version: u16,
    /// True if the client has requested short events.
    pub reads_short_frames: bool,
    /// Set by a member that is not the leader: the leader's id, or 0. A `NotLeader` refusal then precedes the greeting.
    pub redirect: Option<u64>,
}

/// The streams on which clients receive responses.
pub trait ResponseStreams: Outboxes {
    /// Registers the ingress stream with id `stream` as `connection`, until [`ResponseStreams::remove`].
    fn add(&mut self, connection: ConnectionId, stream: i64);
    /// Opens the client's response stream and queues the greeting. Returns false if that stream cannot be used.
    fn connect(&mut self, connection: ConnectionId, request: &Connect) -> bool;
    /// Verifies a logon's proof against this connection's challenge, and returns the authenticated user. `claim` holds
    /// the bytes after the logon.
    fn authenticate(&mut self, connection: ConnectionId, logon: &LogonDecoder, claim: &[u8]) -> Option<User>;
    /// Decrypts the credentials of an authenticated logon, unless one of them is revoked. By default none is kept.
    fn admit(&self, _connection: ConnectionId, _sealed: &SealedCredentials) -> Result<Vec<Credential>, RefusalReason> {
        Ok(Vec::new())
    }
    /// Looks up a user by name.
    fn user(&self, name: UserName) -> Option<User>;
    /// Sends queued output. Adds lost connections to `lost`, and returns the combined state of the others.
    fn flush(&mut self, lost: &mut Vec<ConnectionId>) -> FlushState;
    /// Stops responding to a lost client. It stays registered until its ingress stream is gone.
    fn cut(&mut self, connection: ConnectionId);
    /// Removes a closed connection. Its id may be reused.
    fn remove(&mut self, connection: ConnectionId);
}

/// Queues the refusal of a connection by a member that is not the leader. `leader` is the leader's id, or 0.
pub fn redirect(out: &mut impl FrameOutput, correlation_id: u64, leader: u64) {
    let refusal = Refusal { number: correlation_id, expected: leader, session: 0, reason: RefusalReason::NotLeader };
    out.push(REFUSED_BYTES, |buffer| refusal.write(buffer));
}

/// Encodes a challenge, and returns its length.
pub(super) fn write_challenge(buffer: &mut [u8], correlation_id: u64, nonce: &[u8; 32]) -> usize {
    message!(challenge_codec::ChallengeEncoder, buffer, |encoder| encoder.correlation_id(correlation_id).nonce(nonce))
}

/// Queues the first message to a client: a challenge, or a refusal of its protocol version.
pub fn greet(out: &mut impl FrameOutput, correlation_id: u64, is_supported_version: bool, nonce: &[u8; 32]) {
    if is_supported_version {
        out.push(CHALLENGE_BYTES, |buffer| write_challenge(buffer, correlation_id, nonce));
    } else {
        let reason = RefusalReason::UnsupportedVersion;
        let refusal = Refusal { number: correlation_id, expected: 0, session: 0, reason };
        out.push(REFUSED_BYTES, |buffer| refusal.write(buffer));
    }
}
