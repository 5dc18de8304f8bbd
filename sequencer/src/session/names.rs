//! Session names. A user can find a session by the name that it was opened under, from any host or process.

use crate::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};
use crate::session::users::UserName;
use messages::ReadBuf;
use messages::open_session_codec::OpenSessionDecoder;
use std::collections::{BTreeMap, BTreeSet};

/// Zero-padded UTF-8 text. Names are scoped to a user.
pub type SessionName = [u8; 64];

/// Bytes that a gateway stores with a session in order to recognise its client; all zeros for none.
pub type ClientTag = [u8; 16];

/// Start of the name of a service's session.
pub const SERVICE_PREFIX: &str = "service:";

/// Encoding of a missing name.
pub(crate) const NO_NAME: SessionName = [0; 64];

/// Schema version that introduced names, and the block length of its `OpenSession`.
const NAMES_SINCE: (u16, u16) = (5, 97);
/// Schema version that introduced tenants and client tags, and the block length of its `OpenSession`.
const TENANTS_SINCE: (u16, u16) = (6, 177);

/// Returns true if the name is zero-padded UTF-8 without control characters.
pub fn is_text(name: &SessionName) -> bool {
    let length = name.iter().position(|byte| *byte == 0).unwrap_or(name.len());
    let text = std::str::from_utf8(&name[..length]);
    name[length..].iter().all(|byte| *byte == 0) && text.is_ok_and(|text| !text.chars().any(char::is_control))
}

/// Returns a valid name without its padding.
pub fn text_of(name: &[u8]) -> &str {
    str::from_utf8(name.split(|byte| *byte == 0).next().unwrap_or_default()).unwrap_or_default()
}

/// Returns true for the name of a service's session.
#[inline]
pub fn is_service(name: Option<&SessionName>) -> bool {
    name.is_some_and(|name| name.starts_with(SERVICE_PREFIX.as_bytes()))
}

/// Returns the name that an `OpenSession` gives to a new session, if any.
pub(crate) fn from_open_session(body: &[u8]) -> Option<SessionName> {
    non_empty(open_session_decoder(body, NAMES_SINCE)?.name())
}

/// Returns the tenant label and the client tag of an `OpenSession`.
pub(crate) fn tenant_from_open_session(body: &[u8]) -> (Option<SessionName>, ClientTag) {
    open_session_decoder(body, TENANTS_SINCE)
        .map(|fields| (non_empty(fields.tenant()), fields.client_tag()))
        .unwrap_or_default()
}

/// Returns a decoder for an `OpenSession` that has at least this version and block length.
fn open_session_decoder(body: &[u8], (version, block_length): (u16, u16)) -> Option<OpenSessionDecoder<'_>> {
    let header =
        MessageHeader::read(body).filter(|header| header.version >= version && header.block_length >= block_length)?;
    let bytes = body.get(..MESSAGE_HEADER_BYTES + usize::from(header.block_length))?;
    Some(OpenSessionDecoder::default().wrap(
        ReadBuf::new(bytes),
        MESSAGE_HEADER_BYTES,
        header.block_length,
        header.version,
    ))
}

/// Returns `None` for an empty name.
pub(crate) fn non_empty(name: SessionName) -> Option<SessionName> {
    (name[0] != 0).then_some(name)
}

/// Session ids by user and name.
pub(crate) type Names = BTreeMap<(UserName, SessionName), u32>;

/// The named sessions by *key*: the name and then the owner, each with one zero byte in place of its padding.
#[derive(Default)]
pub(crate) struct NameIndex(BTreeSet<(Box<[u8]>, u32)>);

impl NameIndex {
    pub fn insert(&mut self, id: u32, name: Option<&SessionName>, owner: &UserName) {
        self.0.extend(name.map(|name| (key_of(name, owner), id)));
    }

    pub fn remove(&mut self, id: u32, name: Option<&SessionName>, owner: &UserName) {
        if let Some(name) = name {
            self.0.remove(&(key_of(name, owner), id));
        }
    }

    /// Returns the ids of the sessions whose key begins with one of the prefixes, ascending.
    pub fn find(&self, prefixes: &[&[u8]]) -> Vec<u32> {
        let (mut prefixes, mut ids) = (prefixes.to_vec(), Vec::new());
        prefixes.sort_unstable();
        prefixes.dedup_by(|longer, shorter| longer.starts_with(shorter));
        for prefix in prefixes {
            let later = self.0.range((Box::from(prefix), 0)..);
            ids.extend(later.take_while(|(key, _)| key.starts_with(prefix)).map(|(_, id)| *id));
        }
        ids.sort_unstable();
        ids
    }
}

fn key_of(name: &SessionName, owner: &UserName) -> Box<[u8]> {
    let parts = [&name[..], &owner[..]].into_iter();
    parts.flat_map(|text| text.iter().copied().take_while(|byte| *byte != 0).chain([0])).collect()
}
