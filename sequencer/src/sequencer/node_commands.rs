//! Encoders of the commands that the node itself puts into the log. Each writes a body at the start of a buffer and
//! returns its length.

use crate::ingress::intake::{Attached, Claim};
use crate::log::frame::{COMMAND_HEADER_BYTES, SEQUENCED_HEADER_BYTES, aligned};
use crate::sequencer::config::SequencerConfig;
use crate::session::names::NO_NAME;
use crate::session::users::{Assignment, UserName};
use engine::command::SecretDigest;
use engine::message;
use messages::boolean::Boolean;
use messages::session_end::SessionEnd;
use messages::tick_codec;

/// Maximum length of a node command, including stamp and header.
pub(crate) const NODE_COMMAND_BYTES_MAX: usize = 272;
/// Maximum length of a node command's body.
pub(crate) const NODE_BODY_BYTES_MAX: usize = 192;

const _: () =
    assert!(aligned(SEQUENCED_HEADER_BYTES + COMMAND_HEADER_BYTES + NODE_BODY_BYTES_MAX) <= NODE_COMMAND_BYTES_MAX);

pub(crate) fn open_epoch(epoch: u32, first_session: u32, config: &SequencerConfig, body: &mut [u8]) -> usize {
    let SequencerConfig { durability, session_expiry_ns, key_limits, logic_version, .. } = *config;
    message!(open_epoch_codec::OpenEpochEncoder, body, |open| {
        open.epoch(epoch).logic_version(logic_version).durability(durability);
        open.first_session(first_session).session_expiry(session_expiry_ns);
        open.keys_max(key_limits.keys_max).default_key_life(key_limits.default_life_ns)
    })
}

pub(crate) fn assign_to_user(assigned: &Assignment, body: &mut [u8]) -> usize {
    message!(assign_to_user_codec::AssignToUserEncoder, body, |assign| {
        assign.first(assigned.first).last(assigned.last).user(&assigned.user).kind(assigned.kind)
    })
}

/// Lists a user with this secret, or removes it.
pub(crate) fn list_user(user: &UserName, secret: Option<SecretDigest>, body: &mut [u8]) -> usize {
    let (listed, secret) = secret.map_or((Boolean::False, SecretDigest::default()), |secret| (Boolean::True, secret));
    message!(list_user_codec::ListUserEncoder, body, |list| list.user(user).listed(listed).secret(&secret))
}

pub(crate) fn open_session(attached: &Attached, claim: &Claim, body: &mut [u8]) -> usize {
    message!(open_session_codec::OpenSessionEncoder, body, |open| {
        open.session(attached.session).session_epoch(attached.epoch).instance(claim.instance).user(&claim.user.name);
        open.roles(claim.user.roles);
        open.name(&claim.name.unwrap_or(NO_NAME)).tenant(&claim.tenant.unwrap_or(NO_NAME)).client_tag(&claim.tag)
    })
}

pub(crate) fn close_session(session: u32, epoch: u32, end: SessionEnd, body: &mut [u8]) -> usize {
    message!(close_session_codec::CloseSessionEncoder, body, |close| {
        close.session(session).session_epoch(epoch).end(end)
    })
}

pub(crate) fn grant_sessions(end: u32, body: &mut [u8]) -> usize {
    message!(grant_sessions_codec::GrantSessionsEncoder, body, |grant| { grant.end(end) })
}

/// A tick has no fields, only a header.
pub(crate) fn tick(body: &mut [u8]) -> usize {
    let header = message::header(tick_codec::SBE_BLOCK_LENGTH, tick_codec::SBE_TEMPLATE_ID);
    body[..header.len()].copy_from_slice(&header);
    header.len()
}
