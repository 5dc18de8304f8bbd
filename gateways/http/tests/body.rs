//! The parser of request bodies.

use engine::command::{Decimal, ExtendedOrder, Instrument};
use gateways::instruments::Instruments;
use proptest::prelude::*;
use web::trading::body::{Body, ChangeBody, digest};
use web::trading::problem::Problem;

/// Returns the instrument OAK, with a tick size of 0.01 and a lot size of 0.00000001.
fn oak(id: u32) -> Instrument {
    let size = |exponent| Decimal { mantissa: 1, exponent };
    Instrument { id, symbol: *b"OAK\0\0\0\0\0\0\0\0\0\0\0\0\0", tick_size: size(-2), lot_size: size(-8) }
}

fn resolve(body: &str) -> Result<ExtendedOrder, Problem> {
    let mut instruments = Instruments::default();
    [9, 7, 8].into_iter().for_each(|id| instruments.define(oak(id)));
    match Body::parse(body.as_bytes())? {
        Body::One(order) => order.resolve(&instruments),
        Body::List(orders) => orders[0].resolve(&instruments),
    }
}

/// Resolves an order with one additional field.
fn resolve_with(name: &str, json: &str) -> Result<ExtendedOrder, Problem> {
    resolve(&format!(r#"{{"instrument":"OAK","side":"buy","quantity":1,"{name}":{json}}}"#))
}

#[test]
fn a_duplicate_symbol_resolves_to_the_lowest_instrument_id() {
    assert_eq!(resolve_with("price", "1").map(|order| order.order.instrument), Ok(7));
}

#[test]
fn a_price_is_read_exactly_in_any_spelling() {
    for (json, expected) in [
        ("100.5", Ok(10_050)),
        (r#"" +100.500 ""#, Ok(10_050)),
        (r#""1.005E+2""#, Ok(10_050)),
        (r#""1_000""#, Ok(100_000)),
        (r#""\u0031""#, Ok(100)),
        ("5e-2", Ok(5)),
        ("0.10000000000000001", Ok(10)),
        ("12345678901234567.89", Ok(1_234_567_890_123_456_789)),
        ("12345678901234567.891", Err(409)),
        (r#""0.10000000000000001""#, Err(409)),
        ("0.30000000000000004", Err(409)),
        ("1e999999999999", Err(409)),
        ("-92233720368547758.08", Err(409)),
        (r#""NaN""#, Err(422)),
        (r#""1e""#, Err(422)),
        (r#""+-1""#, Err(422)),
        (r#"".""#, Err(422)),
        ("true", Err(422)),
        ("null", Err(422)),
    ] {
        let price = resolve_with("price", json).map(|order| order.order.price.expect("the order has a price"));
        assert_eq!(price.map_err(|problem| problem.status), expected, "{json}");
    }
}

#[test]
fn a_time_needs_its_offset_and_keeps_its_microseconds() {
    const NEW_YEAR_NS: i64 = 1_893_456_000_000_000_000;
    for (text, expected) in [
        ("2030-01-01T00:00:00Z", Ok(0)),
        ("2030-01-01 01:30+0130", Ok(0)),
        ("2029-12-31t23:00:00.5-01:00", Ok(500_000_000)),
        ("2030-01-01T00:00:00.1234569z", Ok(123_456_000)),
        ("1893456000.25", Ok(250_000_000)),
        ("1893456000123", Ok(123_000_000)),
        ("9999-01-01T00:00:00Z", Err(409)),
        ("2030-01-01T00:00:00", Err(422)),
        ("2030-02-29T00:00:00Z", Err(422)),
        ("2030-01-01T24:00:00Z", Err(422)),
        ("2030-01-01T00:00:00.Z", Err(422)),
        ("2030-01-01T00:00:00Z!", Err(422)),
    ] {
        let time =
            resolve_with("expire_time", &format!(r#""{text}""#)).map(|order| order.attributes.expire_time_ns.raw());
        assert_eq!(time.map(|ns| ns - NEW_YEAR_NS).map_err(|problem| problem.status), expected, "{text}");
    }
}

#[test]
fn an_error_names_the_order_and_the_field() {
    let order = r#"{"instrument":"OAK","side":"buy","quantity":1}"#;
    for (body, message) in [
        (format!(r#"[{order},{{"instrument":"OAK"}}]"#), "1.side: this field is required"),
        (format!("[{order},7]"), "1: an order must be a JSON object"),
        (order.replace('}', r#","side":"sell"}"#), "side: this field is given twice"),
        (order.replace('}', r#","account":1.5}"#), "account: Input should be a whole number from 0 to 4294967295"),
        (order.replace('}', r#","client_order_id":""}"#), "client_order_id: must have 1 to 255 characters"),
        (order.replace('1', "1e-9"), "quantity is 1e-9, which is not a multiple of 0.00000001"),
        ("[1,]".into(), "the body is not valid JSON in UTF-8: trailing comma at line 1 column 4"),
        (format!("{order} x"), "the body is not valid JSON in UTF-8: trailing characters at line 1 column 48"),
        (format!("[{}]", [order; 1_001].join(",")), "a list must have 1 to 1000 orders, not 1001"),
    ] {
        let problem = resolve(&body).expect_err("the body is invalid");
        assert!(problem.message.starts_with(message), "{}", problem.message);
    }
    assert!(ChangeBody::parse(b"{}").is_err());
}

#[test]
fn a_list_digest_depends_on_values_not_spelling() {
    let digest_of = |fields: &str| {
        let body = format!(r#"[{{"instrument":"OAK","side":"buy",{fields}}}]"#);
        let Ok(Body::List(orders)) = Body::parse(body.as_bytes()) else { panic!("{body}") };
        digest(&orders)
    };
    let plain = digest_of(r#""quantity":10"#);
    assert_eq!(digest_of(r#""time_in_force":"gtc", "quantity":"1.0e1", "type":"market""#), plain);
    let others = [
        r#""price":1"#,
        r#""stop_price":1"#,
        r#""display_quantity":1"#,
        r#""minimum_quantity":1"#,
        r#""account":1"#,
        r#""self_trade_group":1"#,
        r#""self_trade_prevention":"decrement""#,
        r#""time_in_force":"day""#,
        r#""expire_time":"1""#,
        r#""post_only":true"#,
        r#""client_order_id":"1""#,
    ];
    let mut digests: Vec<_> = others.iter().map(|field| digest_of(&format!(r#""quantity":10,{field}"#))).collect();
    digests.extend([plain, digest_of(r#""quantity":1"#)]);
    digests.sort_unstable();
    digests.dedup();
    assert_eq!(digests.len(), others.len() + 2);
}

proptest! {
    #[test]
    fn arbitrary_field_values_do_not_panic(text in "[-+0-9eE._:TZ é−]{0,45}|2030-01-01T00:00[-+0-9.:Zé−]{0,14}") {
        for name in ["price", "account", "expire_time"] {
            resolve_with(name, &format!(r#""{text}""#)).ok();
            resolve_with(name, &text).ok();
        }
    }
}
