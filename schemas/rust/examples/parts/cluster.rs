//! Test vectors of the messages between members.

use super::*;
use seriatim::{member_role::MemberRole, raft_kind::RaftKind};

pub fn cluster() -> Vec<Vector> {
    vec![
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
            forked: &[5_u8; 16], stranded_hosts: 2_u16, impaired: Boolean::True,
        }),
    ]
}
