//! An actor from another crate in a controlled world. The FIX gateways are one: they need crates that link to Aeron.

use crate::context::Context;
use std::any::Any;

/// An actor that runs after each step of the world. It draws no numbers from the world's generator.
pub trait Guest: Any {
    /// Does the work that is due.
    fn step(&mut self, context: &mut Context);
    /// Returns the time of its next work.
    fn due_ns(&self, context: &Context) -> i64;
    /// Takes a scheduled fault: its number, and the seed of its details.
    fn on_fault(&mut self, number: u64, seed: u64);
    /// Returns true if the world's caller must act before the next step.
    fn is_alarm_due(&self, now_ns: i64) -> bool;
    /// Appends the virtual descriptors that have become ready.
    fn take_ready(&mut self, now_ns: i64, ready: &mut Vec<i64>);
    /// Describes its outstanding work, if it has any.
    fn unsettled(&self) -> Option<&'static str>;
}
