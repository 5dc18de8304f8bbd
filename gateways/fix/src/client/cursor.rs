//! A position in a session's events from which reports can be generated.

use crate::client::annotation::gateway_message;
use crate::trading::orders::Orders;
use crate::trading::report::{MissingData, Report, ReportGenerator, apply_without_report};
use engine::index::Secret;
use engine::rows::EventRow;
use gateways::instruments::Instruments;

/// An event position, with the client's orders as of that position.
pub struct LogCursor {
    /// The orders before `next_event`.
    pub orders: Orders,
    /// Number of the next event.
    pub next_event: u64,
}

impl LogCursor {
    /// Returns the position before the first event. For `secret` see [`Orders::new`].
    pub fn first(secret: Secret) -> Self {
        Self { orders: Orders::new(secret), next_event: 1 }
    }

    /// Applies the next event and returns its message.
    pub fn apply<'a>(
        &mut self,
        event: &EventRow,
        command: &'a [u8],
        reporter: &'a mut ReportGenerator,
        instruments: &Instruments,
    ) -> Result<Report<'a>, MissingData> {
        // An annotated message is stored in full, so no report is generated. It is still applied to the orders, because
        // it may be a sequence reset.
        let annotated =
            gateway_message(event, command).and_then(|(annotation, fields)| annotation.and(Report::parse(fields)));
        let report = match annotated {
            Some(report) => {
                apply_without_report(event, command, &mut self.orders);
                report
            }
            None => reporter.report(event, command, &mut self.orders, instruments)?,
        };
        self.next_event += 1;
        Ok(report)
    }

    /// Applies the next event without formatting its message, which is the expensive part.
    pub fn skip(&mut self, event: &EventRow, command: &[u8]) {
        apply_without_report(event, command, &mut self.orders);
        self.next_event += 1;
    }
}
