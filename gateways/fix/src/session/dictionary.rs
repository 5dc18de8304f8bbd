//! The data dictionary: fields and messages, in a text format with one definition per line.
//!
//! ```text
//! version FIX.4.4
//! field 54 Side CHAR 1 2 3
//! fields QTY 38 53 110
//! header 8* 9* 35* 49* 56* 34* 52* 43
//! trailer 93 89 10*
//! message D NewOrderSingle 11* 55* 453{448 447 452 802{523 803}}
//! known B C E
//! ```
//!
//! A star marks a required field. Braces hold the fields of a repeating group, after its count field; each entry begins
//! with the first of them. Message types listed as `known` are valid but unsupported.

use crate::wire::tags::{SESSION_KINDS, Tag};
use std::collections::BTreeMap;

/// The highest tag that a dictionary may define.
const TAG_MAX: Tag = 99_999;

/// The data type of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldType {
    /// Any text.
    Text,
    /// A single character.
    Char,
    /// `Y` or `N`.
    Boolean,
    /// An integer, optionally negative.
    Int,
    /// An unsigned integer.
    Unsigned,
    /// A number with an optional decimal point.
    Decimal,
    /// A date and a time in UTC.
    Timestamp,
    /// A date.
    Date,
    /// A time of day.
    TimeOfDay,
}

/// A field definition.
#[derive(Clone, Debug)]
pub struct Field {
    /// The data type.
    pub kind: FieldType,
    /// The allowed values; empty if any value is allowed.
    pub values: Vec<Box<[u8]>>,
    /// True if the field holds space-separated values, as a `MultipleValueString` does.
    pub is_multi_value: bool,
}

/// A bit set of tags, because every field of every message is looked up.
#[derive(Clone, Debug, Default)]
struct TagSet(Vec<u64>);

/// The fields of a message body, a group entry, the header or the trailer.
#[derive(Clone, Debug, Default)]
pub struct Block {
    /// Required tags, in dictionary order.
    pub required: Vec<Tag>,
    members: TagSet,
    /// The members and the fields of all nested groups.
    all: TagSet,
    /// The members that are the count field of a group.
    count_tags: TagSet,
    /// The entry of each group, by count field.
    groups: BTreeMap<Tag, Block>,
    /// The first field, which delimits the entries of a group.
    pub first: Tag,
}

/// A message type in the dictionary.
#[derive(Clone, Debug)]
pub enum MessageDefinition {
    /// A supported type, with its body fields.
    Supported(Block),
    /// A valid but unsupported type, whose fields are not listed.
    Unsupported,
}

/// The fields and messages of one FIX version.
#[derive(Clone, Debug, Default)]
pub struct Dictionary {
    /// `BeginString` (8).
    pub version: String,
    /// The standard header.
    pub header: Block,
    /// The standard trailer.
    pub trailer: Block,
    fields: Vec<Field>,
    /// By tag: the index in `fields` plus 1, or 0 for an undefined tag.
    indexes: Vec<u32>,
    messages: BTreeMap<Box<[u8]>, MessageDefinition>,
}

/// An invalid line in a dictionary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseError {
    /// Line number, starting at 1.
    pub line: usize,
    /// Description of the error.
    pub reason_text: &'static str,
}

impl TagSet {
    #[inline]
    fn has(&self, tag: Tag) -> bool {
        let (word, bit) = (tag as usize / 64, tag as usize % 64); // a negative tag is out of range
        self.0.get(word).is_some_and(|word| word >> bit & 1 == 1)
    }

    fn add(&mut self, tag: Tag) {
        let (word, bit) = (tag as usize / 64, tag as usize % 64);
        self.0.resize(self.0.len().max(word + 1), 0);
        self.0[word] |= 1 << bit;
    }

    fn add_all(&mut self, others: &Self) {
        self.0.resize(self.0.len().max(others.0.len()), 0);
        self.0.iter_mut().zip(&others.0).for_each(|(word, other)| *word |= other);
    }
}

impl Block {
    /// Returns None if `tag` is not a member. For the count field of a group, the inner value is the group's entry.
    #[inline]
    pub fn member(&self, tag: Tag) -> Option<Option<&Block>> {
        self.members.has(tag).then(|| if self.count_tags.has(tag) { self.groups.get(&tag) } else { None })
    }

    /// Returns true if `tag` is a member of the block or of any nested group.
    #[inline]
    pub fn holds(&self, tag: Tag) -> bool {
        self.all.has(tag)
    }

    fn add(&mut self, tag: Tag) {
        self.members.add(tag);
        self.all.add(tag);
        self.first = if self.first == 0 { tag } else { self.first };
    }

    fn add_group(&mut self, count_tag: Tag, entry: Block) {
        self.count_tags.add(count_tag);
        self.all.add_all(&entry.all);
        self.groups.insert(count_tag, entry);
    }
}

impl Dictionary {
    /// Parses a dictionary.
    pub fn read(text: &str) -> Result<Self, ParseError> {
        let mut dictionary = Self::default();
        let lines = || text.lines().zip(1..).filter(|(line, _)| !line.starts_with('#'));
        for (line, number) in lines() {
            let mut tokens = line.split_whitespace();
            let Some(first) = tokens.next() else { continue };
            dictionary.parse_line(first, tokens).map_err(|reason_text| ParseError { line: number, reason_text })?;
        }
        let uses_unknown = |line: &str| dictionary.uses_unknown_field(line);
        match lines().find(|(line, _)| uses_unknown(line)) {
            Some((_, line)) => {
                Err(ParseError { line, reason_text: "a tag is not defined by any field or fields line" })
            }
            None => Ok(dictionary),
        }
    }

    /// Returns true if a line uses an undefined tag. This is a second pass, because a field may be defined after the
    /// messages that use it.
    fn uses_unknown_field(&self, line: &str) -> bool {
        let mut tokens = line.split_whitespace();
        let skipped = match tokens.next() {
            Some("header" | "trailer") => 0,
            Some("message") => 2,
            _ => return false,
        };
        let tags = split_braces(tokens.skip(skipped))
            .into_iter()
            .filter_map(|piece| read_tag(piece.trim_end_matches('*')).ok());
        tags.into_iter().any(|tag| self.field(tag).is_none())
    }

    /// Returns the definition of a field.
    #[inline]
    pub fn field(&self, tag: Tag) -> Option<&Field> {
        let index = self.indexes.get(usize::try_from(tag).ok()?)?.checked_sub(1)?;
        self.fields.get(index as usize)
    }

    fn define(&mut self, tag: Tag, field: Field) {
        self.indexes.resize(self.indexes.len().max(tag as usize + 1), 0);
        self.fields.push(field);
        self.indexes[tag as usize] = self.fields.len() as u32;
    }

    /// Returns the definition of a message type.
    pub fn message(&self, kind: &[u8]) -> Option<&MessageDefinition> {
        self.messages.get(kind)
    }

    /// Returns true if any session message has this field.
    pub fn is_session_field(&self, tag: Tag) -> bool {
        let has_tag = |def: &MessageDefinition| matches!(def, MessageDefinition::Supported(block) if block.holds(tag));
        SESSION_KINDS.iter().filter_map(|kind| self.message(kind)).any(has_tag)
    }

    fn parse_line<'a>(&mut self, first: &str, mut tokens: impl Iterator<Item = &'a str>) -> Result<(), &'static str> {
        match first {
            "version" => self.version = tokens.next().ok_or("a version line needs a name")?.to_owned(),
            "field" => {
                let tag = read_tag(tokens.next().unwrap_or_default())?;
                let (_name, kind) =
                    (tokens.next(), tokens.next().ok_or("a field line needs a tag, a name and a type")?);
                let values = tokens.map(|value| value.as_bytes().into()).collect();
                let field = Field { kind: read_field_type(kind), values, is_multi_value: kind.starts_with("MULTIPLE") };
                self.define(tag, field);
            }
            "fields" => {
                let kind = tokens.next().ok_or("a fields line needs a type")?;
                for token in tokens {
                    let field = Field { kind: read_field_type(kind), values: Vec::new(), is_multi_value: false };
                    self.define(read_tag(token)?, field);
                }
            }
            "header" => self.header = read_block(&mut split_braces(tokens).into_iter(), false)?,
            "trailer" => self.trailer = read_block(&mut split_braces(tokens).into_iter(), false)?,
            "message" => {
                let kind = tokens.next().ok_or("a message line needs a type and a name")?;
                tokens.next().ok_or("a message line needs a type and a name")?;
                let block = read_block(&mut split_braces(tokens).into_iter(), false)?;
                self.messages.insert(kind.as_bytes().into(), MessageDefinition::Supported(block));
            }
            "known" => tokens.for_each(|kind| {
                self.messages.entry(kind.as_bytes().into()).or_insert(MessageDefinition::Unsupported);
            }),
            _ => return Err("a line must begin with version, field, fields, header, trailer, message or known"),
        }
        Ok(())
    }
}

/// Splits tokens so that each brace is a token of its own.
fn split_braces<'a>(tokens: impl Iterator<Item = &'a str>) -> Vec<String> {
    let spaced = |token: &str| token.replace('{', " { ").replace('}', " } ");
    tokens.flat_map(|token| spaced(token).split_whitespace().map(str::to_owned).collect::<Vec<_>>()).collect()
}

fn read_block(tokens: &mut std::vec::IntoIter<String>, is_group: bool) -> Result<Block, &'static str> {
    let (mut block, mut last) = (Block::default(), 0);
    loop {
        match (tokens.next().as_deref(), is_group) {
            (None, false) | (Some("}"), true) => return Ok(block),
            (None, true) => return Err("a brace is not closed"),
            (Some("}"), false) => return Err("a brace was not opened"),
            (Some("{"), _) if last != 0 => {
                block.add_group(last, read_block(tokens, true)?);
            }
            (Some("{"), _) => return Err("a group must follow its count field"),
            (Some(token), _) => {
                let required = token.strip_suffix('*');
                last = read_tag(required.unwrap_or(token))?;
                block.required.extend(required.map(|_| last));
                block.add(last);
            }
        }
    }
}

fn read_tag(token: &str) -> Result<Tag, &'static str> {
    token.parse().ok().filter(|tag| (1..=TAG_MAX).contains(tag)).ok_or("a tag must be a number from 1 to 99999")
}

/// Maps a FIX type name to a [`FieldType`]. Unknown types are text.
fn read_field_type(name: &str) -> FieldType {
    match name {
        "CHAR" => FieldType::Char,
        "BOOLEAN" => FieldType::Boolean,
        "INT" | "DAYOFMONTH" => FieldType::Int,
        "LENGTH" | "SEQNUM" | "NUMINGROUP" | "TAGNUM" => FieldType::Unsigned,
        "QTY" | "PRICE" | "PRICEOFFSET" | "AMT" | "FLOAT" | "PERCENTAGE" => FieldType::Decimal,
        "UTCTIMESTAMP" | "TIME" => FieldType::Timestamp,
        "UTCDATEONLY" | "UTCDATE" | "LOCALMKTDATE" | "DATE" => FieldType::Date,
        "UTCTIMEONLY" => FieldType::TimeOfDay,
        _ => FieldType::Text,
    }
}

#[cfg(test)]
mod tests {
    use super::Dictionary;

    #[test]
    fn the_built_in_dictionaries_are_valid() {
        for (text, version) in [
            (include_str!("../../dictionaries/fix42.txt"), "FIX.4.2"),
            (include_str!("../../dictionaries/fix44.txt"), "FIX.4.4"),
            (include_str!("../../dictionaries/fix50sp2.txt"), "FIXT.1.1"),
        ] {
            assert_eq!(Dictionary::read(text).map(|dictionary| dictionary.version), Ok(version.into()));
        }
    }

    #[test]
    fn an_error_names_the_invalid_line() {
        for (line, text) in [
            (2, "version FIX.4.4\nfeld 54 Side CHAR"),
            (1, "field Side 54 CHAR"),
            (3, "# groups\n\nmessage D Order 453{448"),
            (1, "message D Order 453}"),
            (1, "message D Order {453}"),
            (1, "message D"),
            (1, "fields STRING 100000"),
            (2, "fields STRING 11\nmessage D Order 11* 453{448}\nfields STRING 453"),
        ] {
            assert_eq!(Dictionary::read(text).err().map(|error| error.line), Some(line), "{text}");
        }
    }
}
