//! Random secrets for the pure cores, which draw no randomness themselves. The secrets must be unpredictable, and never
//! affect results.

use std::hash::{BuildHasher, RandomState};

/// Returns a new secret, seeded by the operating system.
pub fn secret() -> u64 {
    RandomState::new().hash_one(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_secret_is_different() {
        let secrets: std::collections::BTreeSet<u64> = (0..100).map(|_| secret()).collect();
        assert_eq!(secrets.len(), 100);
    }
}
