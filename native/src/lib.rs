//! Python's bindings to the Rust crates. `python` is the package `seriatim._core`; the other modules hold the C
//! functions declared in `include/seriatim`, and what both share.
//!
//! The headers document what each C function does. Its `# Safety` section states the contract on which its `unsafe`
//! blocks rely.

mod aeron;
mod engine;
mod error;
mod huge_pages;
mod python;
mod sequencer;
