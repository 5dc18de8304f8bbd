//! The SBE messages between members. Raft's own types are never serialised, so no input reaches a protobuf parser.

use crate::config::{ClusterId, MemberId};
use engine::message;
use journal::membership::{MemberSet, Membership, MembershipVersion};
use journal::rebuild::LostBlocks;
use messages::boolean::Boolean;
use messages::member_role::MemberRole;
use messages::raft_kind::RaftKind;
use messages::{ReadBuf, SBE_SCHEMA_VERSION, member_status_codec, raft_message_codec};
use raft::CAMPAIGN_TRANSFER;
use raft::eraftpb::{Entry, Message, MessageType};
use sequencer::limits::{BLOCK_BODY_BYTES_MAX, BLOCK_HEADER_BYTES};
use sequencer::log::end::index_and_term;
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};
use sequencer::throttle::reader_pace::IntakeLimit;
use std::num::NonZeroU32;

/// Length of a Raft message without its block.
pub const RAFT_BYTES: usize = MESSAGE_HEADER_BYTES + raft_message_codec::SBE_BLOCK_LENGTH as usize;
/// Length of a status report.
pub const STATUS_BYTES: usize = MESSAGE_HEADER_BYTES + member_status_codec::SBE_BLOCK_LENGTH as usize;
/// Length of a status report before schema version 7.
const STATUS_BYTES_MIN: usize = MESSAGE_HEADER_BYTES + 164;
/// Maximum length of a message.
pub const MESSAGE_BYTES_MAX: usize = RAFT_BYTES + BLOCK_HEADER_BYTES + BLOCK_BODY_BYTES_MAX;

const KINDS: [(RaftKind, MessageType); 12] = [
    (RaftKind::Append, MessageType::MsgAppend),
    (RaftKind::AppendResponse, MessageType::MsgAppendResponse),
    (RaftKind::Heartbeat, MessageType::MsgHeartbeat),
    (RaftKind::HeartbeatResponse, MessageType::MsgHeartbeatResponse),
    (RaftKind::PreVote, MessageType::MsgRequestPreVote),
    (RaftKind::PreVoteResponse, MessageType::MsgRequestPreVoteResponse),
    (RaftKind::Vote, MessageType::MsgRequestVote),
    (RaftKind::VoteResponse, MessageType::MsgRequestVoteResponse),
    (RaftKind::TransferVote, MessageType::MsgRequestVote),
    (RaftKind::TimeoutNow, MessageType::MsgTimeoutNow),
    (RaftKind::CatchUp, MessageType::MsgSnapshot),
    (RaftKind::Salvaged, MessageType::MsgPropose), // never passed to Raft
];

/// A member's progress, as reported to its peers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Status {
    /// Its role.
    pub role: MemberRole,
    /// Its term.
    pub term: u64,
    /// The leader that it knows, or 0.
    pub leader: MemberId,
    /// Index of the last block in its log.
    pub last_index: u64,
    /// Index of the last block that it knows to be committed.
    pub commit: u64,
    /// Index of the last block in its segments.
    pub checkpointed: u64,
    /// The last seq of the last block that it has executed.
    pub seq: u64,
    /// Its state hash at that seq.
    pub state_hash: u64,
    /// See [`crate::config::ClusterConfig::settings_digest`].
    pub settings_digest: u64,
    /// The highest logic version that the sender supports.
    pub logic_version_max: u32,
    /// The membership on the sender's disk.
    pub membership: Membership,
    /// See [`journal::record::HardState::participants`].
    pub participants: MemberSet,
    /// The sender, and the members whose reports it receives.
    pub connected: MemberSet,
    /// False while it is stopping, or its disk is full or stalled.
    pub is_healthy: bool,
    /// Its wall clock. This and the following fields are zero before schema version 7.
    pub wall_ns: i64,
    /// The term on its disk.
    pub durable_term: u64,
    /// Term of the block at `last_index`.
    pub last_term: u64,
    /// Term of the block at `commit`.
    pub commit_term: u64,
    /// The first bytes of that block's hash.
    pub commit_hash: u64,
    /// The blocks that it may have acknowledged, but cannot read.
    pub lost: LostBlocks,
    /// The members whose committed blocks it has found to differ from its own.
    pub forked: MemberSet,
    /// Number of hosts whose clients reach it, but not its leader.
    pub stranded_hosts: u16,
    /// True if it has a [`crate::problem::Problem`] of its own.
    pub is_impaired: bool,
    /// The limit that its readers need; `None` also before schema version 8.
    pub intake_limit: IntakeLimit,
}

/// A decoded message.
pub enum Received<'a> {
    /// A message for Raft. Sender and receiver are not set.
    Raft {
        /// The message. In an append, an empty entry stands in for the block.
        message: Message,
        /// The block of an append, as stored; otherwise empty.
        block: &'a [u8],
        /// The log's time at the sender, if known.
        time_ns: Option<i64>,
        /// Version of the sender's membership.
        membership: MembershipVersion,
    },
    /// A status report.
    Status(Status),
}

/// The reason for which a message is dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rejection {
    /// The message is malformed.
    Malformed,
    /// The message names another cluster.
    WrongCluster,
    /// Its sender is not another member.
    UnknownSender,
}

/// Encodes a Raft message without its block. `block_bytes` is the length of the block that the caller sends after it.
pub fn encode_raft(
    cluster: &ClusterId,
    raft: &Message,
    time_ns: Option<i64>,
    membership: MembershipVersion,
    block_bytes: usize,
) -> [u8; RAFT_BYTES] {
    let listed = KINDS.iter().find(|(_, message_type)| *message_type == raft.msg_type);
    let (kind, _) = *listed.expect("members neither forward proposals nor read through Raft");
    let kind = if raft.context == CAMPAIGN_TRANSFER { RaftKind::TransferVote } else { kind };
    let (index, log_term) = match raft.snapshot.as_ref() {
        Some(snapshot) => (snapshot.get_metadata().index, snapshot.get_metadata().term),
        None => (raft.index, raft.log_term),
    };
    let mut bytes = [0; RAFT_BYTES];
    message!(raft_message_codec::RaftMessageEncoder, bytes, |fields| {
        fields.cluster(cluster).term(raft.term).index(index).log_term(log_term).commit(raft.commit);
        fields.commit_term(raft.commit_term).reject_hint(raft.reject_hint).time_opt(time_ns);
        fields.membership_term(membership.term).membership_number(membership.number);
        fields.body_length(block_bytes as u32).kind(kind).reject(boolean(raft.reject))
    });
    bytes
}

/// Encodes a status report.
pub fn encode_status(cluster: &ClusterId, status: &Status) -> [u8; STATUS_BYTES] {
    let (mut bytes, Membership { version, voters, learners, last_id }) = ([0; STATUS_BYTES], status.membership);
    message!(member_status_codec::MemberStatusEncoder, bytes, |fields| {
        fields.cluster(cluster).term(status.term).leader(status.leader).index(status.last_index);
        fields.commit(status.commit).checkpointed(status.checkpointed).seq(status.seq).state_hash(status.state_hash);
        fields.settings_digest(status.settings_digest).logic_version_max(status.logic_version_max);
        fields.membership_term(version.term).membership_number(version.number).last_member(last_id);
        fields.voters(&voters.to_bytes()).learners(&learners.to_bytes());
        fields.participants(&status.participants.to_bytes()).connected(&status.connected.to_bytes());
        fields.wall_time(status.wall_ns).durable_term(status.durable_term).log_term(status.last_term);
        fields.commit_term(status.commit_term).commit_hash(status.commit_hash).forked(&status.forked.to_bytes());
        fields.lost_term(status.lost.term).lost_index(status.lost.index).lost_durable_index(status.lost.durable_index);
        fields.stranded_hosts(status.stranded_hosts).impaired(boolean(status.is_impaired));
        fields.intake_limit(status.intake_limit.map_or(0, NonZeroU32::get));
        fields.role(status.role).healthy(boolean(status.is_healthy))
    });
    bytes
}

/// Decodes a message of this cluster. Fields that a later schema version has added are skipped.
pub fn decode<'a>(cluster: &ClusterId, bytes: &'a [u8]) -> Result<Received<'a>, Rejection> {
    let header = MessageHeader::read(bytes).filter(|_| bytes.len() <= MESSAGE_BYTES_MAX).ok_or(Rejection::Malformed)?;
    let root_bytes = MESSAGE_HEADER_BYTES + usize::from(header.block_length);
    let (root, block) = bytes.split_at_checked(root_bytes).ok_or(Rejection::Malformed)?;
    let (named_cluster, received) = match (header.template, root_bytes) {
        (raft_message_codec::SBE_TEMPLATE_ID, RAFT_BYTES..) => decode_raft(root, block).ok_or(Rejection::Malformed)?,
        (member_status_codec::SBE_TEMPLATE_ID, STATUS_BYTES_MIN..) => {
            decode_status(root).ok_or(Rejection::Malformed)?
        }
        _ => return Err(Rejection::Malformed),
    };
    if named_cluster == *cluster { Ok(received) } else { Err(Rejection::WrongCluster) }
}

fn decode_raft<'a>(root: &[u8], block: &'a [u8]) -> Option<(ClusterId, Received<'a>)> {
    let fields = raft_message_codec::RaftMessageDecoder::default().wrap(ReadBuf::new(root), MESSAGE_HEADER_BYTES, 0, 0);
    let (kind, msg_type) = *KINDS.iter().find(|(kind, _)| *kind == fields.kind())?;
    let mut message = Message {
        msg_type,
        term: fields.term(),
        index: fields.index(),
        log_term: fields.log_term(),
        commit: fields.commit(),
        commit_term: fields.commit_term(),
        reject_hint: fields.reject_hint(),
        reject: fields.reject() == Boolean::True,
        ..Message::default()
    };
    if kind == RaftKind::TransferVote {
        message.context = CAMPAIGN_TRANSFER.into();
    }
    if !block.is_empty() {
        let (index, term) = index_and_term(block).filter(|_| matches!(kind, RaftKind::Append | RaftKind::Salvaged))?;
        (Some(index) == message.index.checked_add(1) && (1..=message.term).contains(&term)).then_some(())?;
        message.entries.push(Entry { index, term, ..Entry::default() });
    }
    // raft-rs takes a message of term 0 for a local one. It also reports term 0 for an entry that it lacks, so an
    // append with `log_term` 0 would match at any index.
    let is_valid_log_term = kind != RaftKind::Append || (message.index == 0) == (message.log_term == 0);
    let is_valid = message.term != 0 && is_valid_log_term && block.len() == fields.body_length() as usize;
    let membership = MembershipVersion { term: fields.membership_term(), number: fields.membership_number() };
    is_valid.then(|| (fields.cluster(), Received::Raft { message, block, time_ns: fields.time(), membership }))
}

fn decode_status<'a>(root: &[u8]) -> Option<(ClusterId, Received<'a>)> {
    let (mut padded, length) = ([0; STATUS_BYTES], root.len().min(STATUS_BYTES));
    padded[..length].copy_from_slice(&root[..length]);
    let fields = member_status_codec::MemberStatusDecoder::default();
    let fields = fields.wrap(ReadBuf::new(&padded), MESSAGE_HEADER_BYTES, 0, SBE_SCHEMA_VERSION);
    let status = Status {
        role: fields.role(),
        term: fields.term(),
        leader: fields.leader(),
        last_index: fields.index(),
        commit: fields.commit(),
        checkpointed: fields.checkpointed(),
        seq: fields.seq(),
        state_hash: fields.state_hash(),
        settings_digest: fields.settings_digest(),
        logic_version_max: fields.logic_version_max(),
        membership: Membership {
            version: MembershipVersion { term: fields.membership_term(), number: fields.membership_number() },
            voters: MemberSet::from_bytes(fields.voters()),
            learners: MemberSet::from_bytes(fields.learners()),
            last_id: fields.last_member(),
        },
        participants: MemberSet::from_bytes(fields.participants()),
        connected: MemberSet::from_bytes(fields.connected()),
        is_healthy: fields.healthy() == Boolean::True,
        wall_ns: fields.wall_time(),
        durable_term: fields.durable_term(),
        last_term: fields.log_term(),
        commit_term: fields.commit_term(),
        commit_hash: fields.commit_hash(),
        lost: LostBlocks {
            term: fields.lost_term(),
            index: fields.lost_index(),
            durable_index: fields.lost_durable_index(),
        },
        forked: MemberSet::from_bytes(fields.forked()),
        stranded_hosts: fields.stranded_hosts(),
        is_impaired: fields.impaired() == Boolean::True,
        intake_limit: NonZeroU32::new(fields.intake_limit()),
    };
    status.membership.is_valid().then(|| (fields.cluster(), Received::Status(status)))
}

fn boolean(value: bool) -> Boolean {
    if value { Boolean::True } else { Boolean::False }
}
