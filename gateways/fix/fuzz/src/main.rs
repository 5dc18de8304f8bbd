//! Fuzzes the gateway and a node with a client's byte stream. The modules below are shared with the tests, which can
//! therefore replay the fuzzer's findings.
#![no_main]

#[path = "../../tests/market/client_book.rs"]
mod client_book;
#[path = "../../tests/fuzz/conversation.rs"]
mod conversation;
#[path = "../../tests/fuzz/invariants.rs"]
mod invariants;
#[path = "../../tests/fuzz/market_data.rs"]
mod market_data;
#[path = "../../tests/fuzz/memory.rs"]
mod memory;
#[path = "../../tests/fuzz/mutation.rs"]
mod mutation;
#[path = "../../tests/fuzz/node.rs"]
mod node;

use crate::mutation::{Random, mutate, renumber};
use libfuzzer_sys::{fuzz_mutator, fuzz_target, fuzzer_mutate};

fuzz_target!(|stream: &[u8]| {
    invariants::check(stream);
});

fuzz_mutator!(|data: &mut [u8], size: usize, max_size: usize, seed: u32| {
    let mut random = Random::new(seed.into());
    let changed = match random.below(8) {
        0 => return fuzzer_mutate(data, size, max_size),
        1 => {
            let size = fuzzer_mutate(data, size, max_size);
            renumber(&data[..size])
        }
        _ => mutate(&data[..size], &mut random),
    };
    let size = changed.len().min(max_size);
    data[..size].copy_from_slice(&changed[..size]);
    size
});
