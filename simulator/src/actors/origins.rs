//! Makes simulated clients act like gateways: idempotency keys, duplicates under a key, and gateway sequence numbers.
//! Keys and numbers travel in an *origin*: an `Origin` message that is appended to a command.

use crate::actors::controls::body;
use crate::environment::random::Random;
use engine::message;
use messages::boolean::Boolean;
use messages::origin_codec;
use sequencer::log::frame::MESSAGE_HEADER_BYTES;
use sequencer::log::origin::CommandKey;

/// Length of an `Origin` message.
pub const ORIGIN_BYTES: usize = MESSAGE_HEADER_BYTES + origin_codec::SBE_BLOCK_LENGTH as usize;

/// Number of keyed commands that a client keeps for resending.
const RECENT_MAX: usize = 8;
/// Small, so that some keys are reused for a different command.
const KEYS: u64 = 200;
const LIFE_NS: (i64, i64) = (1_000_000, 1_000_000_000);

/// A client's recent keyed commands and its inbound sequence number.
#[derive(Default)]
pub struct Origins {
    keyed: Vec<Vec<u8>>,
    next_in: u64,
}

impl Origins {
    /// Returns a recent keyed command, including its origin.
    pub fn recent_keyed(&self, random: &mut Random) -> Option<Vec<u8>> {
        let picked = random.below(RECENT_MAX as u64) as usize;
        self.keyed.get(picked).cloned()
    }

    /// Appends an origin with a random key to a command.
    pub fn with_key(&mut self, random: &mut Random, body: Vec<u8>) -> Vec<u8> {
        let key = [1 + random.below(KEYS) as u8; 16];
        let body = [body, origin(None, &key, random.between(LIFE_NS.0, LIFE_NS.1))].concat();
        if self.keyed.len() == RECENT_MAX {
            self.keyed.remove(0);
        }
        self.keyed.push(body.clone());
        body
    }

    /// Appends an origin with the next inbound sequence number to a command.
    pub fn with_number(&mut self, random: &mut Random, body: Vec<u8>) -> Vec<u8> {
        self.next_in += 1 + random.below(3);
        [body, origin(Some(self.next_in), &CommandKey::default(), 0)].concat()
    }

    /// Returns a `SetNumbers`.
    pub fn set_numbers(&mut self, random: &mut Random) -> Vec<u8> {
        self.next_in = 1;
        let next_in = random.one_in(2).then_some(self.next_in);
        let restarts = if random.one_in(2) { Boolean::True } else { Boolean::False };
        body(|bytes| {
            message!(set_numbers_codec::SetNumbersEncoder, bytes, |set| set.next_in_opt(next_in).restarts(restarts))
        })
    }
}

fn origin(next_in: Option<u64>, key: &CommandKey, life_ns: i64) -> Vec<u8> {
    body(|bytes| {
        message!(origin_codec::OriginEncoder, bytes, |origin| origin.next_in_opt(next_in).key(key).key_life(life_ns))
    })
}
