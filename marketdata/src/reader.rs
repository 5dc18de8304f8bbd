//! The feed reader: it keeps books current from one or more publishers, over any [`Transport`].
//!
//! It has a line to each publisher, and applies each message from whichever delivers it first. It requests missing
//! messages, or else snapshots. It subscribes again after an eviction, a lost flow or a restart of the media driver.

pub mod books;
mod history;
mod line;
mod lines;
pub mod liveness;
pub mod queues;
mod recovery;
mod rejoin;
pub mod transport;

use crate::limits::{CHECK_INTERVAL_NS, DRAIN_PACKETS_MAX, LOOKUP_CHECK_NS, RECOVERY_CHECK_NS, SILENCE_NS};
use books::{Batch, BooksAccess};
use history::HistoryFetch;
pub use line::LineState;
use lines::Lines;
pub use lines::{Notice, Opening};
use liveness::Liveness;
use recovery::GapRecovery;
use rejoin::RejoinPolicy;
use transport::{LineChannels, Transport};

/// Another feed has replaced the one that the books follow, as after a restore. The text says what to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FeedChanged(pub String);

/// Reads a feed into books that its caller owns. No method blocks.
pub struct FeedReader<T: Transport> {
    lines: Lines<T>,
    recovery: GapRecovery,
    rejoin: RejoinPolicy,
    history: HistoryFetch<T>,
    liveness: Liveness,
    batch: Batch,
    /// The media driver that has the lines, and whether there has been any.
    driver: Option<u64>,
    has_had_driver: bool,
    is_arbitrating: bool,
    /// The books' counts of own and foreign packets when an own one last arrived; `None` before the first poll.
    counts: Option<(u64, u64)>,
    /// The time of that packet, or else of the first poll through this driver.
    silent_since_ns: i64,
    polled_ns: i64,
    check_ns: i64,
    due_ns: i64,
    /// The transport. It is dropped last, after its streams.
    pub transport: T,
}

impl<T: Transport> FeedReader<T> {
    /// Creates a reader. It takes snapshots instead of filling a gap that begins more than `gap_max` messages before
    /// the feed's end.
    pub fn new(transport: T, channels: Vec<LineChannels>, gap_max: Option<u64>) -> Self {
        Self {
            is_arbitrating: channels.len() > 1,
            lines: Lines::new(channels),
            recovery: GapRecovery::new(gap_max),
            rejoin: RejoinPolicy::default(),
            history: HistoryFetch::default(),
            liveness: Liveness::default(),
            batch: Batch::default(),
            driver: None,
            has_had_driver: false,
            counts: None,
            silent_since_ns: 0,
            polled_ns: i64::MIN,
            check_ns: i64::MIN,
            due_ns: i64::MIN,
            transport,
        }
    }

    /// Advances the opening of the first lines, without reading them. Polls also open lines, so this is only for a
    /// caller that wants to know the result.
    pub fn open(&mut self, now_ns: i64) -> Opening {
        if !self.follow_driver() {
            return Opening::Pending;
        }
        self.lines.advance(&mut self.transport, now_ns);
        self.lines.opening()
    }

    /// Closes the lines that are not among `channels`. The next poll begins to open the missing ones.
    pub fn set_channels(&mut self, channels: Vec<LineChannels>) {
        if channels != self.lines.channels() {
            self.lines.set_channels(channels);
            (self.is_arbitrating, self.check_ns, self.due_ns) = (true, i64::MIN, i64::MIN);
        }
    }

    /// Applies the packets that have arrived, and requests missing ones.
    pub fn poll(&mut self, books: &mut dyn BooksAccess, now_ns: i64) -> Result<(), FeedChanged> {
        if !self.follow_driver() {
            self.due_ns = now_ns + CHECK_INTERVAL_NS;
            return Ok(());
        }
        let before = books.get();
        if self.is_arbitrating {
            before.receiver.enable_arbitration();
        }
        if self.counts.is_none() {
            (self.counts, self.silent_since_ns) = (Some(before.received_counts()), now_ns);
        }
        before.receiver.set_drain_budget(Some(DRAIN_PACKETS_MAX));
        if now_ns >= self.check_ns {
            self.check_lines(books, now_ns);
        }
        let is_looking_up = self.lines.advance(&mut self.transport, now_ns);
        (self.polled_ns, self.batch.time_ns) = (now_ns, now_ns);
        let delay_ns = self.poll_lines(books).min(if is_looking_up { LOOKUP_CHECK_NS } else { i64::MAX });
        let (books, now_ns) = (books.get(), self.batch.time_ns);
        books.receiver.set_drain_budget(None);
        books.lag.advance(books.receiver.next_number());
        let result = self.check_feed(books.received_counts(), now_ns);
        self.liveness.requests_sent = self.recovery.requests_sent;
        self.liveness.lines_received_ns.clear();
        self.liveness.lines_received_ns.extend(self.lines.open.iter().filter_map(|line| line.received_ns));
        self.due_ns = now_ns.saturating_add(delay_ns).min(self.check_ns).min(self.liveness.stale_ns(books, now_ns));
        result
    }

    /// Returns the time at which the next poll is due, unless the transport has something earlier.
    pub fn due_ns(&self) -> i64 {
        self.due_ns
    }

    /// Returns the publishers' signs of life, as of the last poll.
    pub fn liveness(&self) -> &Liveness {
        &self.liveness
    }

    /// Takes the notices so far.
    pub fn take_notices(&mut self) -> Vec<Notice> {
        std::mem::take(&mut self.lines.notices)
    }

    /// Returns the feed channels, for messages.
    pub fn channel_names(&self) -> String {
        self.lines.channels().iter().map(|each| each.channel.as_str()).collect::<Vec<_>>().join(" or ")
    }

    /// Returns the states of the open lines.
    pub fn line_states(&mut self) -> Vec<LineState> {
        self.lines.open.iter_mut().map(line::Line::state).collect()
    }

    /// Fetches the price history from the most advanced publisher, and returns it once a copy is complete. Call it
    /// after each poll, until [`FeedReader::end_history`].
    pub fn poll_history(&mut self, now_ns: i64) -> Option<Vec<u8>> {
        self.batch.clear();
        let history = self.history.poll(&mut self.transport, &self.lines.open, &mut self.batch, now_ns);
        if !self.batch.is_empty() {
            self.due_ns = now_ns;
        }
        history
    }

    /// Stops fetching the price history, so that the publisher can stop sending it.
    pub fn end_history(&mut self) {
        self.history = HistoryFetch::default();
    }

    /// Starts over if the media driver has changed. Returns false if there is none.
    #[inline]
    fn follow_driver(&mut self) -> bool {
        let driver = self.transport.driver();
        if driver != self.driver {
            self.change_driver(driver);
        }
        driver.is_some()
    }

    #[cold]
    fn change_driver(&mut self, driver: Option<u64>) {
        self.end_history();
        self.lines.close();
        if std::mem::replace(&mut self.driver, driver).is_some() {
            self.lines.notify(Notice::DriverLost);
        }
        if driver.is_some() {
            if std::mem::replace(&mut self.has_had_driver, true) {
                self.lines.notify(Notice::DriverFound);
            }
            self.lines.look_up_missing(&mut self.transport);
        }
        self.recovery.restart();
        self.liveness.end();
        self.liveness.has_driver = driver.is_some();
        (self.rejoin, self.counts) = (RejoinPolicy::default(), None);
    }

    /// Replaces the outdated lines, rejoins after an eviction, and joins or leaves the snapshot cycles.
    fn check_lines(&mut self, books: &mut dyn BooksAccess, now_ns: i64) {
        self.check_ns = now_ns + CHECK_INTERVAL_NS;
        self.lines.check(&mut self.transport, self.polled_ns, now_ns);
        let rejoins = self.rejoin.try_rejoin(now_ns);
        let receiver = &books.get().receiver;
        let (is_current, needs_snapshots) =
            (receiver.is_all_current(), receiver.gap().is_none() && !receiver.is_exact());
        for line in &mut self.lines.open {
            if rejoins {
                line.rejoin(&mut self.transport);
            }
            // A cycle repeats every order. A line that cannot request anything stays, so that it recovers quickly.
            if is_current && line.has_request_channel() {
                line.leave_snapshots();
            } else if needs_snapshots && line.is_live(now_ns) {
                line.join_snapshots(&mut self.transport);
            }
        }
    }

    /// Reads every stream, and returns the time until the next poll is due.
    fn poll_lines(&mut self, books: &mut dyn BooksAccess) -> i64 {
        let (lines, batch, mut has_backlog) = (&mut self.lines.open[..], &mut self.batch, false);
        for index in 0..lines.len() {
            let others = lines.iter().enumerate().filter(|(other, _)| *other != index);
            let others_received_ns = others.filter_map(|(_, line)| line.received_ns).max();
            has_backlog |= lines[index].poll_messages(books, batch, others_received_ns);
        }
        let needs_snapshots = !books.get().receiver.is_all_current();
        for line in lines.iter_mut() {
            has_backlog |= line.poll_snapshots(books, batch, needs_snapshots);
        }
        has_backlog |= self.recovery.poll(&mut self.transport, lines, books, batch);
        let (is_evicted, now_ns) = (lines.iter().any(|line| line.is_evicted()), batch.time_ns);
        self.rejoin.on_poll(now_ns, is_evicted);
        let is_recovering = !books.get().receiver.is_all_current() && lines.iter().any(|line| line.is_live(now_ns));
        match (has_backlog, is_evicted || is_recovering) {
            (true, _) => 0,
            (_, true) => RECOVERY_CHECK_NS,
            _ => i64::MAX,
        }
    }

    fn check_feed(&mut self, counts @ (own, foreign): (u64, u64), now_ns: i64) -> Result<(), FeedChanged> {
        let (own_before, foreign_before) = self.counts.unwrap_or(counts);
        if own != own_before {
            (self.counts, self.silent_since_ns, self.liveness.received_ns) = (Some(counts), now_ns, Some(now_ns));
        } else if foreign > foreign_before && now_ns - self.silent_since_ns > SILENCE_NS {
            return Err(FeedChanged(format!(
                "the feed on {} has ended: the venue was restored, or the channel now carries another feed. Its last \
                 messages may be void; create a new receiver, which starts from a snapshot",
                self.channel_names()
            )));
        }
        Ok(())
    }
}
