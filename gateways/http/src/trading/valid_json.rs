//! JSON text that serde_json has validated once, and its parts. serde_json's own `RawValue` validates a value twice at
//! each level of nesting, which costs a quarter of the gateway's time for lists of orders.

use crate::trading::problem::Problem;
use serde_core::de::IgnoredAny;
use std::fmt::Display;
use std::iter::from_fn;

/// Returns the error for a body that is not JSON.
pub fn not_json(error: impl Display) -> Problem {
    Problem::invalid(format!("the body is not valid JSON in UTF-8: {error}"))
}

/// One valid JSON value, without surrounding whitespace.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct ValidJson<'a>(&'a str);

impl<'a> ValidJson<'a> {
    /// Validates the text.
    pub fn parse(text: &'a str) -> Result<Self, Problem> {
        let Err(error) = serde_json::from_str::<IgnoredAny>(text) else { return Ok(Self(text.trim_ascii())) };
        // The full parser has clearer messages, such as "trailing comma".
        Err(not_json(serde_json::from_str::<serde_json::Value>(text).err().unwrap_or(error)))
    }

    /// Returns the value as the client wrote it.
    pub fn text(self) -> &'a str {
        self.0
    }

    /// Returns the items, if this is an array.
    pub fn items(self) -> Option<impl Iterator<Item = Self>> {
        self.0.starts_with('[').then(|| self.parts())
    }

    /// Returns each member's name and value, if this is an object.
    pub fn members(self) -> Option<impl Iterator<Item = (Self, Self)>> {
        let mut parts = self.0.starts_with('{').then(|| self.parts())?;
        Some(from_fn(move || parts.next().zip(parts.next())))
    }

    /// Splits an array or object at its top-level commas and colons.
    fn parts(self) -> impl Iterator<Item = Self> {
        let mut rest = self.0[1..self.0.len() - 1].trim_ascii();
        from_fn(move || {
            let (part, tail) = rest.split_at(first_part_length(rest.as_bytes()));
            rest = tail.get(1..).unwrap_or_default();
            (!part.is_empty()).then(|| Self(part.trim_ascii()))
        })
    }
}

/// Returns the offset of the first top-level comma or colon, or else the length. The brackets are balanced.
fn first_part_length(text: &[u8]) -> usize {
    let (mut bytes, mut depth) = (text.iter(), 0_usize);
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => {
                while bytes.find(|byte| matches!(byte, b'"' | b'\\')) == Some(&b'\\') {
                    bytes.next(); // the escaped character
                }
            }
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth -= 1,
            b',' | b':' if depth == 0 => return text.len() - bytes.len() - 1,
            _ => {}
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::ValidJson;
    use proptest::collection::vec;
    use proptest::prelude::*;
    use serde_json::Value;

    const STRING: &str = r#"[a é\n"\\,:\[\]{}]{0,6}"#;

    fn values() -> impl Strategy<Value = Value> {
        let leaf = prop_oneof![any::<Option<i32>>().prop_map(Value::from), STRING.prop_map(Value::from)];
        leaf.prop_recursive(4, 40, 4, |inner| {
            let array = vec(inner.clone(), 0..4).prop_map(Value::from);
            prop_oneof![array, vec((STRING, inner), 0..4).prop_map(Value::from_iter)]
        })
    }

    fn rebuilt(json: ValidJson) -> Value {
        assert_eq!(json.text(), json.text().trim());
        let name = |name: ValidJson| serde_json::from_str::<String>(name.text()).expect("a string");
        match (json.items(), json.members()) {
            (Some(items), _) => items.map(rebuilt).collect(),
            (_, Some(members)) => members.map(|(key, value)| (name(key), rebuilt(value))).collect(),
            _ => serde_json::from_str(json.text()).expect("a value"),
        }
    }

    proptest! {
        #[test]
        fn splitting_agrees_with_serde_json(value in values()) {
            for text in [value.to_string(), format!("\r\n [{value:#}\t, [ ], {{ }}] ")] {
                let expected: Value = serde_json::from_str(&text).expect("JSON");
                prop_assert_eq!(ValidJson::parse(&text).ok().map(rebuilt), Some(expected));
            }
        }
    }
}
