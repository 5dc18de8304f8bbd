//! Packing of frames for journal formats 2 and 3.

use crate::harness::{TestSequencer, command, frame, new_order};
use engine::hash::chain;
use messages::durability::Durability::Fsync;
use proptest::prelude::*;
use sequencer::limits::BLOCK_HEADER_BYTES;
use sequencer::log::block::{Block, Stamp};
use sequencer::log::frame::CommandFields;
use sequencer::log::packing::{self, format2, unpack};
use sequencer::log::publish::Publish;

type Pack = fn(&[u8], &mut [u8]) -> Option<usize>;

fn formats() -> impl Strategy<Value = Pack> {
    prop::sample::select(vec![format2::pack as Pack, packing::pack])
}

/// Generates frames of similar and of widely varying lengths, with byte values around 127, the limit of a one-byte
/// number. Some have a valid checksum.
fn frames() -> impl Strategy<Value = Vec<u8>> {
    let byte = || prop_oneof![8 => Just(0), 1 => 126..131_u8, 1 => any::<u8>()];
    let command = prop_oneof![
        prop::collection::vec(byte(), 88..104),
        prop::collection::vec(byte(), 33..1_100),
        prop::collection::vec(any::<u8>(), 0..200).prop_map(|payload| message(1, &payload)),
        (any::<u64>(), prop::collection::vec(byte(), 41..46))
            .prop_map(|(number, body)| frame(CommandFields { number, ..CommandFields::default() }, &body))
    ];
    prop::collection::vec(command, 1..12).prop_map(stamped)
}

fn stamped(commands: Vec<Vec<u8>>) -> Vec<u8> {
    let mut block = Block::default();
    block.clear();
    (1..).zip(&commands).for_each(|(seq, command)| block.append(Stamp { seq, time_ns: 7, epoch: 1 }, command));
    block.bytes()[BLOCK_HEADER_BYTES..].to_vec()
}

fn message(number: u64, payload: &[u8]) -> Vec<u8> {
    let message = Publish { topic: "news", payload, ..Publish::default() };
    let mut body = vec![0; message.encoded_bytes()];
    message.write(&mut body);
    frame(CommandFields { number, ..CommandFields::default() }, &body)
}

fn packed(pack: Pack, frames: &[u8]) -> Vec<u8> {
    let mut packed = vec![0xAA; 2 * frames.len() + 1_000];
    let length = pack(frames, &mut packed).expect("valid frames that fit");
    packed[..length].to_vec()
}

proptest! {
    #[test]
    fn packed_frames_round_trip_despite_trailing_bytes(pack in formats(), frames in frames()) {
        let (packed, mut unpacked) = (packed(pack, &frames), vec![0xAA; frames.len()]);
        prop_assert_eq!(unpack(&[&packed[..], b"more"].concat(), &mut unpacked), Some(packed.len()));
        prop_assert_eq!(unpacked, frames);
    }

    #[test]
    fn truncated_input_is_neither_packed_nor_unpacked(
        pack in formats(), frames in frames(), cut in any::<prop::sample::Index>(),
    ) {
        let mut packed = packed(pack, &frames);
        let cut = cut.index(packed.len());
        prop_assert_eq!(unpack(&packed[..cut], &mut frames.clone()), None);
        prop_assert_eq!(pack(&frames, &mut packed[..cut]), None);
        prop_assert_eq!(pack(&frames[..frames.len() - 1], &mut vec![0; 1 << 16]), None);
    }

    #[test]
    fn unpacking_corrupt_bytes_does_not_depend_on_the_output_buffer(
        pack in formats(), frames in frames(), index in any::<prop::sample::Index>(), byte in any::<u8>(),
    ) {
        let mut packed = packed(pack, &frames);
        *index.get_mut(&mut packed) = byte;
        let unpack_into = |mut buffer: Vec<u8>| unpack(&packed, &mut buffer).map(|_| buffer);
        prop_assert_eq!(unpack_into(vec![0; frames.len()]), unpack_into(frames));
    }
}

#[test]
fn messages_are_packed_only_if_that_saves_a_quarter() {
    let is_packed = |random_words: u64, payload_bytes: usize| {
        let messages = (1..500).map(|number| {
            let words = (0..random_words).map(|word| chain(chain(1, number), word));
            let mut payload: Vec<_> = words.flat_map(u64::to_le_bytes).collect();
            payload.resize(payload_bytes, b'x');
            message(number, &payload)
        });
        packing::pack(&stamped(messages.collect()), &mut vec![0; 1 << 20]).is_some()
    };
    assert_eq!([is_packed(4, 32), is_packed(36, 288), is_packed(36, 1_344)], [true, false, true]);
}

#[test]
fn orders_of_one_session_compress_6x_in_format_2_and_25x_in_format_3() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    for number in 1..1_000 {
        node.send(&command(logon, number, &new_order(number)));
    }
    node.commit();
    let frames = &node.log[0][BLOCK_HEADER_BYTES..];
    assert!(packed(format2::pack, frames).len() < frames.len() / 6);
    assert!(packed(packing::pack, frames).len() < frames.len() / 25);
}
