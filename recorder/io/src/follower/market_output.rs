//! The publisher's output: packets go to the feed's channels and the public log's next record.

use super::outbox::MarketOutbox;
use super::records::{Backlog, RecordQueue, SealedRecord};
use crate::market::Market;
use marketdata::lag::{HEARTBEAT_BYTES, LagReport, LagTracker};
use marketdata::limits::LAG_MAX_NS;
use marketdata::packet::ALIGNMENT;
use recorder::span::Span;
use sequencer_io::clock::steady_ns;
use sequencer_io::lock::lock;
use std::mem::take;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

/// The pseudo-session under which the public log indexes message numbers.
const INDEX_SESSION: u32 = 0;
/// The longest interval between heartbeats while there are messages, because only heartbeats carry the lag.
const BUSY_HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

/// Sends the packets of executed blocks and the heartbeats, and turns the packets into the records of a public log.
pub struct MarketOutput {
    market: Arc<Mutex<Market>>,
    backlog: Arc<Backlog>,
    heartbeat_interval: Duration,
    /// If true, the agent never parks.
    pub(super) spins: bool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    records: RecordQueue,
    /// The packets of the open record, and the number of their first message.
    packets: Vec<u8>,
    first_number: Option<u64>,
    outboxes: Vec<Arc<MarketOutbox>>,
    sends_heartbeats: bool,
    heartbeat_at: Option<Instant>,
    /// True if messages were sent since the last heartbeat was due.
    is_busy: bool,
    /// The executed blocks against the journal's end, on the steady clock.
    lag: LagTracker,
    /// The time after which a member's journal may lack what its cluster has committed.
    in_sync_until_ns: Option<i64>,
}

impl State {
    fn send<'a>(&mut self, packets: impl Iterator<Item = &'a [u8]> + Clone) {
        self.outboxes.iter().for_each(|outbox| outbox.send_all(packets.clone()));
    }

    fn seal(&mut self, backlog: &Backlog) {
        let Some(span) = self.records.open.take() else { return };
        let sessions = Vec::from_iter(self.first_number.take().map(|number| (INDEX_SESSION, number)));
        let mut record = SealedRecord { sessions, ..SealedRecord::default() };
        span.encode(&self.packets, ALIGNMENT, 0, &[], &mut record.data);
        self.packets.clear();
        self.records.push(span, record, backlog);
    }
}

pub(super) struct LockedOutput<'a>(&'a MarketOutput, MutexGuard<'a, State>);

impl LockedOutput<'_> {
    /// Prepares for blocks of this epoch.
    pub fn begin_run(&mut self, epoch: Option<u32>) -> MarketRun<'_> {
        let (backlog, mut market) = (self.0.backlog(), lock(&self.0.market));
        if self.1.records.ends_before(epoch) {
            self.1.seal(backlog);
        }
        market.packets.clear();
        MarketRun { state: &mut self.1, backlog, first_number: market.packets.next_number(), market }
    }

    /// Records that the journal ended with block `index` at `seen_ns`.
    pub fn mark_end(&mut self, index: u64, seen_ns: i64) {
        let time_ns = self.1.in_sync_until_ns.map_or(seen_ns, |until_ns| until_ns.min(seen_ns));
        self.1.lag.mark(index, time_ns);
    }

    /// Sends queued packets, and a heartbeat if one is due. Returns the time until the next call is due.
    pub fn maintain(&mut self) -> Duration {
        let interval = self.0.heartbeat_interval;
        let interval = if self.1.is_busy { interval.min(BUSY_HEARTBEAT_INTERVAL) } else { interval };
        let mut due_in = self.1.heartbeat_at.map_or(Duration::ZERO, |at| interval.saturating_sub(at.elapsed()));
        if due_in.is_zero() {
            (due_in, self.1.heartbeat_at) = (interval, Some(Instant::now()));
            self.send_heartbeat();
        }
        self.1.outboxes.iter().filter_map(|outbox| outbox.retry()).fold(due_in, Duration::min)
    }

    /// A publisher that lags and has no messages falls silent, because receivers of earlier releases notice only that.
    fn send_heartbeat(&mut self) {
        let (state, mut heartbeat, uptime_ns) = (&mut *self.1, [0; HEARTBEAT_BYTES], steady_ns());
        let (lag_ns, is_busy) = (state.lag.lag_ns(uptime_ns), take(&mut state.is_busy));
        if state.sends_heartbeats && (is_busy || lag_ns < LAG_MAX_NS) {
            lock(&self.0.market).packets.heartbeat(heartbeat.first_chunk_mut().expect("it begins with a header"));
            LagReport { lag_ns, uptime_ns }.write(&mut heartbeat);
            state.send([&heartbeat[..]].into_iter());
        }
    }
}

/// The output while blocks are executed. The market stays locked, so that no snapshot overtakes the packets.
pub(super) struct MarketRun<'a> {
    state: &'a mut State,
    backlog: &'a Backlog,
    first_number: u64,
    pub market: MutexGuard<'a, Market>,
}

impl MarketRun<'_> {
    /// Publishes the packets of the blocks just executed.
    pub fn end(mut self, span: Option<Span>, last_index: u64) {
        let (state, packets) = (self.state, self.market.packets.close());
        state.lag.advance(last_index);
        if !packets.bounds().is_empty() {
            state.is_busy = true;
            state.send(packets.bounds().iter().map(|packet| &packets.bytes()[packet.offset..][..packet.length]));
            state.first_number.get_or_insert(self.first_number);
            state.packets.extend_from_slice(packets.bytes());
            state.packets.resize(state.packets.len().next_multiple_of(ALIGNMENT), 0);
        }
        if span.is_some_and(|span| state.records.extend(span, state.packets.len())) {
            state.seal(self.backlog);
        }
    }
}

impl MarketOutput {
    /// Creates the output of a market that has seen the blocks up to `index`. With `spins`, the agent never parks.
    pub fn new(
        market: Arc<Mutex<Market>>,
        backlog: Arc<Backlog>,
        heartbeat_interval: Duration,
        index: u64,
        spins: bool,
    ) -> Self {
        lock(&market).is_live = true;
        let mut state = State::default();
        state.lag.advance(index);
        state.lag.mark(index, steady_ns() - LAG_MAX_NS); // stale, until it has seen the journal's end and reached it
        Self { market, backlog, heartbeat_interval, spins, state: Mutex::new(state) }
    }

    /// Records that the journal ended with block `index` at `seen_ns`, on the steady clock.
    pub fn mark_end(&self, index: u64, seen_ns: i64) {
        self.lock().mark_end(index, seen_ns);
    }

    /// Sets the time after which a member's journal may lack what its cluster has committed.
    pub fn set_in_sync_until(&self, time_ns: i64) {
        lock(&self.state).in_sync_until_ns = Some(time_ns);
    }

    /// Returns the time since the executed blocks were last known to be all that the venue had committed.
    pub fn lag_ns(&self) -> i64 {
        lock(&self.state).lag.lag_ns(steady_ns())
    }

    /// Replaces the channels of the feed.
    pub fn set_outboxes(&self, outboxes: Vec<Arc<MarketOutbox>>) {
        let _previous = std::mem::replace(&mut lock(&self.state).outboxes, outboxes); // freed without the lock
    }

    /// Sends queued packets, and a heartbeat if one is due. Returns the time until the next call is due. An agent that
    /// follows a ring does the same, with the last value of `sends_heartbeats`.
    pub fn maintain(&self, sends_heartbeats: bool) -> Duration {
        let mut output = self.lock();
        output.1.sends_heartbeats = sends_heartbeats;
        output.maintain()
    }

    /// Returns the records since the last call, up to the replica's position.
    pub fn take_records(&self) -> Vec<SealedRecord> {
        let mut state = lock(&self.state);
        state.seal(self.backlog());
        take(&mut state.records.sealed)
    }

    pub(super) fn lock(&self) -> LockedOutput<'_> {
        LockedOutput(self, lock(&self.state))
    }

    pub(super) fn seal(&self) {
        lock(&self.state).seal(self.backlog());
    }

    pub(super) fn backlog(&self) -> &Backlog {
        &self.backlog
    }
}
