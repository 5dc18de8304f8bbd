//! Typed access to the fields of a JSON object in a request. Errors name the field and its expected type.

use crate::trading::amount::Amount;
use crate::trading::names::Names;
use crate::trading::problem::{Problem, excerpt};
use crate::trading::timestamp;
use crate::trading::valid_json::ValidJson;
use gateways::decimal::Size;
use std::borrow::Cow;

/// Other exchanges' names for our fields, used to suggest the right name.
const ALIASES: [(&str, &[&str]); 11] = [
    ("instrument", &["symbol", "ticker", "market", "pair", "product_id", "inst_id"]),
    ("quantity", &["qty", "order_qty", "size", "sz", "amount", "volume"]),
    ("price", &["limit_price", "px"]),
    ("stop_price", &["stop_px", "trigger_price"]),
    ("type", &["ord_type", "order_type"]),
    ("time_in_force", &["tif"]),
    ("expire_time", &["expire_at", "expiration", "good_till_date"]),
    ("display_quantity", &["display_qty", "iceberg_qty", "max_floor"]),
    ("minimum_quantity", &["min_qty"]),
    ("self_trade_prevention", &["self_trade_prevention_mode", "stp", "stp_mode"]),
    ("client_order_id", &["new_client_order_id", "cl_ord_id", "client_oid", "order_link_id"]),
];
/// Maximum number of unknown fields listed in one error.
const UNKNOWN_LISTED_MAX: usize = 5;

/// Returns the fields of a JSON object, in the order of `names`. `index` is the object's position in a
/// list. A field that is not among `names`, or that has two different values, is an error.
pub fn read<'a, const N: usize>(
    json: ValidJson<'a>,
    names: &[&'static str; N],
    index: Option<usize>,
) -> Result<[Field<'a>; N], Problem> {
    let path = || index.map_or_else(String::new, |index| format!("{index}."));
    let Some(members) = json.members() else {
        let subject = index.map_or_else(|| "the body".into(), |index| format!("{index}: an order"));
        return Err(Problem::invalid(format!("{subject} must be a JSON object")));
    };
    let mut fields = names.map(|name| Field { name, index, json: None });
    let mut errors = Vec::new();
    for (name, value) in members {
        let name = unquoted(name.text()).unwrap_or(Cow::Borrowed(name.text()));
        let matching_field = fields.iter_mut().find(|field| field.name == name);
        let is_known = matching_field.is_some();
        let is_valid =
            matching_field.is_some_and(|field| field.json.replace(value).is_none_or(|earlier| earlier == value));
        if !is_valid && errors.len() < UNKNOWN_LISTED_MAX {
            let hint = if is_known { "this field is given twice".into() } else { hint(&name, names) };
            errors.push(format!("{}{}: {hint}", path(), excerpt(&name)));
        }
    }
    if errors.is_empty() { Ok(fields) } else { Err(Problem::invalid(errors.join("; "))) }
}

/// Suggests a replacement for an unknown field. `timeInForce` and `time_in_force` count as the same name.
fn hint(unknown: &str, names: &[&str]) -> String {
    let unknown = unknown.replace('_', "").to_lowercase();
    let matches_unknown = |name: &&str| name.replace('_', "") == unknown;
    let has_alias = |name: &str| {
        ALIASES.iter().any(|(canonical, aliases)| *canonical == name && aliases.iter().any(matches_unknown))
    };
    match names.iter().find(|name| matches_unknown(name) || has_alias(name)) {
        Some(name) => format!("unknown field; use {name}"),
        None => format!("unknown field; the fields are {}", names.join(", ")),
    }
}

/// Returns the content of a JSON string, or `None` for another value or invalid Unicode.
pub fn unquoted(json: &str) -> Option<Cow<'_, str>> {
    let content = json.strip_prefix('"')?.strip_suffix('"')?;
    if content.contains('\\') {
        serde_json::from_str::<String>(json).ok().map(Cow::Owned)
    } else {
        Some(content.into())
    }
}

/// An optional field of a request. Each accessor returns `None` if the field is absent.
#[derive(Clone, Copy)]
pub struct Field<'a> {
    name: &'static str,
    index: Option<usize>,
    json: Option<ValidJson<'a>>,
}

impl<'a> Field<'a> {
    /// Returns a validation error about this field.
    pub fn invalid(&self, message: &str) -> Problem {
        let path = self.index.map_or_else(String::new, |index| format!("{index}."));
        Problem::invalid(format!("{path}{}: {message}", self.name))
    }

    /// Unwraps the value of a required field.
    pub fn required<T>(&self, value: Option<T>) -> Result<T, Problem> {
        value.ok_or_else(|| self.invalid("this field is required"))
    }

    /// Treats null as an absent field.
    pub fn nullable(self) -> Self {
        Self { json: self.json.filter(|json| json.text() != "null"), ..self }
    }

    /// Returns the value as the client wrote it.
    pub fn json(&self) -> Option<&'a str> {
        self.json.map(ValidJson::text)
    }

    /// Returns the value of a required field, to be parsed further.
    pub fn required_json(&self) -> Result<ValidJson<'a>, Problem> {
        self.required(self.json)
    }

    /// Parses an order id.
    pub fn id(&self) -> Result<Option<u64>, Problem> {
        self.value(|json| json.parse().ok(), || "the id of an order".into())
    }

    /// Parses a string.
    pub fn text(&self) -> Result<Option<Cow<'a, str>>, Problem> {
        self.value(unquoted, || "a string".into())
    }

    /// Parses a price or a quantity.
    pub fn amount(&self) -> Result<Option<Amount<'a>>, Problem> {
        self.value(amount, || r#"a decimal number, such as 100.5 or "100.50""#.into())
    }

    /// Parses an unsigned 32-bit integer.
    pub fn integer(&self) -> Result<Option<u32>, Problem> {
        let integer = |json| amount(json)?.exact_count(Size { mantissa: 1, exponent: 0 })?.try_into().ok();
        self.value(integer, || format!("a whole number from 0 to {}", u32::MAX))
    }

    /// Parses a boolean.
    pub fn boolean(&self) -> Result<Option<bool>, Problem> {
        self.value(|json| json.parse().ok(), || "true or false".into())
    }

    /// Parses a timestamp, as microseconds since 1970.
    pub fn time_us(&self) -> Result<Option<i64>, Problem> {
        let expected = || r#"a time with its offset from UTC, such as "2026-12-24T10:00:00Z""#.into();
        self.value(|json| timestamp::parse_us(&unquoted(json)?), expected)
    }

    /// Parses an enum value by name.
    pub fn choice<T: Copy>(&self, names: Names<T>) -> Result<Option<T>, Problem> {
        let choose = |json| {
            let input = unquoted(json)?;
            names.iter().find(|(name, _)| *name == input).map(|(_, value)| *value)
        };
        let expected = || {
            let mut quoted: Vec<_> = names.iter().map(|(name, _)| format!("'{name}'")).collect();
            let last = quoted.pop().unwrap_or_default();
            format!("{} or {last}", quoted.join(", "))
        };
        self.value(choose, expected)
    }

    /// Parses the value. Null is an error: an order whose price is null by mistake must not become a market order.
    fn value<T>(
        &self,
        parse: impl FnOnce(&'a str) -> Option<T>,
        expected: impl FnOnce() -> String,
    ) -> Result<Option<T>, Problem> {
        match self.json() {
            None => Ok(None),
            Some("null") => Err(self.invalid(&format!("must not be null; omit it, or send {}", expected()))),
            Some(json) => parse(json).map(Some).ok_or_else(|| self.invalid(&format!("Input should be {}", expected()))),
        }
    }
}

fn amount(json: &str) -> Option<Amount<'_>> {
    unquoted(json).map_or_else(|| Amount::parse(json.into(), true), |text| Amount::parse(text, false))
}
