//! A log, a follower with both outputs, and a publication whose subscriber the test controls.

use crate::harness::{TestSequencer, body, command, instrument, new_order, sell_order};
use aeron_io::sys::AERON_PUBLICATION_BACK_PRESSURED;
use aeron_io::wakeup_fd::WakeupFd;
use engine::rows::EventRow;
use messages::durability::Durability;
use messages::event_record_codec::EventRecordDecoder;
use messages::{ReadBuf, message_header_codec};
use recorder::session_index::ROWS_OFFSET;
use recorder_io::FixLedger;
use recorder_io::follower::agent::Agent;
use recorder_io::follower::event_output::EventOutput;
use recorder_io::follower::market_output::MarketOutput;
use recorder_io::follower::outbox::{MarketOutbox, Publication};
use recorder_io::follower::records::Backlog;
use recorder_io::market::Market;
use recorder_io::recording::Recording;
use recorder_io::shared_replica::SharedReplica;
use sequencer::ingress::intake::{Attached, Claim};
use sequencer::log::publish::Publish;
use sequencer::replica::Replica;
use sequencer_io::replica::new_replica;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

/// Only ends a hang.
const TIMEOUT: Duration = Duration::from_secs(60);
pub const FEED: u64 = 5;

pub fn wait_for(mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !condition() {
        assert!(Instant::now() < deadline, "the condition was never met");
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// A sequencer with one instrument and one named session.
pub struct Log {
    pub node: TestSequencer,
    pub logon: Attached,
    number: u64,
    /// The number of blocks that `take` has returned.
    taken: usize,
}

impl Log {
    pub fn new() -> Self {
        let mut node = TestSequencer::new(Durability::Fsync);
        let claim = Claim { name: Some([b'a'; _]), ..Claim::default() };
        let logon = node.sequencer.open_session(claim, crate::harness::CONNECTION).unwrap();
        let mut log = Self { node, logon, number: 0, taken: 0 };
        log.send(&instrument());
        log
    }

    /// Commits a command in a block of its own.
    fn send(&mut self, body: &[u8]) -> &mut Self {
        self.number += 1;
        self.node.send(&command(self.logon, self.number, body));
        self.node.advance_and_settle();
        self
    }

    pub fn buy(&mut self) -> &mut Self {
        self.send(&new_order(self.number))
    }

    pub fn sell(&mut self) -> &mut Self {
        self.send(&sell_order(self.number))
    }

    pub fn publish(&mut self, topic: &str) -> &mut Self {
        self.send(&body(|body| Publish { topic, payload: b"text", ..Publish::default() }.write(body)))
    }

    /// Begins the next epoch, in the same term.
    pub fn restart(self) -> Self {
        let mut node = self.node.restarted(Durability::Fsync);
        let logon = node.log_on();
        node.advance_and_settle();
        Self { node, logon, number: 0, taken: self.taken }
    }

    /// Returns the blocks since the last call.
    pub fn take(&mut self) -> Vec<u8> {
        self.node.log[std::mem::replace(&mut self.taken, self.node.log.len())..].concat()
    }

    pub fn seq(&self) -> u64 {
        self.node.sequencer.replica().position().seq
    }

    /// Returns the seq and the index of each event that the node has sent.
    pub fn events(&self) -> Vec<(u64, u32)> {
        let frames = self.node.executed.0.iter();
        frames.flat_map(|(seq, _, events)| (0..events.len() as u32).map(|index| (*seq, index))).collect()
    }
}

pub struct Follower {
    pub agent: Agent,
    pub replica: Arc<SharedReplica>,
    pub ledger: Arc<Mutex<FixLedger>>,
    pub market: Arc<Mutex<Market>>,
    pub events: Arc<EventOutput>,
    pub packets: Arc<MarketOutput>,
    /// The backlog of the event log.
    pub backlog: Arc<Backlog>,
    pub feed: Subscriber,
    wakeup: Arc<WakeupFd>,
}

impl Follower {
    pub fn new() -> Self {
        Self::with_backlog(usize::MAX, usize::MAX)
    }

    pub fn with_backlog(due_bytes: usize, bytes_max: usize) -> Self {
        let (replica, wakeup) = (Arc::new(SharedReplica::new(new_replica())), Arc::new(WakeupFd::new().unwrap()));
        let (ledger, market) = (Arc::new(Mutex::new(FixLedger::new(0))), Arc::new(Mutex::new(Market::new(FEED))));
        let backlog = Arc::new(Backlog::new(due_bytes, bytes_max, wakeup.clone()));
        let events = Arc::new(EventOutput::new(Arc::new(Recording::new().into()), ledger.clone(), backlog.clone()));
        let public_backlog = Arc::new(Backlog::new(usize::MAX, usize::MAX, wakeup.clone()));
        let packets = Arc::new(MarketOutput::new(market.clone(), public_backlog, Duration::ZERO, 0, false));
        let (agent, feed) = (Agent::new(replica.clone()), Subscriber::default());
        packets.set_outboxes(vec![Arc::new(MarketOutbox::new(feed.publication()))]);
        agent.set_event_output(events.clone());
        agent.set_market_output(Some(packets.clone()));
        Self { agent, replica, ledger, market, events, packets, backlog, feed, wakeup }
    }

    pub fn execute(&self, log: &mut Log) {
        self.agent.execute(&log.take()).unwrap();
    }

    pub fn seq(&self) -> u64 {
        self.replica.lock().as_ref().unwrap().position().seq
    }

    /// Returns true if the waiter was woken since the last call.
    pub fn take_wakeup(&self) -> bool {
        let mut descriptor = libc::pollfd { fd: self.wakeup.fd(), events: libc::POLLIN, revents: 0 };
        // SAFETY: the array has one element.
        let is_readable = unsafe { libc::poll(&raw mut descriptor, 1, 0) } == 1;
        self.wakeup.clear();
        is_readable
    }
}

/// The summary of a capture.
#[derive(Debug, PartialEq)]
pub struct Seq(pub u64);

impl From<&Replica> for Seq {
    fn from(replica: &Replica) -> Self {
        Self(replica.position().seq)
    }
}

/// The receiving end of a publication.
#[derive(Clone, Default)]
pub struct Subscriber(Arc<Mutex<Inbox>>);

#[derive(Default)]
pub struct Inbox {
    pub messages: Vec<Vec<u8>>,
    /// The number of messages at each wake-up.
    pub wakeups: Vec<usize>,
    /// Aeron's code with which offers fail.
    pub refusal: Option<i64>,
}

impl Subscriber {
    pub fn publication(&self) -> Box<dyn Publication> {
        Box::new(self.clone())
    }

    pub fn inbox(&self) -> MutexGuard<'_, Inbox> {
        self.0.lock().unwrap()
    }

    pub fn set_stalled(&self, is_stalled: bool) {
        self.inbox().refusal = is_stalled.then_some(AERON_PUBLICATION_BACK_PRESSURED);
    }

    pub fn take(&self) -> Vec<Vec<u8>> {
        std::mem::take(&mut self.inbox().messages)
    }
}

impl Publication for Subscriber {
    fn offer(&mut self, message: &[u8]) -> i64 {
        let inbox = &mut *self.inbox();
        inbox.refusal.unwrap_or_else(|| {
            inbox.messages.push(message.to_vec());
            0
        })
    }

    fn wake(&mut self) {
        let inbox = &mut *self.inbox();
        inbox.wakeups.push(inbox.messages.len());
    }
}

pub fn header(record: &[u8]) -> EventRecordDecoder<'_> {
    EventRecordDecoder::default().wrap(ReadBuf::new(record), message_header_codec::ENCODED_LENGTH, 0, 0)
}

pub fn seqs(record: &[u8]) -> Range<u64> {
    header(record).first_seq()..header(record).next_seq()
}

/// Returns the seq and the index of each event in a record.
pub fn events_of(record: &[u8]) -> Vec<(u64, u32)> {
    let rows = record[ROWS_OFFSET..].chunks_exact(size_of::<EventRow>()).take(header(record).rows() as usize);
    // SAFETY: each chunk has the size of a row, and any bytes are a valid one.
    rows.map(|row| unsafe { row.as_ptr().cast::<EventRow>().read_unaligned() })
        .map(|row| (row.seq, row.index))
        .collect()
}

pub struct Folder(pub PathBuf);

impl Folder {
    pub fn new(name: &str) -> Self {
        let path = std::env::temp_dir().join(format!("seriatim-follower-{}-{name}", std::process::id()));
        std::fs::create_dir_all(&path).unwrap();
        Self(path)
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        std::fs::remove_dir_all(&self.0).ok();
    }
}
