//! Parsing of a message into fields, in wire order.

use crate::wire::frames::{SOH, find_soh};
use crate::wire::tags::{self, Tag};

/// A tag of this many digits always fits in a [`Tag`].
const TAG_DIGITS_MAX: usize = 9;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct FieldSpan {
    tag: Tag,
    start: u32,
    end: u32,
}

/// Parses messages. A reused parser does not allocate in steady state.
#[derive(Clone, Debug, Default)]
pub struct Parser {
    spans: Vec<FieldSpan>,
    tags: TagFilter,
}

/// A 64-bit Bloom filter of tags. Most tags that the gateway looks up are absent, and the filter avoids searching for
/// them.
#[derive(Clone, Copy, Debug, Default)]
pub struct TagFilter(u64);

impl TagFilter {
    /// Adds a tag.
    pub fn add(&mut self, tag: Tag) {
        self.0 |= 1 << (tag & 63);
    }

    /// Returns false if the tag was certainly not added.
    pub fn may_have(self, tag: Tag) -> bool {
        self.0 >> (tag & 63) & 1 == 1
    }
}

/// A parsed message.
#[derive(Clone, Copy, Debug)]
pub struct Message<'a> {
    bytes: &'a [u8],
    spans: &'a [FieldSpan],
    tags: TagFilter,
}

impl Parser {
    /// Parses a complete message. Returns None if it is garbled: part of it is not a valid field.
    pub fn read<'a>(&'a mut self, bytes: &'a [u8]) -> Option<Message<'a>> {
        self.spans.clear();
        self.tags = TagFilter::default();
        let mut start = 0;
        let mut data_length = None;
        while start < bytes.len() {
            let (tag, value_start) = read_tag(bytes, start)?;
            let end = match data_length.take() {
                Some((data_tag, length)) if data_tag == tag && bytes.get(value_start + length) == Some(&SOH) => {
                    value_start + length
                }
                _ => value_start + find_soh(&bytes[value_start..])?,
            };
            let length = || crate::wire::frames::number(&bytes[value_start..end]);
            data_length = tags::data_tag_for(tag).and_then(|data_tag| Some((data_tag, length()?)));
            self.tags.add(tag);
            self.spans.push(FieldSpan { tag, start: value_start as u32, end: end as u32 });
            start = end + 1;
        }
        Some(Message { bytes, spans: &self.spans, tags: self.tags })
    }
}

impl<'a> Message<'a> {
    /// Returns the raw message.
    pub fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// Returns the number of fields.
    pub fn len(&self) -> usize {
        self.spans.len()
    }

    /// Returns true if there are no fields.
    pub fn is_empty(&self) -> bool {
        self.spans.is_empty()
    }

    /// Returns the field at `index`.
    pub fn field(&self, index: usize) -> Option<(Tag, &'a [u8])> {
        self.spans.get(index).map(|span| (span.tag, &self.bytes[span.start as usize..span.end as usize]))
    }

    /// Returns all fields.
    pub fn fields(&self) -> impl Iterator<Item = (Tag, &'a [u8])> + use<'a> {
        let bytes = self.bytes;
        self.spans.iter().map(move |span| (span.tag, &bytes[span.start as usize..span.end as usize]))
    }

    /// Returns the fields after the one at `index`, which starts an entry of a repeating group, up to the next entry or
    /// the end of the message.
    pub fn entry(&self, index: usize) -> impl Iterator<Item = (Tag, &'a [u8])> + use<'a> {
        let first = self.spans[index].tag;
        Self { spans: &self.spans[index + 1..], ..*self }.fields().take_while(move |(tag, _)| *tag != first)
    }

    /// Returns the value of the first field with this tag.
    pub fn get(&self, tag: Tag) -> Option<&'a [u8]> {
        if !self.tags.may_have(tag) {
            return None;
        }
        let span = self.spans.iter().find(|span| span.tag == tag)?;
        Some(&self.bytes[span.start as usize..span.end as usize])
    }

    /// Returns a field's value as an unsigned number.
    pub fn number(&self, tag: Tag) -> Option<u64> {
        self.get(tag).and_then(read_number)
    }

    /// Returns true if a Boolean field is `Y`.
    pub fn is_set(&self, tag: Tag) -> bool {
        self.get(tag) == Some(b"Y")
    }

    /// Returns `MsgType` (35).
    pub fn kind(&self) -> &'a [u8] {
        self.get(tags::MSG_TYPE).unwrap_or_default()
    }
}

/// Returns the tag at `start`, and the offset of its value.
fn read_tag(bytes: &[u8], start: usize) -> Option<(Tag, usize)> {
    let is_negative = bytes[start] == b'-';
    let first = start + usize::from(is_negative);
    let (mut tag, mut index) = (0, first);
    while bytes.get(index).is_some_and(u8::is_ascii_digit) && index - first < TAG_DIGITS_MAX {
        tag = 10 * tag + Tag::from(bytes[index] - b'0');
        index += 1;
    }
    let is_tag = index > first && bytes.get(index) == Some(&b'=');
    is_tag.then_some((if is_negative { -tag } else { tag }, index + 1))
}

/// Parses an unsigned number. It must fit in an `i64`, so that incrementing it cannot overflow.
pub fn read_number(digits: &[u8]) -> Option<u64> {
    let add = |number: u64, digit: &u8| {
        let digit = digit.is_ascii_digit().then(|| u64::from(digit - b'0'))?;
        number.checked_mul(10)?.checked_add(digit)
    };
    let number = digits.iter().try_fold(0, add).filter(|number| i64::try_from(*number).is_ok());
    number.filter(|_| !digits.is_empty())
}

#[cfg(test)]
mod tests {
    use super::Parser;

    #[test]
    fn fields_are_parsed_and_data_fields_may_contain_soh() {
        let mut parser = Parser::default();
        let message = parser.read(b"8=FIX.4.4\x0195=5\x0196=a\x01=\x01b\x01-1=x\x0134=12\x01").expect("fields");
        assert_eq!(message.get(96), Some(&b"a\x01=\x01b"[..]));
        assert_eq!(
            (message.get(-1), message.number(34), message.number(8), message.len()),
            (Some(&b"x"[..]), Some(12), None, 5)
        );
    }

    #[test]
    fn every_data_field_of_a_request_may_contain_soh() {
        use crate::trading::field_rules::FIELDS;
        for length in FIELDS.iter().filter(|field| field.name.ends_with("Len")) {
            let bytes = format!("{}=3\x01{}=a\x01b\x01", length.tag, length.tag + 1);
            let mut parser = Parser::default();
            let message = parser.read(bytes.as_bytes()).expect(length.name);
            assert_eq!(message.get(length.tag + 1), Some(&b"a\x01b"[..]));
        }
    }

    #[test]
    fn an_invalid_field_garbles_the_message() {
        let mut parser = Parser::default();
        for bytes in [&b"8=FIX.4.4\x01x=1\x01"[..], b"8=FIX.4.4\x0149", b"8=FIX.4.4\x01=1\x01", b"4garbled9=TW\x01"] {
            assert!(parser.read(bytes).is_none());
        }
        assert!(
            parser.read(b"95=900\x0196=ab\x01").is_some_and(|message| message.get(96) == Some(b"ab")),
            "a wrong data length is ignored"
        );
    }
}
