//! State that a gateway derives from a session's events by its own rules, and that checkpoints carry for it.

use engine::index::Secret;
use engine::order_state::Order;
use engine::rows::EventRow;

/// A fold over one session's events. Its size must be bounded, and its encoding must depend on those events alone.
pub trait GatewayState: Sized {
    /// Returns true if the gateway wrote this command. The state begins with the first such command.
    fn is_from_gateway(command: &[u8]) -> bool;

    /// Creates the state before event `next_event` of a session with these live orders.
    fn resume(next_event: u64, orders: impl Iterator<Item = Order>, secret: Secret) -> Self;

    /// Applies the next event. `command` is the session's own command that caused it, if that has gateway fields.
    fn apply(&mut self, event: &EventRow, command: &[u8]);

    /// Appends the encoded state.
    fn write(&self, out: &mut Vec<u8>);

    /// Writes the part that every release derives alike from the same events.
    fn write_comparable(&self, out: &mut Vec<u8>) {
        self.write(out);
    }

    /// Decodes a state.
    fn read(bytes: &[u8], secret: Secret) -> Option<Self>;
}
