//! Stamping a session's consecutive commands as a batch (a *run*) gives the same verdicts as stamping them singly.

use crate::harness::{CONNECTION, TestSequencer, cancel, command, frame, logoff, new_order};
use messages::durability::Durability::{self, Fsync, Relaxed};
use proptest::prelude::*;
use sequencer::ingress::intake::{Attached, Verdict};
use sequencer::limits::{COMMAND_BODY_BYTES_MAX, SESSION_WINDOW};
use sequencer::log::frame::{CommandFields, aligned};

/// Feeds a message as a node does. Returns each command's verdict, and the number of commands stamped in runs.
fn feed_in_runs(node: &mut TestSequencer, connection: u32, message: &[u8]) -> (Vec<Verdict>, usize) {
    let (mut verdicts, mut in_runs, mut rest) = (Vec::new(), 0, message);
    while !rest.is_empty() {
        let before = verdicts.len();
        rest = node.sequencer.on_run(connection, rest, |_| verdicts.push(Verdict::Stamp));
        in_runs += verdicts.len() - before;
        if verdicts.len() == before {
            let checked = node.sequencer.on_command(connection, rest).expect("a frame");
            verdicts.push(checked.verdict);
            rest = &rest[aligned(checked.length)..];
        }
    }
    (verdicts, in_runs)
}

fn message(frames: &[Vec<u8>]) -> Vec<u8> {
    let mut message = Vec::new();
    for frame in frames {
        message.extend_from_slice(frame);
        message.resize(aligned(message.len()), 0);
    }
    message
}

/// Returns the session's next command for most kinds, and a frame that ends a run for the others.
fn generated_frame(kind: u8, logon: Attached, number: u64) -> Vec<u8> {
    let next = CommandFields { number, acked_through: 0, session: logon.session, session_epoch: logon.epoch };
    let order = |fields| frame(fields, &new_order(number));
    match kind {
        0 => order(CommandFields { number: number + 1, ..next }),
        1 => order(CommandFields { number: number - 1, ..next }),
        2 => order(CommandFields { acked_through: number, ..next }),
        3 => order(CommandFields { session_epoch: logon.epoch + 1, ..next }),
        4 => order(CommandFields { session: 99, ..next }),
        5 => [&order(next)[..50], &[0xff], &order(next)[51..]].concat(), // corrupt body
        6 => {
            let mut body = [0; 16];
            engine::message!(query_outcome_codec::QueryOutcomeEncoder, body, |query| query.number(number + 1));
            frame(CommandFields { number: 0, ..next }, &body)
        }
        7 if number > 20 => frame(next, &logoff()),
        8..16 => frame(next, &cancel(number - 1)),
        16..32 => frame(next, &[kind; COMMAND_BODY_BYTES_MAX]),
        _ => order(next),
    }
}

fn two_session_node(durability: Durability) -> (TestSequencer, [Attached; 2]) {
    let mut node = TestSequencer::new(durability);
    let logons = [node.log_on(), node.log_on()];
    node.advance_and_settle();
    (node, logons)
}

proptest! {
    #[test]
    fn batched_and_single_stamping_give_the_same_verdicts_and_log(
        durability in prop::sample::select(vec![Fsync, Relaxed]),
        messages in prop::collection::vec((0..12, prop::collection::vec((0..5_usize, 0..64_u8), 1..30)), 1..20),
    ) {
        let ((mut singly, logons), (mut batched, _)) = (two_session_node(durability), two_session_node(durability));
        let mut numbers = [1; 2];
        // Scenario 0 uses the wrong connection, 1 stops the intake, and above 8 the log settles first. One command in
        // five is from the second session.
        for (scenario, commands) in messages {
            let connection = CONNECTION + u32::from(scenario == 0);
            for node in [&mut singly, &mut batched] {
                node.sequencer.set_intake_stopped(scenario == 1);
                if scenario > 8 {
                    node.advance_and_settle();
                }
            }
            let (mut frames, mut verdicts) = (Vec::new(), Vec::new());
            for (sender, kind) in commands {
                let (logon, number) = (logons[sender / 4], &mut numbers[sender / 4]);
                let frame = generated_frame(kind, logon, *number);
                let checked = singly.sequencer.on_command(connection, &frame).expect("a frame");
                match checked.verdict {
                    Verdict::Refuse { expected: expected @ 1.., .. } => *number = expected,
                    Verdict::Drop | Verdict::Refuse { .. } => {}
                    _ => *number = (*number).max(checked.number + 1),
                }
                frames.push(frame);
                verdicts.push(checked.verdict);
            }
            prop_assert_eq!(feed_in_runs(&mut batched, connection, &message(&frames)).0, verdicts);
            prop_assert_eq!(batched.sequencer.positions(), singly.sequencer.positions());
        }
        singly.settle();
        batched.settle();
        prop_assert!(batched.log == singly.log);
    }
}

#[test]
fn a_run_ends_when_the_block_or_the_window_is_full() {
    let (mut node, [logon, _]) = two_session_node(Fsync);
    let first_block = node.sequencer.open_block();
    let frames: Vec<_> = (1..=SESSION_WINDOW + 1).map(|number| command(logon, number, &new_order(number))).collect();

    let (verdicts, in_runs) = feed_in_runs(&mut node, CONNECTION, &message(&frames));

    let (last, stamped) = verdicts.split_last().expect("one for each");
    assert!(stamped.iter().all(|verdict| *verdict == Verdict::Stamp) && matches!(last, Verdict::Refuse { .. }));
    let full_blocks = node.sequencer.open_block() - first_block;
    assert!(full_blocks > 0);
    assert_eq!(in_runs as u64, SESSION_WINDOW - full_blocks);
    node.settle();
    assert_eq!(node.replayed().state_hash(), node.sequencer.replica().state_hash());
}
