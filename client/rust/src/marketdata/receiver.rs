//! The receiver: a feed reader, its books, and the updates that the program has yet to take.

use super::cluster::Cluster;
use super::config::ReceiverConfig;
use super::error::ReceiverError;
use crate::config::{Config, nanoseconds};
use aeron_io::wakeup_fd::WakeupFd;
use client_io::feed::{AeronFeed, ConnectError, steady_ns};
use engine::command::Side;
use marketdata::message::END_OF_EVENT;
use marketdata::reader::books::FeedBooks;
use marketdata::reader::{FeedChanged, Opening};
use marketdata::{Level, Listing as InstrumentState, RestingOrder, Update};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// Order books built from the public feed. They are exact and less than two seconds old whenever
/// [`Receiver::is_current`] is true, and change only in [`Receiver::poll`] and in the waits.
///
/// It survives lost packets, and restarts of a publisher or the media driver, by requesting the messages that it has
/// missed. If that fails, a snapshot replaces each book, and an update of the kind `Snapshot` reports that. A receiver
/// that holds up the others on its driver is evicted, and rejoins once it is polled again.
pub struct Receiver {
    feed: AeronFeed,
    books: FeedBooks,
    cluster: Option<Cluster>,
    aeron_dir: PathBuf,
    /// The number of the books' updates that the program has taken.
    taken: usize,
    /// The value of `is_current` after the last poll.
    was_current: bool,
}

/// The position of a receiver's books in the feed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FeedPosition {
    /// The books reflect every update with a lower number, whether it was polled yet or not; 0 at first.
    pub next_number: u64,
    /// The seq of the command whose message was applied last.
    pub seq: u64,
    /// The timestamp of that command.
    pub time_ns: i64,
    /// True if that message was the last of its command.
    pub is_consistent: bool,
}

impl Receiver {
    /// Subscribes to the publishers. One whose channel cannot be opened yet is skipped, as long as another is open.
    pub fn connect(config: &ReceiverConfig) -> Result<Self, ReceiverError> {
        Self::open(config, None)
    }

    pub(crate) fn open(config: &ReceiverConfig, mut cluster: Option<Cluster>) -> Result<Self, ReceiverError> {
        let named = config.lines().map_err(ReceiverError::InvalidArgument)?;
        let lines = cluster.as_mut().map_or(Ok(named), |cluster| cluster.first_lines(config.timeout))?;
        let aeron_dir = Config { aeron_dir: config.aeron_dir.clone(), ..Config::default() }.driver_folder();
        let aeron_dir = aeron_dir.map_err(ReceiverError::InvalidArgument)?;
        let no_descriptor = |error| ReceiverError::System(format!("cannot create a receiver's descriptor: {error}"));
        let wakeup = Arc::new(WakeupFd::new().map_err(no_descriptor)?);
        let mut feed = AeronFeed::connect(&aeron_dir, lines, config.gap_max, wakeup).map_err(|error| match error {
            ConnectError::NoDriver(text) => ReceiverError::Disconnected(text),
            ConnectError::System(text) => ReceiverError::System(text),
        })?;
        let mut books = FeedBooks::default();
        if cluster.is_some() {
            books.receiver.enable_arbitration();
        }
        match feed.open(config.timeout) {
            Opening::Done => Ok(Self { feed, books, cluster, aeron_dir, taken: 0, was_current: false }),
            Opening::Refused(text) => Err(ReceiverError::InvalidArgument(text)),
            Opening::Pending => Err(ReceiverError::Disconnected(format!(
                "{} did not open within {:?}; check the name service and the media driver",
                feed.reader.channel_names(),
                config.timeout
            ))),
        }
    }

    /// Applies the packets that have arrived, and returns their updates, as many as fit into `buffer`. It never waits.
    /// The next calls return the rest before they apply anything else, so the books may be ahead of the updates.
    pub fn poll<'a>(&mut self, buffer: &'a mut [Update]) -> Result<&'a [Update], ReceiverError> {
        if buffer.is_empty() {
            return Err(ReceiverError::InvalidArgument("the buffer must have room for at least one update".into()));
        }
        self.check_process()?;
        if self.pending().is_empty() {
            self.read()?;
        }
        let count = self.pending().len().min(buffer.len());
        buffer[..count].copy_from_slice(&self.pending()[..count]);
        (self.taken, self.was_current) = (self.taken + count, self.is_current());
        Ok(&buffer[..count])
    }

    /// Waits up to `timeout`. Returns true if [`Receiver::poll`] has updates, or if [`Receiver::is_current`] has
    /// changed since the last poll.
    pub fn wait(&mut self, timeout: Duration) -> Result<bool, ReceiverError> {
        self.check_process()?;
        let has_news = |it: &mut Self| !it.pending().is_empty() || it.is_current() != it.was_current;
        Ok(!self.pending().is_empty() || self.read_until(timeout, has_news)?)
    }

    /// Reads at least once, and until the books are current. It discards the updates.
    pub fn wait_until_current(&mut self, timeout: Duration) -> Result<(), ReceiverError> {
        self.check_process()?;
        self.was_current = self.read_until(timeout, |it| {
            it.taken = it.books.receiver.updates().len();
            it.is_current()
        })?;
        if self.was_current {
            return Ok(());
        }
        let (reader, aeron_dir) = (&self.feed.reader, self.aeron_dir.to_string_lossy());
        let reason = reader.liveness().explain(&self.books, &reader.channel_names(), &aeron_dir, steady_ns());
        Err(ReceiverError::NotCurrent(format!("{reason} (waited {timeout:?})")))
    }

    /// Returns true if every book matches the venue's as of less than two seconds ago: see [`Receiver::lag`].
    pub fn is_current(&self) -> bool {
        let now_ns = steady_ns();
        self.feed.reader.liveness().is_current(self.books.current_lag_ns(now_ns), now_ns)
    }

    /// Returns the time since the books were last known to have everything that the venue had committed; `None` at
    /// first. It goes by the freshest publisher, and is up to a heartbeat's interval too high.
    pub fn lag(&self) -> Option<Duration> {
        let lag_ns = self.books.lag_ns(steady_ns());
        (lag_ns < i64::MAX).then(|| Duration::from_nanos(lag_ns as u64))
    }

    /// Returns the number of publishers that have sent on this receiver's feed in the last two seconds.
    pub fn live_publishers(&self) -> usize {
        self.feed.reader.liveness().live_publishers(steady_ns())
    }

    /// Returns the position of the books.
    pub fn position(&self) -> FeedPosition {
        let (next_number, last) = (self.books.receiver.next_number(), self.books.receiver.position());
        FeedPosition {
            next_number,
            seq: last.seq,
            time_ns: last.time_ns,
            is_consistent: last.flags & END_OF_EVENT != 0,
        }
    }

    /// Returns the instruments in listing order, including retired ones.
    pub fn instruments(&self) -> &[InstrumentState] {
        self.books.receiver.book().listings()
    }

    /// Returns an instrument's terms, phase and statistics, if it is listed.
    pub fn instrument(&self, instrument: u32) -> Option<&InstrumentState> {
        self.books.receiver.book().listing(instrument)
    }

    /// Returns the instrument that has this symbol now. Amending an instrument changes its id.
    pub fn find(&self, symbol: &str) -> Option<&InstrumentState> {
        self.books.receiver.book().find(symbol.as_bytes())
    }

    /// Returns the levels of one side, best first; none if the instrument is not listed.
    pub fn levels(&self, instrument: u32, side: Side) -> impl Iterator<Item = Level> + '_ {
        is_book_side(side).then(|| self.books.receiver.book().levels(instrument, side)).into_iter().flatten()
    }

    /// Returns the orders of one side in priority order; none if the instrument is not listed.
    pub fn orders(&self, instrument: u32, side: Side) -> impl Iterator<Item = RestingOrder> + '_ {
        is_book_side(side).then(|| self.books.receiver.book().queue(instrument, side)).into_iter().flatten()
    }

    fn check_process(&self) -> Result<(), ReceiverError> {
        if self.feed.is_forked() { Err(ReceiverError::Forked) } else { Ok(()) }
    }

    fn pending(&self) -> &[Update] {
        &self.books.receiver.updates()[self.taken..]
    }

    fn read(&mut self) -> Result<(), ReceiverError> {
        self.books.receiver.drop_updates(std::mem::take(&mut self.taken));
        if let Some(lines) = self.cluster.as_mut().and_then(|cluster| cluster.poll(steady_ns())) {
            self.feed.reader.set_channels(lines);
        }
        self.feed.poll(&mut self.books).map_err(|FeedChanged(text)| ReceiverError::FeedChanged(text))
    }

    /// Reads until `is_done`, and returns false after the timeout.
    fn read_until(&mut self, timeout: Duration, is_done: impl Fn(&mut Self) -> bool) -> Result<bool, ReceiverError> {
        let (deadline_ns, mut is_announced) = (steady_ns() + nanoseconds(timeout), false);
        loop {
            self.read()?;
            if is_done(self) {
                return Ok(true);
            }
            let Ok(left_ns @ 1..) = u64::try_from(deadline_ns - steady_ns()) else { return Ok(false) };
            // The first read is unannounced, so that a busy feed costs neither side a system call.
            if std::mem::replace(&mut is_announced, true) {
                self.feed.arm(Duration::from_nanos(left_ns));
                self.feed.wakeup().wait();
            }
            self.feed.announce();
        }
    }
}

fn is_book_side(side: Side) -> bool {
    matches!(side, Side::Buy | Side::Sell)
}
