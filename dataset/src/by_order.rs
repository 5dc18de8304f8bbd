//! A map by order id.

use std::collections::HashMap;
use std::hash::{BuildHasherDefault, Hasher};

/// A map by order id. Nothing iterates over it, so iteration order cannot affect results.
pub type ByOrder<T> = HashMap<u64, T, BuildHasherDefault<OrderIdHasher>>;

/// Fibonacci hashing. The engine assigns order ids, so the hash needs no secret.
#[derive(Default)]
pub struct OrderIdHasher(u64);

impl Hasher for OrderIdHasher {
    #[inline]
    fn finish(&self) -> u64 {
        self.0 ^ self.0 >> 32
    }

    #[inline]
    fn write_u64(&mut self, order_id: u64) {
        self.0 = order_id.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    }

    fn write(&mut self, _: &[u8]) {
        unreachable!("the keys are order ids");
    }
}
