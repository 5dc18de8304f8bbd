//! Framing: finds the message boundaries in a byte stream.
//!
//! A message is `8=…|9=length|35=…|…|10=checksum|`, with SOH for `|`. One with a wrong length or checksum is garbled,
//! and is treated as never received. All bytes that its length covers are dropped, so an overstated length loses the
//! next message too.

/// The field delimiter.
pub const SOH: u8 = 1;

/// Maximum `BodyLength` (9).
pub const MESSAGE_BYTES_MAX: usize = 64 * 1024;

/// `10=123|`
const TRAILER_BYTES: usize = 7;
/// Maximum length of the first two fields: `8=FIXT.1.1|9=65536|` and some leading zeros.
const HEAD_BYTES_MAX: usize = 40;

/// The content at the start of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScanResult<'a> {
    /// A message with a valid length and checksum.
    Message(&'a [u8]),
    /// This many garbled bytes.
    Garbled(usize),
    /// Part of a message, or nothing.
    Incomplete,
}

/// Returns the index of the first SOH. It tests eight bytes at a time: most values are shorter than that, so
/// `memchr` would be slower.
#[inline(always)]
pub fn find_soh(bytes: &[u8]) -> Option<usize> {
    const ONES: u64 = u64::from_le_bytes([1; 8]);
    let (words, rest) = bytes.as_chunks::<8>();
    for (index, word) in words.iter().enumerate() {
        let zero_at_soh = u64::from_le_bytes(*word) ^ u64::from_le_bytes([SOH; 8]);
        // The lowest set bit of `marks` is in the first zero byte; a borrow can only set higher bits.
        let marks = zero_at_soh.wrapping_sub(ONES) & !zero_at_soh & ONES << 7;
        if marks != 0 {
            return Some(8 * index + marks.trailing_zeros() as usize / 8);
        }
    }
    rest.iter().position(|byte| *byte == SOH).map(|index| 8 * words.len() + index)
}

/// Classifies the start of `stream`.
pub fn find(stream: &[u8]) -> ScanResult<'_> {
    let start = start_of_message(stream);
    if start > 0 {
        return ScanResult::Garbled(start);
    }
    let body = match body_of(stream) {
        Ok(Some(body)) if body.len() <= MESSAGE_BYTES_MAX => body,
        Ok(None) => return ScanResult::Incomplete,
        _ => return ScanResult::Garbled(2 + start_of_message(&stream[2..])),
    };
    let Some(trailer) = stream.get(body.end..body.end + TRAILER_BYTES) else { return ScanResult::Incomplete };
    if !trailer.starts_with(b"10=") || trailer[TRAILER_BYTES - 1] != SOH {
        return ScanResult::Garbled(body.end);
    }
    let end = body.end + TRAILER_BYTES;
    let (message, sum) = (&stream[..end], usize::from(checksum(&stream[..body.end])));
    let is_valid =
        message[body.clone()].starts_with(b"35=") && stream[body.end - 1] == SOH && number(&trailer[3..6]) == Some(sum);
    if is_valid { ScanResult::Message(message) } else { ScanResult::Garbled(end) }
}

/// Returns true if garbled bytes begin a message whose `BodyLength` (9) exceeds the maximum.
pub fn is_too_long(garbled: &[u8]) -> bool {
    garbled.starts_with(b"8=FIX") && matches!(body_of(garbled), Ok(Some(body)) if body.len() > MESSAGE_BYTES_MAX)
}

/// Returns the sum of all bytes, modulo 256.
pub fn checksum(bytes: &[u8]) -> u8 {
    bytes.iter().fold(0, |sum: u8, byte| sum.wrapping_add(*byte))
}

/// Parses an unsigned number of at most nine digits.
pub fn number(digits: &[u8]) -> Option<usize> {
    if digits.is_empty() || digits.len() > 9 {
        return None;
    }
    digits.iter().try_fold(0, |number, digit| digit.is_ascii_digit().then(|| 10 * number + usize::from(digit - b'0')))
}

/// Returns the offset of the first possible start of a message, or the stream's length if there is none.
fn start_of_message(stream: &[u8]) -> usize {
    let is_start = |index: &usize| b"8=FIX".starts_with(&stream[*index..stream.len().min(index + 5)]);
    (0..stream.len()).find(is_start).unwrap_or(stream.len())
}

/// Returns the body's range according to `BodyLength` (9): None if that field is incomplete, an error if it is invalid.
fn body_of(stream: &[u8]) -> Result<Option<std::ops::Range<usize>>, ()> {
    let head = &stream[..stream.len().min(HEAD_BYTES_MAX)];
    let field_end = |from: usize| find_soh(&head[from..]).map(|index| from + index);
    let if_truncated = || if head.len() == HEAD_BYTES_MAX { Err(()) } else { Ok(None) };
    let Some(version_end) = field_end(0) else { return if_truncated() };
    let length_start = version_end + 3;
    let is_length = b"9=".starts_with(&head[version_end + 1..head.len().min(length_start)]);
    if !is_length {
        return Err(());
    }
    let Some(length_end) = (head.len() >= length_start).then(|| field_end(length_start)).flatten() else {
        return if_truncated();
    };
    let length = number(&head[length_start..length_end]).ok_or(())?;
    Ok(Some(length_end + 1..length_end + 1 + length))
}

#[cfg(test)]
mod tests {
    use super::{MESSAGE_BYTES_MAX, ScanResult, checksum, find};

    /// Builds a valid message from a body with `|` for SOH.
    fn message(body: &str) -> Vec<u8> {
        let body = body.replace('|', "\x01");
        let mut bytes = format!("8=FIX.4.4\x019={}\x01{body}", body.len()).into_bytes();
        bytes.extend(format!("10={:03}\x01", checksum(&bytes)).into_bytes());
        bytes
    }

    #[test]
    fn a_message_is_found_as_soon_as_its_last_byte_has_arrived() {
        let first = message("35=0|34=2|");
        let stream = [first.clone(), message("35=0|34=3|")].concat();
        for length in 0..first.len() {
            assert_eq!(find(&stream[..length]), ScanResult::Incomplete, "{length}");
        }
        assert_eq!(find(&stream), ScanResult::Message(&first));
    }

    #[test]
    fn garbled_bytes_are_skipped_up_to_the_next_message() {
        let good = message("35=0|34=2|");
        let with = |junk: &[u8]| [junk, &good].concat();
        assert_eq!(find(&with(b"35=0\x01")), ScanResult::Garbled(5));
        let wrong = [&good[..good.len() - 4], b"256\x01"].concat();
        assert_eq!(find(&with(&wrong)), ScanResult::Garbled(good.len()), "wrong checksum");
        for head in ["8=FIX.4.4\x0134=2\x01", "8=FIX.4.4\x019=x\x01", "8=FIX.4.4\x019=999999\x01"] {
            assert_eq!(find(&with(head.as_bytes())), ScanResult::Garbled(head.len()), "{head:?}");
        }
        let misordered = message("34=2|35=0|");
        assert_eq!(find(&misordered), ScanResult::Garbled(misordered.len()), "MsgType must come first");
    }

    fn messages(mut stream: &[u8]) -> Vec<&[u8]> {
        let mut messages = Vec::new();
        loop {
            let length = match find(stream) {
                ScanResult::Message(message) => {
                    messages.push(message);
                    message.len()
                }
                ScanResult::Garbled(length) => length,
                ScanResult::Incomplete => return messages,
            };
            stream = &stream[length..];
        }
    }

    #[test]
    fn a_short_body_length_garbles_one_message_and_a_long_one_the_next_too() {
        let good = message("35=0|34=2|");
        let with_length = |length: &str| String::from_utf8_lossy(&good).replace("9=10", length).into_bytes();
        assert_eq!(messages(&[with_length("9=05"), good.clone()].concat()), [&good]);
        assert_eq!(messages(&[with_length("9=25"), good.clone(), good.clone()].concat()), [&good]);
    }

    #[test]
    fn body_length_has_a_maximum() {
        let text = |length: usize| "x".repeat(length - "35=0|58=|".len());
        let longest = message(&format!("35=0|58={}|", text(MESSAGE_BYTES_MAX)));
        assert_eq!(find(&longest), ScanResult::Message(&longest));
        let longer = message(&format!("35=0|58={}|", text(MESSAGE_BYTES_MAX + 1)));
        assert_eq!(find(&longer), ScanResult::Garbled(longer.len()));
    }

    proptest::proptest! {
        #[test]
        fn find_soh_agrees_with_a_bytewise_search(
            bytes in proptest::collection::vec(
                proptest::sample::select(&[0, 1, 2, 0x80, 0x81, 0xff, b'a', b'=']), 0..40,
            )
        ) {
            proptest::prop_assert_eq!(super::find_soh(&bytes), bytes.iter().position(|byte| *byte == super::SOH));
        }
    }
}
