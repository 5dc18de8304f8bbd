//! Test vectors of the messages that members send.

use super::*;
use seriatim::member_addresses_codec::{MemberAddressesDecoder, MemberAddressesEncoder};
use seriatim::{member_role::MemberRole, raft_kind::RaftKind};

fn encode_addresses() -> Vec<u8> {
    let mut bytes = vec![0_u8; BYTES_MAX];
    let mut message = MemberAddressesEncoder::default().wrap(WriteBuf::new(&mut bytes), HEADER_BYTES);
    message.cluster(&CLUSTER).sender(2).member(3);
    message.ingress("a b").recorder("").market_channel("c").market_requests("Zürich");
    let length = message.get_limit();
    message.header(0);
    bytes.truncate(length);
    bytes
}

fn check_addresses(bytes: &[u8]) {
    let header = MessageHeaderDecoder::default().wrap(ReadBuf::new(bytes), 0);
    let mut it = MemberAddressesDecoder::default().header(header, 0);
    assert_eq!((it.cluster(), it.sender(), it.member()), (CLUSTER, 2, 3));
    let texts =
        [it.ingress_decoder(), it.recorder_decoder(), it.market_channel_decoder(), it.market_requests_decoder()];
    assert_eq!(texts.map(|(offset, length)| &bytes[offset..][..length]), ["a b", "", "c", "Zürich"].map(str::as_bytes));
}

pub fn cluster() -> Vec<Vector> {
    vec![
        Vector { name: "MemberAddresses", encode: encode_addresses, check: check_addresses },
        vector!(raft_message_codec::RaftMessage, RaftMessageEncoder, RaftMessageDecoder, {
            cluster: &CLUSTER, term: 9, index: 4711, log_term: 8, commit: 4709, commit_term: 7, reject_hint: 4700,
            time (time_opt): Some(TIME_NS), membership_term: 6, membership_number: 3,
            body_length: 88, kind: RaftKind::AppendResponse, reject: Boolean::True,
        }),
        vector!(member_status_codec::MemberStatus, MemberStatusEncoder, MemberStatusDecoder, {
            cluster: &CLUSTER, term: 9, leader: 2, index: 4711, commit: 4709, checkpointed: 4600, seq: 1_000_001,
            state_hash: 77, settings_digest: 78, membership_term: 6, membership_number: 3, logic_version_max: 7,
            voters: &[1; 16], learners: &[2; 16], participants: &[3; 16], connected: &[4; 16], last_member: 5,
            role: MemberRole::Leader, healthy: Boolean::True,
            wall_time: 11_i64, durable_term: 8_u64, log_term: 7_u64, commit_term: 6_u64, commit_hash: 79_u64,
            lost_term: 5_u64, lost_index: 4712_u64, lost_durable_index: 4710_u64,
            forked: &[5_u8; 16], stranded_hosts: 2_u16, impaired: Boolean::True, intake_limit: 36_000_u32,
        }),
    ]
}
