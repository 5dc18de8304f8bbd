//! Decoding never panics, whatever a peer sends.

use cluster::config::ClusterId;
use cluster::wire::{self, RAFT_BYTES, Received, Rejection, Status};
use proptest::prelude::*;
use raft::eraftpb::{Message, MessageType};
use sequencer::log::end::LogEnd;

const CLUSTER: ClusterId = [7; 16];

fn append() -> Vec<u8> {
    let block = LogEnd::START.empty_block(2);
    let message = Message { msg_type: MessageType::MsgAppend, term: 2, ..Message::default() };
    [wire::encode_raft(&CLUSTER, &message, Some(5), Default::default(), block.len()).as_slice(), &block].concat()
}

fn valid_messages() -> [Vec<u8>; 2] {
    [append(), wire::encode_status(&CLUSTER, &Status::default()).to_vec()]
}

#[test]
fn an_append_carries_its_block_and_an_entry_for_it() {
    let bytes = append();
    let Ok(Received::Raft { message, block, time_ns, .. }) = wire::decode(&CLUSTER, &bytes) else { panic!("rejected") };
    assert_eq!((message.entries[0].index, message.entries[0].term, time_ns), (1, 2, Some(5)));
    assert_eq!(block, &bytes[RAFT_BYTES..]);
}

#[test]
fn truncated_and_foreign_messages_are_rejected() {
    for bytes in valid_messages() {
        assert_eq!(wire::decode(&[8; 16], &bytes).err(), Some(Rejection::WrongCluster));
        for length in 0..bytes.len() {
            assert_eq!(wire::decode(&CLUSTER, &bytes[..length]).err(), Some(Rejection::Malformed), "{length} bytes");
        }
    }
}

#[test]
fn a_report_of_schema_version_6_has_zeros_for_the_later_fields() {
    let old = Status { term: 3, commit: 9, is_healthy: true, ..Status::default() };
    let lost = journal::rebuild::LostBlocks { term: 3, index: 4, durable_index: 0 };
    let new = Status { wall_ns: 1, commit_hash: 2, lost, stranded_hosts: 5, is_impaired: true, ..old };
    let mut bytes = wire::encode_status(&CLUSTER, &new);
    assert!(matches!(wire::decode(&CLUSTER, &bytes), Ok(Received::Status(status)) if status == new));
    (bytes[0], bytes[6]) = (164, 6); // the header's block length and version
    assert!(matches!(wire::decode(&CLUSTER, &bytes[..8 + 164]), Ok(Received::Status(status)) if status == old));
}

fn byte() -> impl Strategy<Value = u8> {
    prop_oneof![Just(0), Just(255), any::<u8>()]
}

proptest! {
    #[test]
    fn arbitrary_bytes_are_rejected(bytes in prop::collection::vec(any::<u8>(), 0..300)) {
        prop_assert!(wire::decode(&CLUSTER, &bytes).is_err());
    }

    /// Raft treats a message of term 0 as local, and panics on an entry that does not follow the message's index.
    #[test]
    fn a_damaged_message_is_rejected_or_consistent(
        kind in 0..2usize,
        edits in prop::collection::vec((any::<prop::sample::Index>(), byte()), 1..20),
    ) {
        let mut bytes = valid_messages()[kind].clone();
        edits.iter().for_each(|(position, byte)| *position.get_mut(&mut bytes) = *byte);
        if let Ok(Received::Raft { message, .. }) = wire::decode(&CLUSTER, &bytes) {
            prop_assert_ne!(message.term, 0);
            prop_assert!(message.entries.iter().all(|entry| entry.index == message.index + 1));
        }
        if let Ok(Received::Status(Status { membership, .. })) = wire::decode(&CLUSTER, &bytes) {
            prop_assert!(membership.voters.count() > 0 || membership.version == Default::default());
        }
    }
}
