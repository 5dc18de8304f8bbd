//! Short frames mean exactly what full frames mean.

use crate::egress_harness::RecordingOutboxes;
use crate::harness::{MemoryJournal, TestSequencer, cancel, instrument, new_order, sell_order};
use engine::rows::EventRow;
use engine::{Recipient, message};
use messages::durability::Durability::Fsync;
use messages::refusal_reason::RefusalReason;
use proptest::prelude::*;
use sequencer::client::egress_frames::{EgressFrame, frames};
use sequencer::client::rows::RowCallback;
use sequencer::client::{ClientSession, FrameOutput, Logon};
use sequencer::egress::Egress;
use sequencer::egress::envelope::Envelope;
use sequencer::egress::outbox::Outbox;
use sequencer::ingress::intake::Claim;
use sequencer::limits::INGRESS_MESSAGE_BYTES_MAX;
use sequencer::log::block::SealedBlock;
use sequencer::log::frame::CommandFields;
use sequencer::node::ingress::{Ingress, PollAction};
use sequencer::node::{Journal, Node, NodeCounts};
use sequencer::short_frames::commands::expand;

const FIRST: CommandFields = CommandFields { number: 1, acked_through: 0, session: 1, session_epoch: 1 };

fn messages(is_short: bool, bytes_max: usize, fill: impl Fn(&mut Outbox)) -> Vec<Vec<u8>> {
    let mut outbox = Outbox::new(bytes_max);
    outbox.allows_short_frames = is_short;
    fill(&mut outbox);
    let sent = std::iter::from_fn(|| outbox.first().map(<[u8]>::to_vec).inspect(|_| outbox.sent())).collect();
    assert_eq!(outbox.queued_bytes(), 0);
    sent
}

/// Returns one message with these commands.
fn batch(is_short: bool, bodies: &[Vec<u8>]) -> Vec<u8> {
    let fill = |out: &mut Outbox| {
        (1..).zip(bodies).for_each(|(number, body)| out.push_command(&CommandFields { number, ..FIRST }, body));
    };
    messages(is_short, 2 * INGRESS_MESSAGE_BYTES_MAX, fill).remove(0)
}

struct OneMessage<'a>(&'a [u8]);

impl Ingress for OneMessage<'_> {
    fn refresh(&mut self) -> usize {
        1
    }
    fn stream_id(&self, _: usize) -> i64 {
        1
    }
    fn receive(&mut self, _: usize, on_message: &mut dyn FnMut(&[u8]) -> PollAction) -> Result<usize, String> {
        Ok(usize::from(on_message(self.0) != PollAction::Abort))
    }
}

/// Returns a node with one logon, and its time.
fn node() -> (Node<RecordingOutboxes>, i64) {
    let TestSequencer { mut sequencer, now_ns, .. } = TestSequencer::new(Fsync);
    sequencer.open_session(Claim::default(), 1).expect("a new session");
    (Node::new(sequencer, Egress::new(RecordingOutboxes::default(), Fsync)), now_ns)
}

/// Returns the blocks that a node logs and executes for this message, and its counts.
fn logged(message: &[u8]) -> (Vec<Vec<u8>>, NodeCounts) {
    let ((mut node, now_ns), mut log) = (node(), MemoryJournal(Vec::new()));
    while !node.is_finished() {
        node.duty_cycle(now_ns, &mut OneMessage(message), &mut log, &mut ()).expect("a duty cycle");
        node.drain();
    }
    (log.0, node.counts)
}

fn any_body() -> impl Strategy<Value = Vec<u8>> {
    let bytes = || prop::collection::vec(any::<u8>(), 0..60);
    let with_header =
        |(block, template, rest): (u16, u16, Vec<u8>)| [&message::header(block, template)[..], &rest].concat();
    prop_oneof![
        (1..9u64).prop_map(new_order),
        (1..9u64).prop_map(cancel),
        (0..140u16, 0..280u16, bytes()).prop_map(with_header),
        bytes()
    ]
}

/// Returns the events of a trade, a cancel and a reject.
fn engine_events() -> Vec<engine::event::Event> {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    for (number, body) in (1..).zip([instrument(), new_order(1), sell_order(2), new_order(3), cancel(3), cancel(9)]) {
        node.send(&crate::harness::command(logon, number, &body));
    }
    node.settle();
    node.executed.0.into_iter().flat_map(|(.., events)| events).collect()
}

fn rows<'a>(pieces: impl Iterator<Item = &'a [u8]>) -> Vec<EventRow> {
    let mut client = ClientSession::new(Logon { session: 1, next_number: 1, next_event: 1, ..Logon::default() });
    let mut rows = Vec::new();
    pieces.for_each(|piece| client.read(piece, 0, &mut RowCallback::new(|row: &EventRow| rows.push(*row))));
    rows
}

/// Returns messages of events. Each step changes one field of the envelope, or inserts a heartbeat.
fn event_messages(is_short: bool, steps: &[(u8, u32)]) -> Vec<Vec<u8>> {
    let events = engine_events();
    messages(is_short, 2_000, |out| {
        let mut next = Envelope { seq: 10, number: 1, session: 1, ..Envelope::default() };
        for (&(change, amount), event) in steps.iter().zip(events.iter().cycle()) {
            match change {
                0 => next.session ^= 2,
                1 => next.time_ns += 1,
                2 => next.seq += 1,
                3 => next.index = amount,
                4 => next.last ^= true,
                5 => out.push(24, |bytes| message!(heartbeat_codec::HeartbeatEncoder, bytes, |it| it.time(0).seq(0))),
                6..9 => (next.seq, next.number) = (next.seq + u64::from(amount), next.number + u64::from(amount)),
                _ => {}
            }
            let envelope =
                Envelope { number: if change == 9 { 0 } else { next.number }, repeated: change == 10, ..next };
            out.push_engine_event(&envelope, Fsync, |body| engine::encode(event, Recipient::Owner, body));
        }
    })
}

fn event_steps() -> impl Strategy<Value = Vec<(u8, u32)>> {
    prop::collection::vec((0..12u8, prop_oneof![0..3u32, 254..258u32]), 1..60)
}

fn damaged(mut message: Vec<u8>, changes: &[(usize, u8)], cut: usize) -> Vec<u8> {
    let length = message.len();
    changes.iter().for_each(|(offset, byte)| message[offset % length] = *byte);
    message.truncate(length.saturating_sub(cut));
    message
}

proptest! {
    #[test]
    fn short_commands_expand_to_the_full_messages(steps in prop::collection::vec((0..16, any_body()), 1..60)) {
        let fill = |out: &mut Outbox| {
            let mut fields = FIRST;
            for (change, body) in &steps {
                fields.number += 1;
                match change {
                    0 => fields.number = 0,
                    1 => fields.acked_through += 1,
                    2 => fields.session += 1,
                    3 => fields.session_epoch += 1,
                    4 => out.end_message(),
                    _ => {}
                }
                out.push_command(&fields, body);
            }
        };
        let expanded = Vec::from_iter(messages(true, 900, fill).iter().map(|it| expand(it, &mut Vec::new()).to_vec()));
        prop_assert_eq!(expanded, messages(false, 900, fill));
    }

    #[test]
    fn both_forms_give_the_same_journal(bodies in prop::collection::vec(any_body(), 1..20)) {
        let (log, counts) = logged(&batch(true, &bodies));
        prop_assert!(counts.commands > 0);
        prop_assert_eq!(log, logged(&batch(false, &bodies)).0);
    }

    #[test]
    fn a_damaged_message_neither_stops_a_node_nor_changes_a_command(
        bodies in prop::collection::vec(any_body(), 2..8), changes: [(usize, u8); 2], cut in 0..20usize,
    ) {
        for block in logged(&damaged(batch(true, &bodies), &changes, cut)).0 {
            for frame in SealedBlock::read(&block).expect("a block").frames() {
                let command = frame.expect("a frame").command;
                prop_assert!(command.session == 0 || bodies.iter().any(|body| body == command.body));
            }
        }
    }

    #[test]
    fn short_events_give_the_same_rows_and_routes(steps in event_steps()) {
        let (short, full) = (event_messages(true, &steps), event_messages(false, &steps));
        let expected = rows(full.iter().map(Vec::as_slice));
        prop_assert_eq!(expected.len(), steps.len());
        prop_assert_eq!(&rows(short.iter().map(Vec::as_slice)), &expected);
        // A shared link passes each session its own frames, one by one.
        let own = short.iter().flat_map(|it| frames(it)).filter(|(kind, _)| *kind == EgressFrame::Session(1));
        let expected = Vec::from_iter(expected.into_iter().filter(|row| row.session == 1));
        prop_assert_eq!(rows(own.map(|(_, frame)| frame)), expected);
    }

    #[test]
    fn damaged_events_do_not_stop_a_client(steps in event_steps(), changes: [(usize, u8); 4], cut in 0..20usize) {
        let message = damaged(event_messages(true, &steps).remove(0), &changes, cut);
        prop_assert!(rows([&message[..]].into_iter()).len() <= steps.len());
    }
}

#[test]
fn only_the_first_frame_of_a_run_has_a_header() {
    assert_eq!(batch(true, &vec![new_order(1); 10]).len(), 40 + 10 * 48);
    let length = |is_short| event_messages(is_short, &[(6, 1); 10]).concat().len();
    assert_eq!(length(false) - length(true), 9 * 48);
}

#[test]
fn every_flipped_bit_of_a_short_command_is_detected() {
    let message = batch(true, &[new_order(1), cancel(1)]);
    for bit in 8 * 88..8 * message.len() {
        let (_, counts) = logged(&damaged(message.clone(), &[(bit / 8, message[bit / 8] ^ 1 << (bit % 8))], 0));
        assert!(counts.commands == 1 && counts.refused > 0, "bit {bit}");
    }
}

#[test]
fn a_short_command_needs_a_predecessor_whose_number_it_can_continue() {
    let mut message = batch(true, &[new_order(1), new_order(2)]);
    assert_eq!((logged(&message).1.bad_frames, logged(&message[88..]).1.bad_frames), (0, 1));
    for number in [0, u64::MAX] {
        message[8..16].copy_from_slice(&number.to_le_bytes());
        assert_eq!(logged(&message).1.bad_frames, 1);
    }
}

fn shortest_commands(count: usize) -> Vec<Vec<u8>> {
    vec![message::header(0, 255).to_vec(); count]
}

#[test]
fn the_message_limit_applies_to_the_full_form() {
    let fitting = INGRESS_MESSAGE_BYTES_MAX / 48;
    let outcome = |count| logged(&batch(true, &shortest_commands(count))).1;
    assert_eq!(outcome(fitting).commands, fitting as u64);
    assert_eq!(outcome(fitting + 1).refusals[RefusalReason::BadFrame as usize], 1);
}

struct StalledJournal;

impl Journal for StalledJournal {
    fn persisted(&mut self) -> u64 {
        0
    }
    fn is_free(&self) -> bool {
        false
    }
    fn write(&mut self, _: u64, _: &[u8]) {}
    fn is_stopped(&self) -> bool {
        false
    }
}

#[test]
fn a_saturated_node_leaves_a_message_whose_full_form_does_not_fit() {
    let ((mut node, now_ns), bodies) = (node(), shortest_commands(1_300));
    let mut message = batch(true, &bodies);
    for _ in 0..400 {
        message[8..16].copy_from_slice(&(node.counts.commands + 1).to_le_bytes());
        message[16..24].copy_from_slice(&node.counts.commands.to_le_bytes());
        node.duty_cycle(now_ns, &mut OneMessage(&message), &mut StalledJournal, &mut ()).expect("a duty cycle");
    }
    assert_eq!(node.sequencer.blocks_waiting(), sequencer::limits::BLOCKS_IN_FLIGHT_MAX - 1);
}
