//! Encodes the requests that are not commands, with the HMACs that authenticate them.

use crate::config::{Claim, Config};
use engine::message;
use hmac::{Hmac, KeyInit, Mac};
use messages::boolean::Boolean;
use sequencer::ingress::credentials::{Credential, SealedCredentials};
use sequencer::session::drop_copies::CopyPosition;
use sha2::Sha256;

/// A server's challenge.
pub type Nonce = [u8; 32];

/// Buffer size, larger than the root block of any of these messages.
const BYTES_MAX: usize = 256;

pub fn encoded(write: impl FnOnce(&mut [u8]) -> usize) -> Vec<u8> {
    let mut bytes = vec![0; BYTES_MAX];
    let length = write(&mut bytes);
    bytes.truncate(length);
    bytes
}

/// Returns the HMAC-SHA-256 of the concatenated `parts`, which proves that a request's sender has the key.
pub fn proof(key: &[u8], parts: &[&[u8]]) -> [u8; 32] {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC accepts any key length");
    parts.iter().for_each(|part| mac.update(part));
    mac.finalize().into_bytes().into()
}

fn boolean(value: bool) -> Boolean {
    if value { Boolean::True } else { Boolean::False }
}

pub fn connect(correlation_id: u64, protocol_version: u16, (channel, stream_id): (&str, i32)) -> Vec<u8> {
    let root = encoded(|buffer| {
        message!(connect_codec::ConnectEncoder, buffer, |connect| {
            connect.correlation_id(correlation_id).response_stream(stream_id).protocol_version(protocol_version)
        })
    });
    [&root, &(channel.len() as u16).to_le_bytes()[..], channel.as_bytes()].concat()
}

/// Encodes a `Logon`. `copies` asks a new leader to resend what the session has missed.
pub fn logon(
    correlation_id: u64,
    claim: &Claim,
    credentials: &[Credential],
    last_event: Option<u64>,
    copies: Option<CopyPosition>,
    config: &Config,
    nonce: &Nonce,
) -> Vec<u8> {
    let sealed = SealedCredentials::seal(credentials, &config.key, nonce);
    let trailer = claim_message(claim, &sealed, last_event, copies);
    [signed_logon(correlation_id, claim, trailer, config, nonce), sealed.list.into_flattened()].concat()
}

/// Encodes a logon that resumes no session, with the `StateQuery` for `symbol` unless that is `None`.
pub fn state_query(correlation_id: u64, symbol: Option<&[u8; 16]>, config: &Config, nonce: &Nonce) -> Vec<u8> {
    let query = |symbol: &[u8; 16]| {
        encoded(|buffer| message!(state_query_codec::StateQueryEncoder, buffer, |query| query.symbol(symbol)))
    };
    let claim = Claim { resumes: true, ..Claim::new(0) };
    signed_logon(correlation_id, &claim, symbol.map(query).unwrap_or_default(), config, nonce)
}

fn signed_logon(correlation_id: u64, claim: &Claim, trailer: Vec<u8>, config: &Config, nonce: &Nonce) -> Vec<u8> {
    let Claim { session, instance, resumes, .. } = *claim;
    let signed: [&[u8]; 6] =
        [nonce, &session.to_le_bytes(), &instance.to_le_bytes(), &[resumes.into()], &config.user, &trailer];
    let root = encoded(|buffer| {
        message!(logon_codec::LogonEncoder, buffer, |logon| {
            logon.correlation_id(correlation_id).session(session).instance(instance).resumes(boolean(resumes));
            logon.user(&config.user).proof(&proof(&config.key, &signed))
        })
    });
    [root, trailer].concat()
}

/// Returns the `Claim` that follows a logon, or nothing if it would be empty: early releases do not know it.
fn claim_message(
    claim: &Claim,
    sealed: &SealedCredentials,
    last_event: Option<u64>,
    copies: Option<CopyPosition>,
) -> Vec<u8> {
    let empty = Claim::new(0);
    let name = if claim.session == 0 { claim.name } else { empty.name };
    if (Claim { session: 0, instance: 0, resumes: false, name, ..*claim }) == empty
        && last_event.is_none()
        && sealed.list.is_empty()
    {
        return Vec::new();
    }
    let CopyPosition { seq, count } = copies.unwrap_or_default();
    encoded(|buffer| {
        message!(claim_codec::ClaimEncoder, buffer, |fields| {
            fields.copies_seq(seq).copies_count(count);
            fields.credential_count(sealed.list.len() as u16).credentials_proof(&sealed.proof);
            fields.name(&name).on_behalf_of(&claim.on_behalf_of).yields(boolean(claim.yields));
            fields.tenant(&claim.tenant).client_tag(&claim.client_tag).last_event_opt(last_event)
        })
    })
}

pub fn disconnect(session: u32, epoch: u32) -> Vec<u8> {
    encoded(|buffer| {
        message!(disconnect_codec::DisconnectEncoder, buffer, |end| end.session(session).session_epoch(epoch))
    })
}

pub fn await_replies(session: u32, epoch: u32) -> Vec<u8> {
    encoded(|buffer| {
        message!(await_replies_codec::AwaitRepliesEncoder, buffer, |it| it.session(session).session_epoch(epoch))
    })
}
