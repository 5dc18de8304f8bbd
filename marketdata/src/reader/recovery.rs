//! Gap recovery: it requests missing messages from a publisher, or gives up and asks for snapshots.
//!
//! A long gap is requested page by page, and each page is applied as it arrives, so its length costs no memory.

use super::books::{Batch, BooksAccess};
use super::line::Line;
use super::transport::Transport;
use crate::limits::{
    BUSY_GIVE_UP_NS, GAPS_MAX, GIVE_UP_NS, MESSAGES_PER_REQUEST_MAX, POLL_INTERVAL_MAX_NS, RETRY_MESSAGES, RETRY_NS,
    SNAPSHOT_RETRY_NS,
};
use crate::receiver::{Gap, Receiver};

/// Requests missing messages and snapshots over lines that may change. A gap is abandoned at once if no line can fill
/// it, or if it begins more than `gap_max` messages before the feed's end.
#[derive(Debug, Default)]
pub struct GapRecovery {
    pub requests_sent: u64,
    gap_max: Option<u64>,
    /// The start of the gap at the last poll; 0 if there was none.
    first_missing: u64,
    requested_until: u64,
    page_end: u64,
    /// Selects the publisher to ask.
    rotation: usize,
    /// The time without progress while a publisher that has the gap was live.
    stalled_ns: i64,
    polled_ns: i64,
    retry_ns: i64,
    snapshot_retry_ns: i64,
}

impl GapRecovery {
    pub fn new(gap_max: Option<u64>) -> Self {
        Self { gap_max, ..Self::default() }
    }

    /// Forgets the pending requests.
    pub fn restart(&mut self) {
        *self = Self { requests_sent: self.requests_sent, ..Self::new(self.gap_max) };
    }

    /// Applies responses and buffered packets, and sends any requests that are due. Returns true if more may be left.
    pub fn poll<T: Transport>(
        &mut self,
        transport: &mut T,
        lines: &mut [Line<T>],
        books: &mut dyn BooksAccess,
        batch: &mut Batch,
    ) -> bool {
        let mut has_responses = false;
        for line in lines.iter_mut() {
            has_responses |= line.poll_responses(books, batch);
        }
        let (receiver, now_ns) = (&mut books.get().receiver, batch.time_ns);
        if has_responses {
            (self.retry_ns, self.snapshot_retry_ns) = (now_ns + RETRY_NS, now_ns + SNAPSHOT_RETRY_NS);
        }
        if receiver.drain() {
            return true;
        }
        if let Some(gap) = receiver.gap() {
            self.recover(transport, lines, receiver, gap.from_number, now_ns);
            return has_responses;
        }
        if self.first_missing > 0 {
            self.end_gap(lines);
        }
        if !receiver.is_exact() && receiver.next_number() > 0 {
            self.request_snapshot(transport, lines, receiver.next_number(), now_ns);
        }
        has_responses
    }

    fn recover<T: Transport>(
        &mut self,
        transport: &mut T,
        lines: &mut [Line<T>],
        receiver: &mut Receiver,
        first_missing: u64,
        now_ns: i64,
    ) {
        self.stalled_ns += (now_ns - std::mem::replace(&mut self.polled_ns, now_ns)).min(POLL_INTERVAL_MAX_NS);
        if first_missing != self.first_missing {
            (self.first_missing, self.stalled_ns, self.retry_ns) = (first_missing, 0, now_ns + RETRY_NS);
        }
        let is_retry_due = now_ns >= self.retry_ns;
        if !lines.iter().any(|line| line.next_number > first_missing && line.is_live(now_ns)) {
            self.stalled_ns = 0; // there would be no snapshot either, so giving up gains nothing
        } else if (is_retry_due && self.has_waited_out(lines)) || self.is_unrecoverable(lines, now_ns) {
            receiver.skip_gap();
            return self.end_gap(lines);
        }
        if is_retry_due {
            (self.rotation, self.retry_ns) = (self.rotation + 1, now_ns + RETRY_NS);
            (self.requested_until, self.page_end) = (0, first_missing.saturating_add(RETRY_MESSAGES));
        }
        if let Some(line) = self.choose(lines, |line| can_serve(line, first_missing), now_ns) {
            if self.requested_until <= first_missing && !(is_retry_due || line.awaits_response()) {
                self.page_end = first_missing.saturating_add(MESSAGES_PER_REQUEST_MAX);
            }
            self.request_page(transport, line, receiver);
        }
    }

    fn has_waited_out<T: Transport>(&self, lines: &mut [Line<T>]) -> bool {
        let gets_requests = |line: &mut Line<T>| can_serve(line, self.first_missing) && line.takes_requests();
        let may_be_busy = self.gap_max.is_none() && lines.iter_mut().any(gets_requests);
        self.stalled_ns > if may_be_busy { BUSY_GIVE_UP_NS } else { GIVE_UP_NS }
    }

    fn is_unrecoverable<T: Transport>(&self, lines: &[Line<T>], now_ns: i64) -> bool {
        let may_still_arrive = |line: &Line<T>| line.is_live(now_ns) && line.next_number <= self.first_missing;
        let behind = lines.iter().map(|line| line.next_number.saturating_sub(self.first_missing)).max();
        self.gap_max.is_some_and(|gap_max| behind > Some(gap_max))
            || !lines.iter().any(|line| can_serve(line, self.first_missing) || may_still_arrive(line))
    }

    fn end_gap<T: Transport>(&mut self, lines: &mut [Line<T>]) {
        (self.first_missing, self.requested_until) = (0, 0);
        lines.iter_mut().for_each(Line::forget_requests);
    }

    /// Returns the server whose turn it is, among the live ones if there are any.
    fn choose<'a, T: Transport>(
        &self,
        lines: &'a mut [Line<T>],
        is_server: impl Fn(&Line<T>) -> bool,
        now_ns: i64,
    ) -> Option<&'a mut Line<T>> {
        let has_live = lines.iter().any(|line| is_server(line) && line.is_live(now_ns));
        let is_candidate = |line: &Line<T>| is_server(line) && (!has_live || line.is_live(now_ns));
        let turn = self.rotation.checked_rem(lines.iter().filter(|line| is_candidate(line)).count())?;
        lines.iter_mut().filter(|line| is_candidate(line)).nth(turn)
    }

    /// Requests the missing messages of the page that are not requested yet.
    fn request_page<T: Transport>(&mut self, transport: &mut T, line: &mut Line<T>, receiver: &Receiver) {
        if self.requested_until >= self.page_end {
            return;
        }
        for gap in receiver.gaps().take(GAPS_MAX) {
            let (start, end) =
                (gap.from_number.max(self.requested_until), (gap.from_number + gap.count).min(self.page_end));
            if start < end {
                if !line.request(transport, Some(Gap { from_number: start, count: end - start })) {
                    return;
                }
                (self.requests_sent, self.requested_until) = (self.requests_sent + 1, end);
            }
        }
    }

    /// Requests a snapshot, unless one is in flight. Lagging publishers are skipped, as theirs may be too old.
    fn request_snapshot<T: Transport>(&mut self, transport: &mut T, lines: &mut [Line<T>], number: u64, now_ns: i64) {
        let is_server = |line: &Line<T>| line.has_request_channel() && line.next_number >= number;
        if now_ns < self.snapshot_retry_ns || !lines.iter().any(is_server) {
            return;
        }
        self.rotation += 1;
        if self.choose(lines, is_server, now_ns).is_some_and(|line| line.request(transport, None)) {
            (self.requests_sent, self.snapshot_retry_ns) = (self.requests_sent + 1, now_ns + SNAPSHOT_RETRY_NS);
        }
    }
}

/// Returns true if the line's publisher has this message, and may retransmit it.
fn can_serve<T: Transport>(line: &Line<T>, number: u64) -> bool {
    line.next_number > number && line.has_request_channel() && !line.has_refused
}
