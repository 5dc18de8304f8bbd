//! The JSON message with which a client subscribes.

use crate::limits::{DEPTH, DEPTH_MAX, PER_SECOND_MAX};
use crate::market::subscription::ConflationSettings;
use serde_json::{Map, Value};
use std::collections::BTreeMap;

const FIELDS: [&str; 5] = ["key", "subscribe", "depth", "per_second", "after"];

/// A subscription request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubscribeRequest {
    /// The API key, if the message carries one.
    pub key: Option<String>,
    /// The symbols; `None` for all instruments.
    pub subscribe: Option<Vec<String>>,
    /// Depth and update rate.
    pub settings: ConflationSettings,
    /// By symbol: the number of the last trade that the client has.
    pub after: BTreeMap<String, u64>,
}

impl SubscribeRequest {
    /// Parses a request, with `per_second` as the default rate. Returns `None` if it is invalid.
    pub fn parse(text: &str, per_second: u32) -> Option<Self> {
        let Ok(Value::Object(fields)) = serde_json::from_str::<Value>(text) else { return None };
        if fields.keys().any(|name| !FIELDS.contains(&name.as_str())) {
            return None;
        }
        let depth = number(&fields, "depth", DEPTH as u64, DEPTH_MAX as u64)? as usize;
        let per_second = number(&fields, "per_second", per_second.into(), PER_SECOND_MAX.into())? as u32;
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let key = fields.get("key").map(text);
        let symbols = |value: &Value| value.as_array()?.iter().map(text).collect::<Option<Vec<_>>>();
        let subscribe = fields.get("subscribe").filter(|value| !value.is_null()).map(symbols);
        let last_trades = |value: &Value| {
            value.as_object()?.iter().map(|(symbol, number)| Some((symbol.clone(), number.as_u64()?))).collect()
        };
        Some(Self {
            key: if let Some(key) = key { Some(key?) } else { None },
            subscribe: if let Some(symbols) = subscribe { Some(symbols?) } else { None },
            settings: ConflationSettings { depth, per_second },
            after: fields.get("after").map_or_else(|| Some(BTreeMap::new()), last_trades)?,
        })
    }
}

/// Returns an integer field in the range 1 to `max`, or `default` if it is absent.
fn number(fields: &Map<String, Value>, name: &str, default: u64, max: u64) -> Option<u64> {
    fields.get(name).map_or(Some(default), Value::as_u64).filter(|number| (1..=max).contains(number))
}

#[cfg(test)]
mod tests {
    use super::SubscribeRequest;

    #[test]
    fn omitted_fields_take_their_defaults() {
        let request = SubscribeRequest::parse("{}", 10).expect("an empty request is valid");
        assert_eq!((request.key, request.subscribe, request.settings.per_second), (None, None, 10));
        assert_eq!((request.settings.depth, request.after.len()), (20, 0));
        let request = SubscribeRequest::parse(
            r#"{"key":"k","subscribe":["OAK"],"depth":5,"per_second":50,"after":{"OAK":7}}"#,
            10,
        );
        let request = request.expect("the request is valid");
        assert_eq!((request.key.as_deref(), request.subscribe), (Some("k"), Some(vec!["OAK".to_owned()])));
        assert_eq!((request.settings.depth, request.settings.per_second, request.after["OAK"]), (5, 50, 7));
    }

    #[test]
    fn invalid_requests_are_refused() {
        for text in [
            "",
            "{",
            "[]",
            "7",
            r#"{"depth":0}"#,
            r#"{"depth":101}"#,
            r#"{"depth":"5"}"#,
            r#"{"per_second":51}"#,
            r#"{"per_second":-1}"#,
            r#"{"subscribe":"OAK"}"#,
            r#"{"subscribe":[1]}"#,
            r#"{"after":{"OAK":-1}}"#,
            r#"{"after":[]}"#,
            r#"{"key":1}"#,
            r#"{"keys":"k"}"#,
        ] {
            assert_eq!(SubscribeRequest::parse(text, 10), None, "{text}");
        }
        let deep = "[".repeat(100_000);
        assert_eq!(SubscribeRequest::parse(&deep, 10), None);
    }
}
