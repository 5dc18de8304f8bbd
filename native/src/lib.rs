//! Python's bindings to the Rust crates. `python` is the package `seriatim._core`. `aeron` holds the C functions
//! that Aeron's cffi bindings call, which are declared in `include/seriatim`.
//!
//! The headers document what each C function does. A function's `# Safety` section states the contract on which its
//! `unsafe` blocks rely.

mod aeron;
mod python;

use sequencer_io::huge_pages;

#[global_allocator]
static ALLOCATOR: huge_pages::HugePages = huge_pages::HugePages;
