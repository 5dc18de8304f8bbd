//! Logs the messages of a drop copy session's [`Copier`](crate::client::drop_copy::Copier).

use super::{COMMANDS_MAX, OrderEntryHandler};
use crate::client::annotation::Annotation;
use crate::session::OutboundMessage;
use gateways::instruments::Instruments;

/// Copying waits while this many commands are unacknowledged, so that it never blocks the client's input.
const COPIES_IN_FLIGHT_MAX: usize = COMMANDS_MAX / 4;

impl OrderEntryHandler {
    /// Adopts new sources, and advances by at most one of their events. Returns true if it made progress.
    #[inline]
    pub(super) fn copy_next(&mut self, instruments: &Instruments) -> bool {
        self.copier.is_some() && self.is_logged_on && self.close_reason.is_none() && self.run_copier(instruments)
    }

    fn run_copier(&mut self, instruments: &Instruments) -> bool {
        // Copies that are carried over a reset are older, so they go first.
        let may_copy = self.commands.len() < COPIES_IN_FLIGHT_MAX && !self.is_carrying_over();
        let Self { copier: Some(copier), state, commands, received_ns, command, next_in, .. } = self else {
            return false;
        };
        let mut log = |annotation: Annotation, outbound: &OutboundMessage| {
            annotation.write(outbound, *next_in, command);
            commands.push(command, &[]);
            received_ns.push_back(None);
        };
        copier.adopt_sources(state, &mut log);
        let result = if may_copy { copier.step(instruments, &mut log) } else { Ok(false) };
        self.progress_of(result)
    }
}
