//! The optional `Claim` message after a logon, which selects the session and its owner.

use super::credentials::{CREDENTIALS_MAX, SealedCredentials};
use crate::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};
use crate::session::drop_copies::CopyPosition;
use crate::session::names::{self, NO_NAME, SessionName};
use crate::session::tenants::ClientTag;
use crate::session::users::{OPERATOR, UserName};
use engine::message;
use messages::boolean::Boolean;
use messages::{ReadBuf, SBE_SCHEMA_VERSION, claim_codec};

/// Length of the encoded message.
pub const CLAIM_BYTES: usize = MESSAGE_HEADER_BYTES + claim_codec::SBE_BLOCK_LENGTH as usize;

/// Length in schema version 5, which ends before the tenant.
const CLAIM_BYTES_MIN: usize = MESSAGE_HEADER_BYTES + 81;
/// Length in schema version 6, which ends before the credentials.
const CLAIM_BYTES_6: usize = MESSAGE_HEADER_BYTES + 181;

/// Fields of a `Claim` message. The default stands for a logon without a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClaimFields {
    /// Name of the session to find or create.
    pub name: Option<SessionName>,
    /// True if the logon must not take the session over from another logged-on client.
    pub yields: bool,
    /// The user that is to own the session. The operator's name, which is empty, means the authenticated user.
    pub on_behalf_of: UserName,
    /// Label of the tenant that the session belongs to.
    pub tenant: Option<SessionName>,
    /// Client tag to store with the session, unless it is all zeros.
    pub tag: ClientTag,
    /// The last event that the client has received, if the logon continues an earlier event stream.
    pub last_event: Option<u64>,
    /// The client's position in its drop copies, if it asks a new leader to resend what it has missed.
    pub copies: Option<CopyPosition>,
}

impl Default for ClaimFields {
    fn default() -> Self {
        Self {
            name: None,
            yields: false,
            on_behalf_of: OPERATOR,
            tenant: None,
            tag: ClientTag::default(),
            last_event: None,
            copies: None,
        }
    }
}

impl ClaimFields {
    /// Returns the claim at the start of `logon`, the bytes after a logon's root block. It is empty if only padding
    /// follows.
    pub fn find_in(logon: &[u8]) -> &[u8] {
        let header = MessageHeader::read(logon).filter(|header| header.template == claim_codec::SBE_TEMPLATE_ID);
        let length = header.map_or(0, |header| MESSAGE_HEADER_BYTES + usize::from(header.block_length));
        &logon[..length.min(logon.len())]
    }

    /// Decodes a claim. Returns `None` if it is truncated or a name is not valid text.
    pub fn read(bytes: &[u8]) -> Option<Self> {
        if bytes.is_empty() {
            return Some(Self::default());
        }
        let length = Self::find_in(bytes).len();
        if ![CLAIM_BYTES_MIN, CLAIM_BYTES_6].contains(&length) && length < CLAIM_BYTES {
            return None;
        }
        let fields = claim_codec::ClaimDecoder::default();
        let fields = fields.wrap(ReadBuf::new(bytes), MESSAGE_HEADER_BYTES, 0, SBE_SCHEMA_VERSION);
        let (tenant, tag, last_event) = if length >= CLAIM_BYTES_6 {
            (fields.tenant(), fields.client_tag(), fields.last_event())
        } else {
            (NO_NAME, ClientTag::default(), None)
        };
        let copies = (length >= CLAIM_BYTES_6 && fields.copies_seq() != 0)
            .then(|| CopyPosition { seq: fields.copies_seq(), count: fields.copies_count() });
        let name = fields.name();
        let (yields, on_behalf_of) = (fields.yields() == Boolean::True, fields.on_behalf_of());
        let is_text = names::is_text(&name) && names::is_text(&tenant);
        is_text.then(|| Self {
            name: names::non_empty(name),
            yields,
            on_behalf_of,
            tenant: names::non_empty(tenant),
            tag,
            last_event,
            copies,
        })
    }

    /// Returns the credentials after the claim at the start of `trailer`, or `None` if they are truncated or too many.
    pub fn credentials_in(trailer: &[u8]) -> Option<SealedCredentials> {
        let length = Self::find_in(trailer).len();
        if length < CLAIM_BYTES {
            return Some(SealedCredentials::default());
        }
        let fields = claim_codec::ClaimDecoder::default();
        let fields = fields.wrap(ReadBuf::new(trailer), MESSAGE_HEADER_BYTES, 0, SBE_SCHEMA_VERSION);
        let list = trailer[length..].as_chunks().0.get(..usize::from(fields.credential_count()))?;
        (list.len() <= CREDENTIALS_MAX)
            .then(|| SealedCredentials { proof: fields.credentials_proof(), list: list.to_vec() })
    }

    /// Encodes the claim at the start of `bytes` and returns its length, which is 0 for the default.
    pub fn write(&self, bytes: &mut [u8]) -> usize {
        if *self == Self::default() {
            return 0;
        }
        let yields = if self.yields { Boolean::True } else { Boolean::False };
        let CopyPosition { seq, count } = self.copies.unwrap_or_default();
        message!(claim_codec::ClaimEncoder, bytes, |claim| {
            claim.copies_seq(seq).copies_count(count).credential_count(0).credentials_proof(&[0; 32]);
            claim.name(&self.name.unwrap_or(NO_NAME)).on_behalf_of(&self.on_behalf_of).yields(yields);
            claim.tenant(&self.tenant.unwrap_or(NO_NAME)).client_tag(&self.tag).last_event_opt(self.last_event)
        })
    }
}
