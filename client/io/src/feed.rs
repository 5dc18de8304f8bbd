//! Market data over Aeron: the reader of the crate `marketdata`, with its clock and its waits.

mod channel;
mod driver;
mod lookup;
mod streams;
mod transport;

use aeron_io::wakeup_fd::WakeupFd;
use marketdata::limits::LOOKUP_CHECK_NS;
use marketdata::reader::books::BooksAccess;
use marketdata::reader::transport::LineChannels;
use marketdata::reader::{FeedChanged, FeedReader, Opening};
/// The clock of a reader, and so of its books' lag.
pub use sequencer_io::clock::steady_ns;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
pub use transport::FeedTransport;

/// The reason why a reader could not be created.
#[derive(Debug)]
pub enum ConnectError {
    /// There is no usable media driver.
    NoDriver(String),
    /// The operating system has refused a thread.
    System(String),
}

/// A feed reader on a media driver, which may restart. A thread keeps its connection to the driver alive, and closes
/// the subscriptions that are evicted. Dropping it closes the streams, except in a forked child.
pub struct AeronFeed {
    /// The state machine.
    pub reader: FeedReader<FeedTransport>,
    wakeup: Arc<WakeupFd>,
}

impl AeronFeed {
    /// Connects to the driver in `aeron_dir`. [`AeronFeed::open`] comes next. `wakeup` becomes its descriptor.
    pub fn connect(
        aeron_dir: &Path,
        channels: Vec<LineChannels>,
        gap_max: Option<u64>,
        wakeup: Arc<WakeupFd>,
    ) -> Result<Self, ConnectError> {
        let transport = FeedTransport::connect(aeron_dir, Arc::clone(&wakeup))?;
        Ok(Self { reader: FeedReader::new(transport, channels, gap_max), wakeup })
    }

    /// Waits up to `timeout` for the first lines; see [`FeedReader::open`]. If the driver is lost meanwhile, the result
    /// is [`Opening::Done`], because polls continue with the next one.
    pub fn open(&mut self, timeout: Duration) -> Opening {
        let start_ns = steady_ns();
        loop {
            self.wakeup.clear();
            let now_ns = steady_ns();
            match self.reader.open(now_ns) {
                Opening::Pending if !self.reader.transport.is_connected() => return Opening::Done,
                Opening::Pending if Duration::from_nanos((now_ns - start_ns) as u64) < timeout => {}
                Opening::Refused(reason) => {
                    let channels = self.reader.channel_names();
                    return Opening::Refused(format!("market data cannot be received over {channels}: {reason}"));
                }
                result => return result,
            }
            self.wakeup.set_timeout(Duration::from_nanos(LOOKUP_CHECK_NS as u64));
            self.wakeup.wait();
        }
    }

    /// Applies the packets that have arrived, and requests missing ones.
    pub fn poll(&mut self, books: &mut dyn BooksAccess) -> Result<(), FeedChanged> {
        self.reader.poll(books, steady_ns())
    }

    /// Returns the descriptor that is readable when a poll is due. To wait for it, call [`AeronFeed::announce`], poll,
    /// and then call [`AeronFeed::arm`].
    pub fn wakeup(&self) -> &Arc<WakeupFd> {
        &self.wakeup
    }

    /// Makes the descriptor unreadable, and asks the next sender to make it readable.
    pub fn announce(&self) {
        self.wakeup.clear();
        self.reader.transport.announce();
    }

    /// Makes the descriptor readable when the next poll is due, but after `timeout` at the latest.
    pub fn arm(&self, timeout: Duration) {
        let until_due = Duration::from_nanos(self.reader.due_ns().saturating_sub(steady_ns()).max(0) as u64);
        self.wakeup.set_timeout(timeout.min(until_due).min(self.reader.transport.park_limit()));
    }

    /// Returns true in a forked child of the process that created the reader. No other method may be called there.
    pub fn is_forked(&self) -> bool {
        self.reader.transport.is_forked()
    }
}
