//! Each fast frame decoder either agrees with the general decoder or returns `None`.

use crate::harness::{cancel, frame, logoff, new_order};
use sequencer::limits::BLOCK_HEADER_BYTES;
use sequencer::log::block::{Block, Stamp};
use sequencer::log::frame::{CommandFields, CommandFrame, SEQUENCED_HEADER_BYTES, SequencedFrame};

/// Returns two stamped frames with this body.
fn stamped(body: &[u8]) -> Vec<u8> {
    let mut block = Block::default();
    block.clear();
    let fields = CommandFields { number: 9, acked_through: 5, session: 3, session_epoch: 2 };
    (7..9).for_each(|seq| block.append(Stamp { seq, time_ns: 11, epoch: 4 }, &frame(fields, body)));
    block.bytes()[BLOCK_HEADER_BYTES..].to_vec()
}

fn check(bytes: &[u8]) {
    if let Some(plain) = SequencedFrame::read_plain(bytes) {
        assert_eq!(SequencedFrame::read(bytes), Ok(plain));
    }
    let command = bytes.get(SEQUENCED_HEADER_BYTES..).unwrap_or_default();
    if let Some(fast_path) = CommandFrame::read_new_order_sized(command) {
        assert_eq!(CommandFrame::read(command), Ok(fast_path));
    }
}

#[test]
fn orders_and_cancels_without_a_trailer_are_plain() {
    let is_plain = |body: &[u8]| SequencedFrame::read_plain(&stamped(body)).is_some();
    assert!(is_plain(&new_order(1)) && is_plain(&cancel(1)));
    assert!(!is_plain(&logoff()) && !is_plain(&[new_order(1), vec![0]].concat()));
    assert!(CommandFrame::read_new_order_sized(&stamped(&new_order(1))[SEQUENCED_HEADER_BYTES..]).is_some());
}

#[test]
fn the_paths_agree_for_every_truncation_and_single_byte_change() {
    for complete in [stamped(&new_order(1)), stamped(&cancel(1))] {
        for index in 0..complete.len() {
            check(&complete[..index]);
            let mut changed = complete.clone();
            for byte in 0..=u8::MAX {
                changed[index] = byte;
                check(&changed);
            }
        }
    }
}
