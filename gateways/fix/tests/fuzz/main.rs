//! Arbitrary client input. The corpus was found by the fuzzer in `gateways/fix/fuzz`; each stream covers code that no
//! other does.

#[path = "../market/client_book.rs"]
mod client_book;
mod conversation;
mod invariants;
mod market_data;
mod memory;
mod mutation;
mod node;

use crate::conversation::{Conversation, ResponseTiming, logon, message, profile_of};
use crate::invariants::{check, messages};
use crate::mutation::{Random, mutate};
use fix::wire::frames::{ScanResult, find};
use fix::wire::message::Parser;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

const MUTATIONS: usize = 1_000;

/// Returns the path and content of each corpus file, sorted by path.
fn corpus() -> Vec<(PathBuf, Vec<u8>)> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fuzz/corpus");
    let files = directory.read_dir().expect("the corpus").map(|file| file.expect("a file").path());
    let mut files: Vec<_> = files.map(|path| (path.clone(), std::fs::read(path).expect("a stream"))).collect();
    files.sort();
    files
}

/// Returns the message types in a stream, with the reason appended for each `Reject`.
fn kinds(mut sent: &[u8]) -> BTreeSet<String> {
    let (mut parser, mut kinds) = (Parser::default(), BTreeSet::new());
    while let ScanResult::Message(bytes) = find(sent) {
        let message = parser.read(bytes).expect("fields");
        let reason = message.get(373).filter(|_| message.kind() == b"3").unwrap_or_default();
        kinds.insert(String::from_utf8_lossy(&[message.kind(), reason].concat()).into_owned());
        sent = &sent[bytes.len()..];
    }
    kinds
}

#[test]
fn the_invariants_hold_for_every_stream_of_the_corpus() {
    let mut seen = BTreeSet::new();
    for (path, stream) in corpus() {
        println!("{}", path.display()); // the last one is shown if the test fails
        check(&stream).iter().for_each(|transcript| seen.extend(kinds(&transcript.sent)));
    }
    let rejects = ["30", "31", "32", "34", "35", "36", "39", "310", "311", "313", "314", "316", "318"];
    let others = ["0", "1", "2", "4", "5", "8", "9", "A", "f", "j", "r", "y"];
    let missing: Vec<_> = rejects.iter().chain(&others).filter(|kind| !seen.contains(**kind)).collect();
    assert!(missing.is_empty(), "no stream produces {missing:?}, only {seen:?}");
}

#[test]
fn the_corpus_covers_every_market_data_response() {
    let mut seen = BTreeSet::new();
    for (_, stream) in corpus() {
        let profile = profile_of(&stream);
        let stream = [logon(&profile, 1), stream].concat();
        seen.extend(kinds(&market_data::exchange(&stream, &[], &profile)));
    }
    let missing: Vec<_> = ["W", "X", "Y", "f", "j", "y"].into_iter().filter(|kind| !seen.contains(*kind)).collect();
    assert!(missing.is_empty(), "no stream produces {missing:?}, only {seen:?}");
}

#[test]
fn the_invariants_hold_for_mutations_of_the_corpus() {
    let corpus = corpus();
    let mut random = Random::new(1);
    for _ in 0..MUTATIONS {
        let stream = mutate(&corpus[random.below(corpus.len())].1, &mut random);
        println!("{}", stream.escape_ascii());
        check(&stream);
    }
}

#[test]
fn repeated_resend_requests_block_the_input_while_the_node_stalls() {
    let profile = profile_of(b"");
    let resend_request = |number| message(&profile, b"2", number, b"7=1\x0116=0\x01");
    let stream = [vec![logon(&profile, 1)], (2..1_000).map(resend_request).collect()].concat().concat();
    let mut conversation = Conversation::new(profile.clone());
    let consumed = conversation.receive(&stream);
    assert!(consumed < stream.len() / 10, "{consumed} bytes of {}", stream.len());
    conversation.send_stream(&stream[consumed..], &[], ResponseTiming::Late);
    assert_eq!(conversation.transcript.sent.windows(6).filter(|field| field == b"\x0135=4\x01").count(), 998);
}

#[test]
fn a_logon_gets_its_response_although_the_ack_was_lost_with_the_node_connection() {
    let profile = profile_of(b"");
    let mut conversation = Conversation::new(profile.clone());
    conversation.send_stream(&logon(&profile, 1), &[], ResponseTiming::Immediate);
    assert_eq!(kinds(&conversation.transcript.sent), BTreeSet::from(["A".to_owned()]));
}

/// The session is long enough to have checkpoints, several recorder queries, and messages outside the resend cache.
#[test]
fn resent_messages_equal_the_originals_from_any_replay_position() {
    let profile = profile_of(b"");
    let mut conversation = Conversation::new(profile.clone());
    conversation.send_stream(&logon(&profile, 1), &[], ResponseTiming::Late);
    const ORDERS: u64 = 40_000;
    let resting_order = b"115=HUB\x0111=RESTS\x0138=5\x0140=2\x0144=0.01\x0154=1\x0155=OAK\x0160=20270115-08:00:00\x01";
    conversation.send_stream(&message(&profile, b"D", 2, resting_order), &[], ResponseTiming::Late);
    for first in (3..ORDERS).step_by(100) {
        let order = |number: u64| {
            let (id, side) = (number, 1 + number % 2);
            let fields = format!(
                "11=A{id}\x0138={}\x0140=2\x0144=1\x0154={side}\x0155=OAK\x0160=20270115-08:00:00\x01",
                1 + id % 7
            );
            message(&profile, b"D", number, fields.as_bytes())
        };
        conversation.send_stream(
            &(first..first + 100).map(order).collect::<Vec<_>>().concat(),
            &[],
            ResponseTiming::Late,
        );
    }
    let cancel = message(&profile, b"q", conversation.next_in(), b"11=ALL\x01530=7\x0160=20270115-08:00:00\x01");
    conversation.send_stream(&cancel, &[], ResponseTiming::Late);
    let originals = messages(&conversation.transcript.sent, false);
    assert!(originals.values().rev().take(50).flatten().any(|(tag, value)| (*tag, &value[..]) == (128, b"HUB")));
    let last = *originals.keys().last().expect("reports");
    assert!(last > 2 * ORDERS, "{last} messages");
    for is_same_gateway in [true, false] {
        let mut number = conversation.next_in();
        conversation = conversation.reconnect(is_same_gateway);
        let checkpoint_events = std::mem::replace(&mut conversation.node.checkpoint_events, u64::MAX);
        conversation.send_stream(&logon(&profile, number), &[], ResponseTiming::Late);
        conversation.node.checkpoint_events = checkpoint_events;
        assert!(is_same_gateway || conversation.yields > 20, "a long catch-up must yield to other clients");
        for first in [2, last / 3, last / 2, last - 5_000, last - 50] {
            number += 1;
            conversation.transcript.sent.clear();
            let range = format!("7={first}\x0116={}\x01", first + 50);
            conversation.send_stream(&message(&profile, b"2", number, range.as_bytes()), &[], ResponseTiming::Late);
            let resent = messages(&conversation.transcript.sent, true);
            let expected = originals.range(first..=first + 50).map(|(number, fields)| (*number, fields.clone()));
            assert_eq!(resent, expected.collect(), "{first} of {last}");
        }
    }
}
