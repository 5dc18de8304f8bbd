//! An idempotency key as the log stores it. Keys outlive an upgrade, so their hashes must never change.

use crate::trading::client_order_id::CL_ORD_ID_RANGE;
use crate::trading::commands::keyed_id;
use engine::limits::COMMAND_BODY_BYTES_MAX;
use sha2::{Digest, Sha256};
use std::fmt::{Display, Write};

/// The hash of a key, and its lifetime.
#[derive(Clone, Copy)]
pub struct CommandKey {
    hash: [u8; 16],
    /// 0 for the venue's default.
    life_ns: i64,
}

/// Hashes text as UTF-8.
struct TextHash(Sha256);

impl Write for TextHash {
    fn write_str(&mut self, text: &str) -> std::fmt::Result {
        self.0.update(text);
        Ok(())
    }
}

impl CommandKey {
    /// Hashes a client's key.
    pub fn new(key: &[u8]) -> Self {
        Self::with_suffix(key, "")
    }

    /// Hashes a client's key for one of several commands. A key has no NUL, so this collides with no other key.
    pub fn scoped(key: &[u8], scope: impl Display) -> Self {
        Self::with_suffix(key, format_args!("\0{scope}"))
    }

    /// The key is decoded as Latin-1 on every route.
    fn with_suffix(key: &[u8], suffix: impl Display) -> Self {
        let mut text = TextHash(Sha256::new());
        if key.is_ascii() {
            text.0.update(key);
        } else {
            text.0.update(String::from_iter(key.iter().copied().map(char::from)));
        }
        write!(text, "{suffix}").expect("hashing does not fail");
        let hash = text.0.finalize();
        Self { hash: std::array::from_fn(|index| hash[index]), life_ns: 0 }
    }

    /// Makes the key expire at once, so that its command only checks whether it is in use.
    pub fn probe(self) -> Self {
        Self { life_ns: 1, ..self }
    }

    /// Undoes [`Self::probe`].
    pub fn lasting(self) -> Self {
        Self { life_ns: 0, ..self }
    }

    pub fn is_probe(self) -> bool {
        self.life_ns != 0
    }

    /// Returns the command with this key in an `Origin`.
    pub fn attach_to(self, command: &[u8]) -> Vec<u8> {
        let (mut origin, trailer) = ([0; COMMAND_BODY_BYTES_MAX], engine::after_origin(command));
        let length = engine::message!(origin_codec::OriginEncoder, origin, |it| {
            it.next_in_opt(None).key(&self.hash).key_life(self.life_ns)
        });
        [&command[..command.len() - trailer.len()], &origin[..length], trailer].concat()
    }

    /// Converts an order to the old encoding: no trailer, and a `cl_ord_id` derived from this key alone.
    pub fn in_old_encoding(self, command: &[u8]) -> Vec<u8> {
        let mut converted = command[..command.len() - engine::trailer(command).len()].to_vec();
        converted[CL_ORD_ID_RANGE].copy_from_slice(&keyed_id(&self.hash).to_le_bytes());
        converted
    }
}
