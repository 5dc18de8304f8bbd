//! Validation of messages against a dictionary.

use crate::session::dictionary::{Block, Dictionary, FieldType, MessageDefinition};
use crate::session::reject::{Reason, Rejection};
use crate::wire::message::{Message, TagFilter, read_number};
use crate::wire::tags::{APPL_VER_ID, SESSION_KINDS, Tag};
use crate::wire::time::{read_date, read_time, read_time_of_day};

/// `ApplVerID` (1128) of FIX 5.0 SP2, the only version that the gateway supports over FIXT.
pub const FIX_50_SP2: &[u8] = b"9";

/// The result of a successful validation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Validity {
    /// Every field is valid.
    Valid,
    /// The message type is valid but unsupported; only the header was checked.
    Unsupported,
}

/// Validates messages. Reuses its buffer, so it does not allocate in steady state.
#[derive(Debug, Default)]
pub struct Validator {
    /// Tags seen so far: the message's, then those of the current entry of each open group.
    seen: Vec<Tag>,
    /// A superset of `seen`.
    tag_filter: TagFilter,
}

impl Validator {
    /// Validates a message, and returns the first error found.
    pub fn validate(&mut self, message: &Message, dictionary: &Dictionary) -> Result<Validity, Rejection> {
        check_order(message, dictionary)?;
        let has_versions = dictionary.header.member(APPL_VER_ID).is_some();
        if has_versions && message.get(APPL_VER_ID).is_some_and(|version| version != FIX_50_SP2) {
            return Err(Reason::ApplicationVersion.of(APPL_VER_ID));
        }
        let definition = dictionary.message(message.kind()).ok_or(Reason::InvalidMsgType.of_message())?;
        let empty = Block::default();
        let (body, validity) = match definition {
            MessageDefinition::Supported(block) => (block, Validity::Valid),
            MessageDefinition::Unsupported => (&empty, Validity::Unsupported),
        };
        let is_session_message = SESSION_KINDS.contains(&message.kind());
        self.seen.clear();
        self.tag_filter = TagFilter::default();
        let mut index = 0;
        while let Some((tag, value)) = message.field(index) {
            let envelope_member = [&dictionary.header, &dictionary.trailer].iter().find_map(|block| block.member(tag));
            if envelope_member.is_none() && validity == Validity::Unsupported {
                break;
            }
            // `None` if the message may not have this tag; `Some(Some(entry))` if the tag is a repeating group's count.
            let group = envelope_member.or_else(|| body.member(tag));
            // FIXT is a version of its own, and defines only the tags of session messages.
            if group.is_none() && has_versions && is_session_message && !dictionary.is_session_field(tag) {
                return Err(Reason::InvalidTag.of(tag));
            }
            check_value(dictionary, tag, value)?;
            let group = group.ok_or_else(|| Reason::TagNotDefined.of(tag))?;
            self.add_seen(0, tag)?;
            index = match group {
                Some(entry) => self.check_group(message, dictionary, index, entry)?,
                None => index + 1,
            };
        }
        self.check_required(0, &dictionary.header)?;
        self.check_required(0, body)?;
        Ok(validity)
    }

    /// Validates the repeating group whose count is at `index`, and returns the index after it.
    fn check_group(
        &mut self,
        message: &Message,
        dictionary: &Dictionary,
        index: usize,
        entry: &Block,
    ) -> Result<usize, Rejection> {
        let Some((count_tag, declared)) = message.field(index) else { return Ok(index + 1) };
        // `first` is where the current entry's tags begin in `seen`; `entry.first` is the tag that starts an entry.
        let (first, mut index, mut entries) = (self.seen.len(), index + 1, 0);
        while let Some((tag, value)) = message.field(index) {
            let Some(inner) = entry.member(tag) else { break };
            check_value(dictionary, tag, value)?;
            if tag == entry.first {
                if entries > 0 {
                    self.check_required(first, entry)?;
                }
                self.seen.truncate(first);
                entries += 1;
            } else if entries == 0 {
                return Err(Reason::IncorrectCount.of(count_tag));
            }
            self.add_seen(first, tag)?;
            index = match inner {
                Some(inner) => self.check_group(message, dictionary, index, inner)?,
                None => index + 1,
            };
        }
        if entries > 0 {
            self.check_required(first, entry)?;
        }
        self.seen.truncate(first);
        if read_number(declared) == Some(entries) { Ok(index) } else { Err(Reason::IncorrectCount.of(count_tag)) }
    }

    #[inline(always)]
    fn add_seen(&mut self, first: usize, tag: Tag) -> Result<(), Rejection> {
        if self.tag_filter.may_have(tag) && self.seen[first..].contains(&tag) {
            return Err(Reason::TagRepeated.of(tag));
        }
        self.seen.push(tag);
        self.tag_filter.add(tag);
        Ok(())
    }

    fn check_required(&self, first: usize, block: &Block) -> Result<(), Rejection> {
        let missing = block.required.iter().find(|tag| !self.seen[first..].contains(tag));
        missing.map_or(Ok(()), |tag| Err(Reason::RequiredTagMissing.of(*tag)))
    }
}

/// Checks that header, body and trailer fields come in that order.
fn check_order(message: &Message, dictionary: &Dictionary) -> Result<(), Rejection> {
    let mut section = 0;
    for (tag, _) in message.fields() {
        let section_of_tag = match tag {
            _ if dictionary.header.holds(tag) => 0,
            _ if dictionary.trailer.holds(tag) => 2,
            _ => 1,
        };
        if section_of_tag < section {
            return Err(Reason::TagOutOfOrder.of(tag));
        }
        section = section_of_tag;
    }
    Ok(())
}

#[inline(always)]
fn check_value(dictionary: &Dictionary, tag: Tag, value: &[u8]) -> Result<(), Rejection> {
    let field = dictionary.field(tag).ok_or_else(|| Reason::InvalidTag.of(tag))?;
    if value.is_empty() {
        return Err(Reason::TagWithoutValue.of(tag));
    }
    if !has_format(field.kind, value) {
        return Err(Reason::IncorrectFormat.of(tag));
    }
    let is_listed_value =
        |value: &[u8]| field.values.iter().any(|allowed| allowed.first() == value.first() && **allowed == *value);
    let is_allowed = match field.is_multi_value {
        _ if field.values.is_empty() => true,
        true => value.split(|byte| *byte == b' ').all(is_listed_value),
        false => is_listed_value(value),
    };
    if is_allowed { Ok(()) } else { Err(Reason::ValueIncorrect.of(tag)) }
}

fn has_format(kind: FieldType, value: &[u8]) -> bool {
    let unsigned = value.strip_prefix(b"-").unwrap_or(value);
    let is_number = |digits: &[u8]| !digits.is_empty() && digits.iter().all(u8::is_ascii_digit);
    match kind {
        FieldType::Text => true,
        FieldType::Char => value.len() == 1,
        FieldType::Boolean => value == b"Y" || value == b"N",
        FieldType::Int => is_number(unsigned),
        FieldType::Unsigned => is_number(value),
        FieldType::Decimal => {
            let (whole, rest) = unsigned.split_at(unsigned.iter().take_while(|byte| byte.is_ascii_digit()).count());
            match rest {
                [] | [b'.'] => !whole.is_empty(),
                [b'.', fraction @ ..] => is_number(fraction),
                _ => false,
            }
        }
        FieldType::Timestamp => read_time(value).is_some(),
        FieldType::Date => read_date(value).is_some(),
        FieldType::TimeOfDay => read_time_of_day(value).is_some(),
    }
}
