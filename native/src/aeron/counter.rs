//! Reading and writing a counter with the memory order that other processes expect.

use std::sync::atomic::{AtomicI64, Ordering};

use super::gate::Gate;
use aeron_io::sys::*;
use sequencer_io::error::Code;

/// Operations, numbered as in `seriatim/aeron.h`.
const GET: i32 = 0;
const SET: i32 = 1;
const ADD: i32 = 2;

/// Gets, sets or adds. `value` holds the operand, and receives the counter's previous value.
///
/// # Safety
/// `gate` is a live counter's gate, and `value` is readable and writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_counter_apply(gate: *const Gate, operation: i32, value: *mut i64) -> i32 {
    // SAFETY: the entered gate keeps the counter open, its value is aligned, and `value` is valid.
    unsafe {
        let gate = &*gate;
        let _guard = match gate.enter() {
            Ok(guard) => guard,
            Err(code) => return code as i32,
        };
        if aeron_counter_is_closed(gate.resource().counter()) {
            return Code::Closed as i32;
        }
        let counter = AtomicI64::from_ptr(aeron_counter_addr(gate.resource().counter()));
        *value = match operation {
            GET => counter.load(Ordering::Acquire),
            SET => counter.swap(*value, Ordering::AcqRel),
            ADD => counter.fetch_add(*value, Ordering::AcqRel),
            _ => return Code::InvalidArgument as i32,
        };
        0
    }
}
