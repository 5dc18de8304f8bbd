//! Property tests of framing and the session layer, with arbitrary bytes split arbitrarily.

use fix::session::dictionary::Dictionary;
use fix::session::{NextSeqNums, OutboundMessage, Session, SessionHandler};
use fix::wire::frames::{SOH, ScanResult, find};
use fix::wire::message::{Message, Parser};
use fix::wire::tags::Tag;
use fix::wire::time::{read_time, write_time};
use fix::wire::write::{CompIds, Header, Writer};
use proptest::collection::vec;
use proptest::prelude::*;
use std::rc::Rc;

const NOW_NS: i64 = 1_800_000_000_000_000_000;

/// Records all callbacks of a session as text.
#[derive(Default)]
struct CallbackLog(Vec<String>);

impl SessionHandler for CallbackLog {
    fn send(&mut self, outbound: &OutboundMessage, next_in: u64) {
        self.0.push(format!("{outbound:?} {next_in}"));
    }

    fn command(&mut self, message: &Message, next_in: u64) {
        self.0.push(format!("{:?} {next_in}", message.bytes()));
    }

    fn resend(&mut self, first: u64, last: u64) {
        self.0.push(format!("{first} {last}"));
    }

    fn close(&mut self, reason: &str) {
        self.0.push(reason.into());
    }
}

fn comp_ids(sender: &[u8], target: &[u8]) -> CompIds {
    CompIds {
        version: b"FIX.4.4".as_slice().into(),
        sender: sender.into(),
        target: target.into(),
        ..CompIds::default()
    }
}

fn encode(kind: &[u8], number: u64, original_ns: Option<i64>, fields: &[(Tag, Vec<u8>)]) -> Vec<u8> {
    let mut writer = Writer::default();
    let header = Header { kind, number, sending_ns: NOW_NS, original_ns, route: &[] };
    writer.message(&comp_ids(b"CLIENT", b"VENUE"), &header, |body| {
        fields.iter().for_each(|(tag, value)| body.field(*tag, value));
    });
    writer.bytes().to_vec()
}

/// Returns the session's callbacks when a stream arrives in chunks that end at these offsets.
fn callbacks(stream: &[u8], ends: &[usize], dictionary: &Rc<Dictionary>) -> Vec<String> {
    let next = NextSeqNums { from_client: 1, from_venue: 1 };
    let mut session = Session::new(comp_ids(b"VENUE", b"CLIENT"), Rc::clone(dictionary), next, NOW_NS);
    let (mut log, mut consumed) = (CallbackLog::default(), 0);
    for end in ends.iter().copied().chain([stream.len()]) {
        loop {
            consumed += match find(&stream[consumed..end.max(consumed)]) {
                ScanResult::Message(message) => {
                    session.receive(message, NOW_NS, &mut log);
                    message.len()
                }
                ScanResult::Garbled(length) => {
                    session.garbled(&stream[consumed..][..length], NOW_NS, &mut log);
                    length
                }
                ScanResult::Incomplete => break,
            };
        }
    }
    session.tick(NOW_NS + 1_000_000_000_000, &mut log);
    log.0
}

thread_local! {
    static DICTIONARY: Rc<Dictionary> =
        Rc::new(Dictionary::read(include_str!("../dictionaries/fix44.txt")).expect("a dictionary"));
}

fn value() -> impl Strategy<Value = Vec<u8>> {
    prop_oneof![
        4 => any::<u16>().prop_map(|number| (number % 30).to_string().into_bytes()),
        1 => any::<u64>().prop_map(|number| number.to_string().into_bytes()),
        1 => Just(b"Y".to_vec()),
        1 => Just(b"99991231-23:59:59".to_vec()),
        1 => Just(write_time(NOW_NS).to_vec()),
        1 => vec(any::<u8>().prop_filter("SOH would end the field", |byte| *byte != SOH), 0..9),
    ]
}

/// Generates mostly messages of a logged-on client, with fields that the session layer reads.
fn piece() -> impl Strategy<Value = Vec<u8>> {
    let tag = prop::sample::select(vec![
        7, 11, 16, 36, 43, 45, 54, 55, 96, 95, 97, 108, 112, 122, 123, 141, 453, 448, 627, 789, 5001,
    ]);
    let kind = prop::sample::select(vec!["0", "1", "2", "3", "4", "5", "A", "D", "F", "j", "8", "?", ""]);
    let message = (kind, 0..20_u64, any::<bool>(), vec((tag, value()), 0..6));
    let message = message.prop_map(|(kind, number, is_resend, fields)| {
        encode(kind.as_bytes(), number, is_resend.then_some(NOW_NS), &fields)
    });
    let test = (2..9_u64).prop_map(|number| encode(b"1", number, None, &[(112, b"HELLO".to_vec())]));
    prop_oneof![
        6 => message,
        6 => test,
        1 => vec(any::<u8>(), 0..40),
        1 => Just(b"8=FIX.4.4\x019=30\x0135=0\x01".to_vec()),
        1 => Just(b"8=FIX.4.4\x019=99999\x0135=0\x01".to_vec()),
    ]
}

proptest! {
    #[test]
    fn a_session_handles_any_bytes_identically_however_they_are_split(
        pieces in vec(piece(), 0..12),
        ends in vec(any::<prop::sample::Index>(), 0..30),
        is_logged_on in prop::bool::weighted(0.9),
    ) {
        let dictionary = DICTIONARY.with(Rc::clone);
        let logon = encode(b"A", 1, None, &[(98, b"0".to_vec()), (108, b"30".to_vec())]);
        let stream = [if is_logged_on { logon } else { vec![] }, pieces.concat()].concat();
        let mut ends: Vec<_> = ends.iter().map(|end| end.index(stream.len() + 1)).collect();
        ends.sort_unstable();
        let whole = callbacks(&stream, &[], &dictionary);
        prop_assert!(!is_logged_on || whole.len() > 1, "the logon gets a response");
        prop_assert_eq!(&callbacks(&stream, &ends, &dictionary), &whole);
        prop_assert_eq!(&callbacks(&stream, &(0..stream.len()).collect::<Vec<_>>(), &dictionary), &whole);
    }

    #[test]
    fn messages_round_trip(
        kind in "[0-9A-Za-z]{1,2}",
        number in 0..=i64::MAX as u64,
        original_ns in prop::option::of(any::<i64>()),
        fields in vec(
            (1000..99_999_i32, vec(any::<u8>().prop_filter("SOH would end the field", |byte| *byte != SOH), 0..200)), 0..40,
        ),
        data in vec(any::<u8>(), 0..200),
    ) {
        let data_fields = [(95, data.len().to_string().into_bytes()), (96, data)];
        let fields: Vec<_> = fields.into_iter().chain(data_fields).collect();
        let bytes = encode(kind.as_bytes(), number, original_ns, &fields);
        prop_assert_eq!(find(&bytes), ScanResult::Message(&bytes));
        let mut parser = Parser::default();
        let message = parser.read(&bytes).expect("fields");
        prop_assert_eq!((message.kind(), message.number(34)), (kind.as_bytes(), Some(number)));
        prop_assert_eq!(message.get(52).and_then(read_time), Some(NOW_NS));
        prop_assert_eq!(message.get(122).is_some(), original_ns.is_some());
        let first = message.len() - 1 - fields.len();
        let read: Vec<_> =
            message.fields().skip(first).take(fields.len()).map(|(tag, value)| (tag, value.to_vec())).collect();
        prop_assert_eq!(read, fields);
    }

    #[test]
    fn timestamps_round_trip(time_ns in prop_oneof![any::<i64>(), Just(i64::MIN), Just(i64::MAX)]) {
        let text = write_time(time_ns);
        let read_ns = read_time(&text).expect("a time");
        prop_assert!(time_ns.abs_diff(read_ns) < 1_000_000);
    }
}
