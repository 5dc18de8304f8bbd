//! The publisher's output: packets go to the feed's channels and the public log's next record.

use super::outbox::OutboxHandle;
use super::records::{Backlog, RecordQueue, SealedRecord, Span};
use crate::python::call::lock;
use crate::python::marketdata::{Market, MarketHandle};
use marketdata::packet::{ALIGNMENT, HEADER_BYTES};
use pyo3::prelude::*;
use std::mem::take;
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

/// The pseudo-session under which the public log indexes message numbers.
const INDEX_SESSION: u32 = 0;

#[pyclass(frozen, module = "seriatim._core.follower")]
pub struct MarketOutput {
    market: Py<MarketHandle>,
    backlog: Py<Backlog>,
    heartbeat_interval: Duration,
    /// If true, the agent never parks.
    pub spins: bool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    records: RecordQueue,
    /// The packets of the open record, and the number of their first message.
    packets: Vec<u8>,
    first_number: Option<u64>,
    outboxes: Vec<Py<OutboxHandle>>,
    sends_heartbeats: bool,
    sent_at: Option<Instant>,
}

impl State {
    fn send<'a>(&mut self, packets: impl Iterator<Item = &'a [u8]> + Clone) {
        self.outboxes.iter().for_each(|outbox| outbox.get().send_all(packets.clone()));
        self.sent_at = Some(Instant::now());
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

pub struct LockedOutput<'a>(&'a MarketOutput, MutexGuard<'a, State>);

impl LockedOutput<'_> {
    /// Prepares for blocks of this epoch.
    pub fn begin_run(&mut self, epoch: Option<u32>) -> MarketRun<'_> {
        let (backlog, mut market) = (self.0.backlog(), self.0.market.get().lock());
        if self.1.records.ends_before(epoch) {
            self.1.seal(backlog);
        }
        market.packets.clear();
        MarketRun { state: &mut self.1, backlog, first_number: market.packets.next_number(), market }
    }

    /// Sends queued packets, and a heartbeat if one is due. Returns the time until the next call is due.
    pub fn maintain(&mut self) -> Duration {
        let (interval, state) = (self.0.heartbeat_interval, &mut *self.1);
        let mut due_in = state.sent_at.map_or(Duration::ZERO, |at| interval.saturating_sub(at.elapsed()));
        if due_in.is_zero() {
            due_in = interval;
            if state.sends_heartbeats {
                let mut packet = [0; HEADER_BYTES];
                self.0.market.get().lock().packets.heartbeat(&mut packet);
                state.send([&packet[..]].into_iter());
            }
        }
        state.outboxes.iter().filter_map(|outbox| outbox.get().retry()).fold(due_in, Duration::min)
    }
}

/// The output while blocks are executed. The market stays locked, so that no snapshot overtakes the packets.
pub struct MarketRun<'a> {
    state: &'a mut State,
    backlog: &'a Backlog,
    first_number: u64,
    pub market: MutexGuard<'a, Market>,
}

impl MarketRun<'_> {
    /// Publishes the packets of the blocks just executed.
    pub fn end(mut self, span: Option<Span>) {
        let (state, packets) = (self.state, self.market.packets.close());
        if !packets.bounds().is_empty() {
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
    pub fn lock(&self) -> LockedOutput<'_> {
        LockedOutput(self, lock(&self.state))
    }

    pub fn seal(&self) {
        lock(&self.state).seal(self.backlog());
    }

    pub fn backlog(&self) -> &Backlog {
        self.backlog.get()
    }
}

#[pymethods]
impl MarketOutput {
    #[new]
    #[pyo3(signature = (market, backlog, heartbeat_interval_s, *, spins))]
    fn new(market: Py<MarketHandle>, backlog: Py<Backlog>, heartbeat_interval_s: f64, spins: bool) -> Self {
        let heartbeat_interval = Duration::try_from_secs_f64(heartbeat_interval_s).unwrap_or(Duration::MAX);
        market.get().lock().is_live = true;
        Self { market, backlog, heartbeat_interval, spins, state: Mutex::default() }
    }

    fn set_outboxes(&self, py: Python<'_>, outboxes: Vec<Py<OutboxHandle>>) {
        py.detach(|| std::mem::replace(&mut lock(&self.state).outboxes, outboxes));
    }

    #[pyo3(signature = (*, sends_heartbeats))]
    fn maintain(&self, py: Python<'_>, sends_heartbeats: bool) -> f64 {
        py.detach(|| {
            let mut output = self.lock();
            output.1.sends_heartbeats = sends_heartbeats;
            output.maintain().as_secs_f64()
        })
    }

    fn take_records(&self, py: Python<'_>) -> Vec<SealedRecord> {
        py.detach(|| {
            let mut state = lock(&self.state);
            state.seal(self.backlog());
            take(&mut state.records.sealed)
        })
    }
}
