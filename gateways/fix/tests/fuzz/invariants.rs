//! Invariants that hold for any client input.

use crate::conversation::{Conversation, ResponseTiming, Transcript, logon, message, profile_of};
use crate::market_data;
use crate::memory::peak_bytes;
use crate::mutation::Random;
use fix::client::Profile;
use fix::session::validate::Validator;
use fix::trading::order_tags::*;
use fix::wire::frames::{MESSAGE_BYTES_MAX, SOH, ScanResult, checksum, find, is_too_long};
use fix::wire::message::Parser;
use fix::wire::tags::*;
use std::collections::BTreeMap;

const NO_ALLOCS: Tag = 78;
const ALLOC_ACCOUNT: Tag = 79;
const NO_PARTY_IDS: Tag = 453;
const PARTY_ID: Tag = 448;

const SESSION_KINDS: [&[u8]; 6] = [HEARTBEAT, TEST_REQUEST, RESEND_REQUEST, SEQUENCE_RESET, LOGOUT, LOGON];
/// Memory limit: more than the node and the gateway need for any stream of a few kilobytes.
const MEMORY_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Maximum length of `BeginString` and `BodyLength` that [`find`] accepts.
const HEAD_BYTES_MAX: usize = 40;
/// `10=123|`
const TRAILER_BYTES: usize = 7;
/// Stands for any message above the size limit: the only garbled one that a logged-on session may act on.
const TOO_LONG: &[u8] = b"8=FIX.4.4\x019=99999\x01";

/// Sends a stream over a logged-on connection and over a new one, and returns both transcripts.
pub fn check(stream: &[u8]) -> [Transcript; 2] {
    let (transcript, peak) = peak_bytes(|| {
        let valid_stream = check_frames(stream);
        let profile = profile_of(stream);
        check_fields(&valid_stream, &profile);
        let logon = logon(&profile, 1);
        let logged_on_stream = [&logon, stream].concat();
        let transcript = check_splits(&logged_on_stream, &profile);
        assert_eq!(exchange(&[logon, valid_stream].concat(), &[], &profile), transcript, "garbled bytes are ignored");
        check_resends(&logged_on_stream, &profile);
        check_market_data(&logged_on_stream, &profile);
        check_market_data(stream, &profile);
        [transcript, check_splits(stream, &profile)]
    });
    assert!(peak <= MEMORY_BYTES_MAX, "{peak} bytes of memory");
    transcript
}

fn exchange(stream: &[u8], ends: &[usize], profile: &Profile) -> Transcript {
    let mut conversation = Conversation::new(profile.clone());
    conversation.send_stream(stream, ends, ResponseTiming::Late);
    conversation.wait_past_timeouts();
    conversation.transcript
}

/// Returns offsets at which to split a stream, derived from its bytes.
fn split_points(stream: &[u8]) -> Vec<usize> {
    let sum = stream.iter().fold(stream.len() as u64, |sum, byte| sum.wrapping_mul(31).wrapping_add((*byte).into()));
    let mut random = Random::new(sum);
    let mut ends: Vec<_> = (0..1 + random.below(20)).map(|_| random.below(stream.len() + 1)).collect();
    ends.sort_unstable();
    ends
}

/// However the stream is split, the node gets the same commands and the client the same messages.
fn check_splits(stream: &[u8], profile: &Profile) -> Transcript {
    let whole = exchange(stream, &[], profile);
    check_sent(&whole.sent, profile);
    assert_eq!(exchange(stream, &split_points(stream), profile), whole, "the same stream, split");
    whole
}

/// However the stream is split, a market data client gets the same messages while the books change.
fn check_market_data(stream: &[u8], profile: &Profile) {
    let whole = market_data::exchange(stream, &[], profile);
    check_sent(&whole, profile);
    market_data::check_updates(&whole);
    assert_eq!(market_data::exchange(stream, &split_points(stream), profile), whole, "the same stream, split");
}

/// All output is well framed and valid according to the dictionary.
fn check_sent(mut sent: &[u8], profile: &Profile) {
    let (mut parser, mut validator) = (Parser::default(), Validator::default());
    while !sent.is_empty() {
        let ScanResult::Message(bytes) = find(sent) else { panic!("the client cannot read {:?}", sent.escape_ascii()) };
        let message = parser.read(bytes).expect("fields");
        let valid = validator.validate(&message, &profile.dictionary);
        assert!(valid.is_ok(), "{valid:?}: {}", bytes.escape_ascii());
        sent = &sent[bytes.len()..];
    }
}

/// Maps each sequence number to its message's fields, without those that differ in a resend.
pub type Messages = BTreeMap<u64, Vec<(Tag, Vec<u8>)>>;

/// Returns the original messages or the resent ones, without those that a resend gap-fills.
pub fn messages(mut sent: &[u8], is_resend: bool) -> Messages {
    let (mut parser, mut messages) = (Parser::default(), Messages::new());
    while let ScanResult::Message(bytes) = find(sent) {
        sent = &sent[bytes.len()..];
        let message = parser.read(bytes).expect("fields");
        let number = message.number(MSG_SEQ_NUM).expect("a number");
        if number == 1 && !message.is_set(POSS_DUP) {
            messages.clear();
        }
        if message.is_set(POSS_DUP) != is_resend || SESSION_KINDS.contains(&message.kind()) {
            continue;
        }
        let time_tag = if is_resend { ORIG_SENDING_TIME } else { SENDING_TIME };
        let is_stable = |tag| ![BODY_LENGTH, CHECK_SUM, POSS_DUP, SENDING_TIME, ORIG_SENDING_TIME].contains(&tag);
        let compared = message.fields().filter(|(tag, _)| *tag == time_tag || is_stable(*tag));
        let compared = compared.map(|(tag, value)| (if tag == time_tag { SENDING_TIME } else { tag }, value.to_vec()));
        messages.insert(number, compared.collect());
    }
    messages.values_mut().for_each(|fields| fields.sort());
    messages
}

/// A resend after a reconnect equals the originals, both from a restarted gateway and from the same one.
fn check_resends(stream: &[u8], profile: &Profile) {
    let mut conversation = Conversation::new(profile.clone());
    conversation.send_stream(stream, &split_points(stream), ResponseTiming::Immediate);
    conversation.node.check_checkpoint(conversation.node.last_event() / 2, profile.version);
    let originals = messages(&conversation.transcript.sent, false);
    for is_same_gateway in [false, true] {
        let number = conversation.next_in();
        if i64::try_from(number + 1).is_err() {
            return; // the sequence numbers are exhausted
        }
        conversation = conversation.reconnect(is_same_gateway);
        conversation.send_stream(&logon(profile, number), &[], ResponseTiming::Late);
        conversation.send_stream(&message(profile, b"2", number + 1, b"7=1\x0116=0\x01"), &[], ResponseTiming::Late);
        assert_eq!(messages(&conversation.transcript.sent, true), originals, "the resent messages");
    }
}

/// Checks each result of [`find`] on a stream, and returns the valid messages and [`TOO_LONG`] ones.
fn check_frames(stream: &[u8]) -> Vec<u8> {
    let (mut valid_stream, mut rest) = (Vec::new(), stream);
    loop {
        rest = match find(rest) {
            ScanResult::Message(message) => {
                assert_eq!(valid_length_at(rest), Some(message.len()), "{}", message.escape_ascii());
                valid_stream.extend(message);
                &rest[message.len()..]
            }
            ScanResult::Garbled(length) => {
                // Only a wrong BodyLength may swallow a valid message.
                let covered = if head(rest).is_some() { 1 } else { length };
                let lost = (0..covered).find(|index| valid_length_at(&rest[*index..]).is_some());
                assert_eq!(lost, None, "a message is lost: {}", rest.escape_ascii());
                if is_too_long(&rest[..length]) {
                    assert_eq!(head(rest), None, "{}", rest.escape_ascii());
                    valid_stream.extend(TOO_LONG);
                }
                &rest[length..]
            }
            ScanResult::Incomplete => break,
        };
    }
    assert_eq!(valid_length_at(rest), None, "{}", rest.escape_ascii());
    check_recovery(rest);
    valid_stream
}

/// A valid order has its required fields, no field twice, and correct group counts.
fn check_fields(mut valid_stream: &[u8], profile: &Profile) {
    let (mut parser, mut validator) = (Parser::default(), Validator::default());
    loop {
        while let Some(rest) = valid_stream.strip_prefix(TOO_LONG) {
            valid_stream = rest;
        }
        let ScanResult::Message(bytes) = find(valid_stream) else { break };
        valid_stream = &valid_stream[bytes.len()..];
        let Some(message) = parser.read(bytes).filter(|message| message.kind() == NEW_ORDER) else { continue };
        if validator.validate(&message, &profile.dictionary).is_err() {
            continue;
        }
        let count = |wanted: Tag| message.fields().filter(|(tag, _)| *tag == wanted).count() as u64;
        let escaped = bytes.escape_ascii();
        for tag in [MSG_SEQ_NUM, SENDING_TIME, SENDER_COMP_ID, TARGET_COMP_ID, CL_ORD_ID, SIDE, ORD_TYPE, TRANSACT_TIME]
        {
            assert_eq!(count(tag), 1, "field {tag} of {escaped}");
        }
        for tag in [ORDER_QTY, PRICE, STOP_PX, TIME_IN_FORCE, SYMBOL, POSS_DUP] {
            assert!(count(tag) <= 1, "field {tag} of {escaped}");
        }
        for (count_tag, first) in [(NO_ALLOCS, ALLOC_ACCOUNT), (NO_PARTY_IDS, PARTY_ID)] {
            assert_eq!(message.number(count_tag).unwrap_or_default(), count(first), "group {count_tag} of {escaped}");
        }
    }
}

/// After any incomplete message, framing recovers once the declared number of bytes has arrived.
fn check_recovery(partial: &[u8]) {
    let message = b"8=FIX.4.4\x019=5\x0135=0\x0110=163\x01";
    let announced = head(partial).map_or(HEAD_BYTES_MAX, |(start, length)| start + length + TRAILER_BYTES);
    let stream = [partial, &vec![b'x'; announced], message].concat();
    let mut rest = &stream[..];
    while let ScanResult::Garbled(length) = find(rest) {
        rest = &rest[length..];
    }
    assert_eq!(rest, message, "after {}", partial.escape_ascii());
}

/// Returns the body's offset and declared length, if the first two fields are valid.
fn head(stream: &[u8]) -> Option<(usize, usize)> {
    let mut ends = stream.iter().take(HEAD_BYTES_MAX).enumerate().filter(|(_, byte)| **byte == SOH);
    let (version_end, length_end) = (ends.next()?.0, ends.next()?.0);
    let digits = stream[version_end + 1..length_end].strip_prefix(b"9=")?;
    let digits =
        std::str::from_utf8(digits).ok().filter(|digits| digits.bytes().all(|digit| digit.is_ascii_digit()))?;
    let length = digits.parse().ok().filter(|length| *length <= MESSAGE_BYTES_MAX && digits.len() <= 9)?;
    stream.starts_with(b"8=FIX").then_some((length_end + 1, length))
}

/// An independent framing oracle: the length of the message at the start of `stream`, if its length and checksum are
/// valid.
fn valid_length_at(stream: &[u8]) -> Option<usize> {
    let (start, length) = head(stream)?;
    let end = start + length;
    let (body, trailer) = (stream.get(start..end)?, stream.get(end..end + TRAILER_BYTES)?);
    let is_valid = body.starts_with(b"35=") && body.ends_with(&[SOH]);
    let expected = format!("10={:03}\x01", checksum(&stream[..end]));
    (is_valid && trailer == expected.as_bytes()).then_some(end + TRAILER_BYTES)
}
