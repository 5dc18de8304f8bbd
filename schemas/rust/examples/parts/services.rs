//! The test vectors of services and of rights per topic.

use super::*;
use seriatim::{service_action::ServiceAction, topic_right::TopicRight};

const DESK: &[u8; 16] = b"desk\0\0\0\0\0\0\0\0\0\0\0\0";

pub fn services() -> Vec<Vector> {
    vec![
        vector!(service_started_codec::ServiceStarted, ServiceStartedEncoder, ServiceStartedDecoder, {
            logic_version: 2, seq: 1_000_001, outputs: 40, from_seq: 7, holder: &NAME,
        }),
        vector!(service_settled_codec::ServiceSettled, ServiceSettledEncoder, ServiceSettledDecoder, {
            seq: 1_000_001, time: TIME_NS, outputs: 40, last_input: 999_999, next_timer: i64::MAX,
            hands_over: Boolean::True,
            has_snapshots: Boolean::True,
            has_sets: Boolean::False,
        }),
        vector!(service_mark_codec::ServiceMark, ServiceMarkEncoder, ServiceMarkDecoder, {}),
        vector!(service_state_codec::ServiceState, ServiceStateEncoder, ServiceStateDecoder, {
            seq: 1_000_001, bytes_before: 15_000, bytes_left: 3,
        }),
        vector!(service_failure_codec::ServiceFailure, ServiceFailureEncoder, ServiceFailureDecoder, {
            seq: 1_000_001, callback: 77,
        }),
        vector!(manage_service_codec::ManageService, ManageServiceEncoder, ManageServiceDecoder, {
            action: ServiceAction::Rename, user: DESK, name: &NAME, new_name: &[b'n'; 64], logic_version: 2,
            seq: 1_000_001, callback: 77,
        }),
        vector!(grant_topic_codec::GrantTopic, GrantTopicEncoder, GrantTopicDecoder, {
            user: DESK, topic: &NAME, right: TopicRight::Reply,
        }),
        vector!(services_request_codec::ServicesRequest, ServicesRequestEncoder, ServicesRequestDecoder, {
            correlation_id: 99, proof: &HASH, user: DESK,
        }),
    ]
}
