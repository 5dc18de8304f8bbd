//! The rules for API keys that every route shares.

use web::auth::{ApiKey, ApiKeys, KeyHash, RateLimits, bearer_key, message_key};
use web::request::Head;

const SECOND_NS: i64 = 1_000_000_000;

fn presented(headers: &[u8]) -> Option<KeyHash> {
    let (mut head, text) = (Head::default(), [b"GET / HTTP/1.1\r\nHost: x\r\n", headers, b"\r\n\r\n"].concat());
    head.parse(&mut &text[..]).expect("the head is valid").expect("the head is complete");
    bearer_key(&head)
}

#[test]
fn a_header_and_a_message_present_the_same_key() {
    for header in [&b"Authorization: Bearer cl\xe9"[..], b"authorization:  bEARER   cl\xe9 \t"] {
        assert_eq!(presented(header), Some(message_key("clé")));
    }
    assert_ne!(presented(b"Authorization: Bearer key\xa0"), Some(message_key("key")));
}

#[test]
fn only_a_bearer_token_in_the_first_header_is_a_key() {
    for value in ["", "key", "Bearer", "Bearer  ", "Bearerkey", "Bearer\tkey", "Basic key\r\nAuthorization: Bearer key"]
    {
        assert_eq!(presented(format!("Authorization: {value}").as_bytes()), None, "{value}");
    }
}

#[test]
fn a_request_without_a_key_never_matches_one() {
    let mut keys = ApiKeys::default();
    keys.insert(message_key(""), ApiKey { scopes: Vec::new(), limits: RateLimits::new(0, 0) });
    let mut code = |key: Option<KeyHash>| keys.authenticate(key.as_ref()).err().map(|refusal| refusal.problem.code);
    assert_eq!(code(presented(b"Authorization: Bearer ")).as_deref(), Some("no_key"));
    assert_eq!(code(presented(b"Authorization: Bearer other")).as_deref(), Some("wrong_key"));
}

#[test]
fn a_refusal_says_whether_waiting_helps() {
    let mut limits = RateLimits::new(0, 4);
    let mut take = |count| limits.take_orders(count, SECOND_NS).map_err(|it| (it.problem.status, it.retry_after_ns));
    assert_eq!([take(5), take(3), take(2), take(1)], [Err((422, 0)), Ok(()), Err((429, SECOND_NS / 4)), Ok(())]);
}
