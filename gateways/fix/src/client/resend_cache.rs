//! Cache of the latest outbound messages. Most resend requests are for these, and need no replay of the log.

use crate::session::resend::SentMessage;
use crate::slice_queue::SliceQueue;
use crate::trading::report::Report;

/// Capacity of the cache: about a thousand reports.
const BYTES_MAX: usize = 256 * 1024;
const TIME_BYTES: usize = 8;

/// The latest consecutive messages, indexed by event number.
#[derive(Clone, Debug, Default)]
pub struct ResendCache {
    messages: SliceQueue,
    /// The number of the event after the last one.
    next: u64,
    fix_fields: Vec<u8>,
}

impl ResendCache {
    /// Adds a message that was just sent. Clears the cache first if the message does not follow the last one.
    pub fn push(&mut self, event: u64, time_ns: i64, report: &Report) {
        if event != self.next {
            self.messages.clear();
        }
        self.next = event + 1;
        self.fix_fields.clear();
        report.append_to(&mut self.fix_fields);
        self.messages.push(&time_ns.to_le_bytes(), &self.fix_fields);
        while self.messages.len_bytes() > BYTES_MAX {
            self.messages.pop();
        }
    }

    /// Skips the message of `event`, which clears the cache.
    pub fn skip(&mut self, event: u64) {
        self.messages.clear();
        self.next = event + 1;
    }

    /// Returns the event of the oldest cached message.
    pub fn first(&self) -> u64 {
        self.next - self.messages.len() as u64
    }

    /// Calls `read` with the message of `event` under the sequence number `number`, if it is cached.
    pub fn read(&self, event: u64, number: u64, read: impl FnOnce(&SentMessage)) {
        let index = event.checked_sub(self.first()).and_then(|index| usize::try_from(index).ok());
        let Some((time, fix_fields)) =
            index.and_then(|index| self.messages.get(index)?.split_first_chunk::<TIME_BYTES>())
        else {
            return;
        };
        if let Some(report) = Report::parse(fix_fields) {
            let time_ns = i64::from_le_bytes(*time);
            read(&SentMessage { number, time_ns, kind: report.kind, route: report.route(), fields: report.fields });
        }
    }
}
