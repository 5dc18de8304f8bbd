//! API keys: how a client presents one, and what it may do. These rules decide for every route, whether the dispatcher
//! or the application serves it. The market data port reads and hashes keys with them.

use crate::request::Head;
use crate::throttle::Throttle;
use crate::trading::problem::Problem;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

/// The scope that orders, changes and cancels need.
const TRADE: &str = "trade";

/// The SHA-256 hash of an API key.
pub type KeyHash = [u8; 32];

/// Returns the hash of the key in the first `Authorization` header, unless that is not a bearer token (RFC 6750, 2.1).
pub fn bearer_key(head: &Head) -> Option<KeyHash> {
    let (scheme, rest) = head.values("authorization").next()?.split_at_checked("bearer ".len())?;
    let secret = rest.trim_ascii();
    (scheme.eq_ignore_ascii_case(b"bearer ") && !secret.is_empty()).then(|| Sha256::digest(secret).into())
}

/// Returns the hash of a key in a WebSocket message. The key is encoded in Latin-1, as in a header and by the commands
/// that store its hash.
pub fn message_key(secret: &str) -> KeyHash {
    Sha256::digest(Vec::from_iter(secret.chars().map(|character| u8::try_from(character).unwrap_or(b'?')))).into()
}

/// The reason why a key or its request is refused.
#[derive(Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The response.
    pub problem: Problem,
    /// The time until a retry can succeed; 0 if waiting does not help.
    pub retry_after_ns: i64,
}

fn refusal(status: u16, code: &str, message: impl Into<String>, retry_after_ns: i64) -> Refusal {
    Refusal { problem: Problem { status, code: code.into(), message: message.into() }, retry_after_ns }
}

/// A key's rate limits. Cancels are exempt from both.
#[derive(Clone, Copy)]
pub struct RateLimits {
    requests: Throttle,
    orders: Throttle,
    orders_per_second: u32,
}

impl RateLimits {
    /// Creates limits of which nothing is used. A rate of 0 means no limit.
    pub fn new(requests_per_second: u32, orders_per_second: u32) -> Self {
        let (requests, orders) = (Throttle::new(requests_per_second), Throttle::new(orders_per_second));
        Self { requests, orders, orders_per_second }
    }

    /// Counts a request, unless it exceeds the limit.
    pub fn take_request(&mut self, now_ns: i64) -> Result<(), Refusal> {
        match self.requests.take(1, now_ns) {
            0 => Ok(()),
            wait_ns => Err(refusal(429, "too_many_requests", "this key has exceeded its request rate", wait_ns)),
        }
    }

    /// Counts new or changed orders. If they exceed the limit, it counts none.
    pub fn take_orders(&mut self, count: u32, now_ns: i64) -> Result<(), Refusal> {
        let limit = self.orders_per_second;
        let message = |advice| format!("this key may send {limit} orders a second{advice}");
        if (1..count).contains(&limit) {
            return Err(refusal(422, "too_many_orders", message("; send shorter lists"), 0));
        }
        match self.orders.take(count, now_ns) {
            0 => Ok(()),
            wait_ns => Err(refusal(429, "too_many_orders", message(""), wait_ns)),
        }
    }

    /// Counts a request and its orders, or returns false and counts nothing. One that only cancels is not counted.
    pub fn take_both(&mut self, order_count: u32, now_ns: i64) -> bool {
        if order_count == 0 {
            return true;
        }
        let mut after = *self;
        let is_admitted = after.take_request(now_ns).is_ok() && after.take_orders(order_count, now_ns).is_ok();
        if is_admitted {
            *self = after;
        }
        is_admitted
    }
}

/// The permissions of a valid key.
pub struct ApiKey {
    /// Its scopes, including the implied ones.
    pub scopes: Vec<String>,
    /// Its rate limits.
    pub limits: RateLimits,
}

impl ApiKey {
    /// Refuses a request that needs a scope which the key lacks.
    pub fn check_scope(&self, scope: &str) -> Result<(), Refusal> {
        if self.scopes.iter().any(|own| own == scope) {
            return Ok(());
        }
        Err(refusal(403, "not_allowed", format!("this key lacks the scope '{scope}'"), 0))
    }
}

/// The keys that the main port accepts.
#[derive(Default)]
pub struct ApiKeys(BTreeMap<KeyHash, ApiKey>);

impl ApiKeys {
    /// Accepts a key from now on, or replaces its permissions.
    pub fn insert(&mut self, hash: KeyHash, key: ApiKey) {
        self.0.insert(hash, key);
    }

    /// Revokes a key.
    pub fn remove(&mut self, hash: &KeyHash) {
        self.0.remove(hash);
    }

    /// Returns the permissions of the key that a client has presented.
    pub fn authenticate(&mut self, presented: Option<&KeyHash>) -> Result<&mut ApiKey, Refusal> {
        const NO_KEY: &str = "no API key; send one as `Authorization: Bearer KEY`";
        const WRONG_KEY: &str = "unknown or revoked API key; ask the venue's operator for one";
        let hash = presented.ok_or_else(|| refusal(401, "no_key", NO_KEY, 0))?;
        self.0.get_mut(hash).ok_or_else(|| refusal(401, "wrong_key", WRONG_KEY, 0))
    }

    /// Returns true if a key is valid, and may send orders.
    pub fn may_trade(&self, hash: &KeyHash) -> bool {
        self.0.get(hash).is_some_and(|key| key.check_scope(TRADE).is_ok())
    }
}
