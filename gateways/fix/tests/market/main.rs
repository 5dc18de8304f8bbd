//! Market data clients against a real engine and feed.

mod allocations;
mod books;
mod client_book;
mod conformance;
mod harness;
mod life_cycle;
#[path = "../fuzz/memory.rs"]
mod memory;
mod requests;
