//! Encodes and decodes a record's attribution. See `docs/internals/event-log-format.md`.

use crate::encoding::{Decoder, Encoder};
use engine::UserName;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The kind of [`Entry::Seqs`].
pub const SEQS: u8 = 1;
/// The kind of [`Entry::Session`].
pub const SESSION: u8 = 2;
/// The kind of [`Entry::ClientId`].
pub const CLIENT_ID: u8 = 3;
/// An event's changes of funds are stored as the client order id of this number plus the event's index. Release 0.3.0
/// ignores the id of an event that cannot exist, but refuses a new kind of entry.
pub const FUNDS_EVENT: u32 = 1 << 31;

/// An entry of an attribution.
pub enum Entry<'a> {
    /// The first and the last seq of a record.
    Seqs(u64, u64),
    /// A session, its user and its name.
    Session(u32, &'a str, Option<&'a str>),
    /// An event's seq and number, and its client order id.
    ClientId((u64, u32), Option<&'a str>),
    /// An event's seq and index, and its changes of funds.
    Funds((u64, u32), &'a [u8]),
}

impl<'a> Entry<'a> {
    /// Reads the next entry. Returns `None` at the end, or if it is malformed.
    pub fn decode(input: &mut Decoder<'a>) -> Option<Self> {
        fn text<'a>(input: &mut Decoder<'a>) -> Option<Option<&'a str>> {
            Some(Some(str::from_utf8(input.bytes()?).ok()?).filter(|text| !text.is_empty()))
        }
        match input.unsigned()? {
            SEQS => Some(Self::Seqs(input.unsigned()?, input.unsigned()?)),
            SESSION => Some(Self::Session(input.unsigned()?, text(input)??, text(input)?)),
            CLIENT_ID => match (input.unsigned()?, input.unsigned()?) {
                (seq, event @ FUNDS_EVENT..) => Some(Self::Funds((seq, event - FUNDS_EVENT), input.bytes()?)),
                key => Some(Self::ClientId(key, text(input)?)),
            },
            _ => None,
        }
    }
}

/// Appends an [`Entry::Session`].
pub fn append_owner(session: u32, user: &str, session_name: &str, entries: &mut Vec<u8>) {
    let out = &mut Encoder(entries);
    out.unsigned(SESSION);
    out.unsigned(session);
    out.bytes(user.as_bytes());
    out.bytes(session_name.as_bytes());
}

/// Appends to `out` the entries of an attribution that name one of the sorted `sessions`.
pub fn copy_sessions(mut bytes: &[u8], sessions: &[u32], out: &mut Vec<u8>) {
    let input = &mut Decoder(bytes);
    while let Some(entry) = Entry::decode(input) {
        if matches!(entry, Entry::Session(session, ..) if sessions.binary_search(&session).is_ok()) {
            out.extend_from_slice(&bytes[..bytes.len() - input.0.len()]);
        }
        bytes = input.0;
    }
}

/// Returns the user and the name of each session in the attribution of some records; `None` if that is malformed.
pub fn session_owners(bytes: &[u8]) -> Option<BTreeMap<u32, (&str, &str)>> {
    let (input, mut owners) = (&mut Decoder(bytes), BTreeMap::new());
    while !input.0.is_empty() {
        if let Entry::Session(session, user, name) = Entry::decode(input)? {
            owners.insert(session, (user, name.unwrap_or_default()));
        }
    }
    Some(owners)
}

/// Returns the name under which tables and messages show a user. No user can pass for the operator: no name has a
/// space.
pub fn owner_label(name: &UserName) -> Cow<'_, str> {
    match unpadded(name) {
        name if name.is_empty() => "operator".into(),
        name if name == "operator" => "user operator".into(),
        name => name,
    }
}

/// Returns a name without its padding. A refused command's name may have any bytes: invalid ones become U+FFFD, as do
/// zeros inside it, so that it cannot pass for a valid name.
pub fn unpadded(name: &[u8]) -> Cow<'_, str> {
    let text = String::from_utf8_lossy(&name[..name.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)]);
    if text.contains('\0') { text.replace('\0', "\u{fffd}").into() } else { text }
}

/// Reverses [`owner_label`] for a user.
pub fn user_of_label(label: &str) -> UserName {
    let name = match label {
        "operator" => "",
        "user operator" => "operator",
        other => other,
    };
    std::array::from_fn(|index| name.as_bytes().get(index).copied().unwrap_or(0))
}
