//! Commands with gateway fields are stored in full, and found again from their response events.

use crate::gateways::{origin, set_numbers};
use crate::harness::{new_order, sell_order};
use engine::rows::EventRow;
use engine::trailer;
use sequencer::event_log::session_commands::{append_gateway_command, commands_of_events};
use sequencer::log::frame::{CommandFrame, MESSAGE_HEADER_BYTES, SequencedFrame};

/// Returns the event log records for commands given as (seq, command number, body).
fn records(commands: &[(u64, u64, Vec<u8>)]) -> Vec<u8> {
    let mut records = Vec::new();
    for &(seq, number, ref body) in commands {
        let (acked_through, session, session_epoch, crc) = (0, 1, 1, 0);
        let command = CommandFrame { number, acked_through, session, session_epoch, crc, body, bytes: body };
        append_gateway_command(
            &SequencedFrame { seq, time_ns: 0, epoch: 1, command, length: body.len() },
            &mut records,
        );
    }
    records
}

fn response(seq: u64, number: u64) -> EventRow {
    EventRow { seq, number, ..Default::default() }
}

/// Asserts that the records in `commands` hold exactly `bodies`, and returns their seqs.
fn seqs(commands: &[u8], bodies: &[&[u8]]) -> Vec<u64> {
    let mut rest = commands;
    let decoded_seqs = bodies.iter().map(|body| {
        let (command, after) = rest.split_at(16 + body.len().next_multiple_of(8));
        rest = after;
        assert_eq!(command[8..12], (body.len() as u32).to_le_bytes());
        assert_eq!(&command[16..16 + body.len()], *body);
        u64::from_le_bytes(*command.first_chunk().expect("a seq"))
    });
    let decoded_seqs = decoded_seqs.collect();
    assert!(rest.is_empty());
    decoded_seqs
}

#[test]
fn the_trailer_follows_the_command_and_its_origin() {
    let plain = origin(Some(7), [0; 16], 0);
    for command in [new_order(1), set_numbers(Some(7), false)] {
        assert_eq!(trailer(&command), b"");
        assert_eq!(trailer(&[&command[..], b"11=a\x01"].concat()), b"11=a\x01");
        assert_eq!(trailer(&[&command[..], &plain].concat()), b"");
        assert_eq!(trailer(&[&command[..], &plain, b"11=a\x01"].concat()), b"11=a\x01");
        assert_eq!(trailer(&[&command[..], &plain[..plain.len() - 1]].concat()), b"", "truncated");
        assert_eq!(trailer(&command[..command.len() - 1]), b"");
    }
    assert_eq!(trailer(b"11=a\x0111=a\x01"), b"", "no command");
}

#[test]
fn each_response_event_finds_its_command() {
    let [buy, sell] = [new_order(1), sell_order(2)].map(|command| [&command[..], b"words"].concat());
    let commands = [(3, 1, buy.clone()), (4, 2, new_order(3)), (5, 0, sell.clone()), (6, 3, sell.clone())];
    let records = records(&commands);
    assert_eq!(seqs(&records, &[&buy, &sell]), [3, 6], "a command without a trailer and a query are not stored");

    let mut buffer = vec![0; records.len()];
    let rows = [
        response(2, 1),
        response(3, 0),
        response(3, 1),
        response(3, 1),
        response(4, 2),
        response(6, 0),
        response(6, 3),
    ];
    assert_eq!(commands_of_events(&records, &rows, &mut buffer), (rows.len(), records.len()));
    assert_eq!(buffer, records);
    let (count, written) = commands_of_events(&records, &rows[5..], &mut buffer);
    assert_eq!((count, seqs(&buffer[..written], &[&sell])), (2, vec![6]));
    assert_eq!(
        commands_of_events(&records, &rows[..2], &mut buffer),
        (2, 0),
        "events caused by other sessions have no command number"
    );

    let first_bytes = records.len() - written;
    let short = &mut buffer[..records.len() - 1];
    assert_eq!(commands_of_events(&records, &rows, short), (6, first_bytes), "the last command does not fit");
    assert_eq!(
        commands_of_events(&records[..MESSAGE_HEADER_BYTES + 2], &rows, &mut buffer),
        (rows.len(), 0),
        "truncated"
    );
}
