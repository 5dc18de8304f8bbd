//! The logon handshake, in the production wire format. All keys are empty, and the challenge itself is a valid
//! proof too.

use crate::actors::users::find_user;
use crate::environment::network::ChannelId;
use engine::message;
use messages::boolean::Boolean;
use messages::refusal_reason::RefusalReason;
use messages::{ReadBuf, challenge_codec, connect_codec, logon_codec};
use sequencer::client::Logon;
use sequencer::client::egress_frames::{self, EgressFrame, Opened};
use sequencer::ingress::claim_fields::{CLAIM_BYTES, ClaimFields};
use sequencer::ingress::intake::Claim;
use sequencer::log::frame::MESSAGE_HEADER_BYTES;
use sequencer::node::ingress::PROTOCOL_VERSION;
use sequencer::session::users::{OPERATOR, User};

/// The challenge of one connection.
pub type Nonce = [u8; 32];

const CONNECT_BYTES: usize = MESSAGE_HEADER_BYTES + connect_codec::SBE_BLOCK_LENGTH as usize;
const LOGON_BYTES: usize = MESSAGE_HEADER_BYTES + logon_codec::SBE_BLOCK_LENGTH as usize;

/// Returns a `Connect` that names this connection as the response channel.
pub fn connect(channel_id: ChannelId) -> Vec<u8> {
    let mut bytes = vec![0; CONNECT_BYTES];
    message!(connect_codec::ConnectEncoder, bytes, |connect| {
        connect.correlation_id(0).response_stream(1).protocol_version(PROTOCOL_VERSION)
    });
    let channel = channel_id.to_string();
    bytes.extend((channel.len() as u16).to_le_bytes());
    bytes.extend(channel.as_bytes());
    bytes
}

/// Parses the connection id from the channel of a `Connect`.
pub fn parse_channel(channel: &[u8]) -> Option<ChannelId> {
    std::str::from_utf8(channel).ok()?.parse().ok()
}

/// A node's message during the handshake.
pub enum Handshake {
    /// The challenge to log on with.
    Challenge(Nonce),
    /// The logon succeeded.
    Opened(Logon),
    /// A logon was refused.
    Refused {
        /// The logon's correlation id.
        correlation_id: u64,
        /// Reason for the refusal.
        reason: RefusalReason,
        /// With `NotLeader`, the leader's id or 0.
        leader: u64,
    },
}

impl Handshake {
    /// Decodes an egress frame, if it belongs to the handshake.
    pub fn read(frame: &[u8]) -> Option<Self> {
        match EgressFrame::read(frame)?.0 {
            EgressFrame::Challenge => {
                let fields = challenge_codec::ChallengeDecoder::default();
                Some(Self::Challenge(fields.wrap(ReadBuf::new(frame), MESSAGE_HEADER_BYTES, 0, 0).nonce()))
            }
            EgressFrame::Refused { number, reason, expected: leader, .. } => {
                Some(Self::Refused { correlation_id: number, reason, leader })
            }
            EgressFrame::Opened => Some(Self::Opened(Opened::read(frame)?.logon)),
            _ => None,
        }
    }
}

/// Returns a `Logon` that responds to a challenge as `authenticated`: the session's user, or a gateway acting for it.
pub fn log_on(claim: &Claim, authenticated: User, correlation_id: u64, nonce: &Nonce) -> Vec<u8> {
    let mut bytes = vec![0; LOGON_BYTES + CLAIM_BYTES];
    let resumes = if claim.resumes { Boolean::True } else { Boolean::False };
    message!(logon_codec::LogonEncoder, bytes, |logon| {
        logon.correlation_id(correlation_id).session(claim.session).instance(claim.instance).resumes(resumes);
        logon.proof(nonce).user(&authenticated.name)
    });
    // The operator's name is empty, which in this field means that the user logs on as itself.
    let on_behalf_of = if claim.user.name == authenticated.name { OPERATOR } else { claim.user.name };
    let Claim { name, yields, tenant, tag, last_event, copies, .. } = *claim;
    let fields = ClaimFields { name, yields, on_behalf_of, tenant, tag, last_event, copies };
    let length = LOGON_BYTES + fields.write(&mut bytes[LOGON_BYTES..]);
    bytes.truncate(length);
    bytes
}

/// Returns the user of a logon, if its proof matches the challenge.
pub fn authenticate(nonce: &Nonce, logon: &logon_codec::LogonDecoder, claim: &[u8]) -> Option<User> {
    let (session, instance) = (logon.session().to_le_bytes(), logon.instance().to_le_bytes());
    let signed: [&[u8]; 6] = [nonce, &session, &instance, &[logon.resumes() as u8], &logon.user(), claim];
    find_user(logon.user()).filter(|_| logon.proof() == *nonce || logon.proof() == client::proof(&[], &signed))
}

/// Iterates over the frames of an egress message. An event's frame includes its body.
pub fn frames(message: &[u8]) -> impl Iterator<Item = &[u8]> {
    egress_frames::frames(message).map(|(_, bytes)| bytes)
}
