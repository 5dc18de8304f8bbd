//! Commands that an operator marks as skipped, and the logic version of an epoch.

use crate::harness::{CONNECTION, ExecutedFrames, SECOND_NS, TestSequencer, command, new_order};
use engine::LOGIC_VERSION;
use engine::event::{Event, RejectReason, Rejected};
use messages::durability::Durability::Fsync;
use sequencer::ingress::intake::Claim;
use sequencer::log::block::{BlockError, SealedBlock};
use sequencer::replica::Replica;
use sequencer::sequencer::{KeyLimits, Sequencer, SequencerConfig};

/// Returns a sequencer that has executed three orders, and the seq and CRC of the second.
fn after_three_orders() -> (TestSequencer, u64, u32) {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    for number in 1..=3 {
        node.send(&command(logon, number, &new_order(number)));
    }
    node.settle();
    let frames = node.log.iter().flat_map(|block| SealedBlock::read(block).expect("a block").frames());
    let second = frames.map(|frame| frame.expect("a frame")).find(|frame| frame.command.number == 2).expect("sent");
    let (seq, crc) = (second.seq, crc32c::crc32c(second.command.bytes));
    (node, seq, crc)
}

/// Replays the log with one skip mark, and returns the replica and the events of that seq.
fn replayed(node: &TestSequencer, seq: u64, crc: u32) -> Result<(Replica, Vec<Event>), BlockError> {
    let (mut replica, mut skipped_events) = (Replica::default(), Vec::new());
    replica.skip(seq, crc);
    for block in &node.log {
        replica.apply_block(block, |frame, _, replica| {
            if frame.seq == seq {
                skipped_events = replica.events().to_vec();
            }
        })?;
    }
    Ok((replica, skipped_events))
}

#[test]
fn a_skipped_command_is_rejected_and_consumes_its_number() {
    let (node, seq, crc) = after_three_orders();
    let (replica, skipped_events) = replayed(&node, seq, crc).expect("the override matches the command");
    let rejected = Rejected { cl_ord_id: 0, session: 1, template: 10, reason: RejectReason::Skipped };
    assert_eq!(skipped_events, [Event::Rejected(rejected)]);
    let session = replica.sessions().get(1).expect("logged on");
    assert_eq!(session.next_number, 4);
    assert_eq!(session.outcome(2).expect("kept").reason, Some(RejectReason::Skipped));
    assert_ne!(replica.state_hash(), node.replayed().state_hash());
    let second_replay = replayed(&node, seq, crc).expect("a second replay").0;
    assert_eq!(second_replay.state_hash(), replica.state_hash());
}

#[test]
fn an_override_for_another_command_or_a_node_command_is_an_error() {
    let (node, seq, crc) = after_three_orders();
    assert_eq!(replayed(&node, seq, crc ^ 1).err(), Some(BlockError::Skip));
    assert_eq!(replayed(&node, seq + 1, crc).err(), Some(BlockError::Skip));
    assert_eq!(replayed(&node, 1, crc).err(), Some(BlockError::Skip), "the frame that opens the epoch");
}

#[test]
fn an_epoch_sets_its_logic_version_which_never_decreases() {
    let open = |replica: Replica, logic_version: u32| {
        let config = SequencerConfig {
            durability: Fsync,
            tick_interval_ns: SECOND_NS,
            session_expiry_ns: 0,
            key_limits: KeyLimits::DEFAULT,
            logic_version,
        };
        let mut sequencer = Sequencer::new(config, replica, 0);
        sequencer.open_session(Claim::default(), CONNECTION).expect("a new session");
        let (index, block) = sequencer.next_block().expect("the epoch's first block");
        let block = block.to_vec();
        sequencer.persisted(index);
        let executed = sequencer.execute(9, &mut ExecutedFrames::default());
        (block, executed.map(|_| sequencer.replica().logic_version()))
    };
    let (block, version) = open(Replica::default(), 1);
    assert_eq!(version, Ok(1));
    let unknown = Err(BlockError::Logic);
    let known = (1..=LOGIC_VERSION).map(|version| (version, Ok(version)));
    for (next, opened) in known.chain([(0, unknown), (LOGIC_VERSION + 1, unknown)]) {
        let mut replica = Replica::default();
        replica.apply_block(&block, |_, _, _| {}).expect("the first epoch");
        assert_eq!(open(replica, next).1, opened);
    }
    assert_eq!(open(Replica::default(), 99).1, Err(BlockError::Logic));
}
