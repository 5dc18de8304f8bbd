//! A receiver's usual duty cycle, in which its books are current and only public messages matter.

use super::books::{Books, Packets, split};
use crate::aeron::{Gate, poll_in_place};
use crate::python::call::lock;
use gateways_io::books::FeedReceiver;
use marketdata::lag::ReportClock;
use marketdata::packet::Packet;
use pyo3::prelude::*;
use sequencer_io::clock::steady_ns;
use std::sync::Mutex;

/// Maximum polls per stream and duty cycle, so that a receiver that lags still serves its other streams.
const POLLS_MAX: usize = 16;

#[pyclass(frozen, module = "seriatim._core.marketdata")]
pub struct LineReader {
    /// The addresses of the pollers of the line's subscriptions.
    messages: Mutex<usize>,
    snapshots: Mutex<Option<usize>>,
    responses: Mutex<Option<usize>>,
    publisher: Mutex<Publisher>,
}

struct Publisher {
    /// The Aeron session of each of its runs so far.
    sessions: Vec<i32>,
    next_number: u64,
    received_at: f64,
    clock: ReportClock,
}

impl Publisher {
    /// Notes a message that `feed` has received. `now` is Python's monotonic time, and `now_ns` the steady clock's.
    fn note(&mut self, message: &[u8], feed: &mut FeedReceiver, now: f64, now_ns: i64) {
        if let Some(packet) = Packet::read(message).filter(|packet| Some(packet.feed) == feed.receiver.feed()) {
            (self.next_number, self.received_at) = (packet.next_number(), now);
            if let Some(time_ns) = self.clock.end_time_ns(message, &packet, feed.receiver.next_number(), now_ns) {
                feed.lag.advance(feed.receiver.next_number());
                feed.lag.mark(packet.next_number(), time_ns);
            }
        }
    }
}

#[pymethods]
impl LineReader {
    #[new]
    fn new(messages: usize) -> Self {
        let (sessions, next_number, clock) = Default::default();
        let publisher = Mutex::new(Publisher { sessions, next_number, received_at: f64::NEG_INFINITY, clock });
        Self { messages: Mutex::new(messages), snapshots: Mutex::default(), responses: Mutex::default(), publisher }
    }

    fn set_messages(&self, poller: usize) {
        *lock(&self.messages) = poller;
    }

    fn set_snapshots(&self, poller: Option<usize>) {
        *lock(&self.snapshots) = poller;
    }

    fn set_responses(&self, poller: Option<usize>) {
        *lock(&self.responses) = poller;
    }

    fn add_session(&self, session_id: i32) -> bool {
        let sessions = &mut lock(&self.publisher).sessions;
        let is_new = !sessions.contains(&session_id);
        sessions.extend(is_new.then_some(session_id));
        is_new
    }

    fn note(&self, py: Python<'_>, packets: Packets<'_>, books: &Books, now: f64) -> PyResult<()> {
        let (packets, now_ns) = (split(&packets)?, steady_ns());
        py.detach(|| {
            let (mut feed, mut publisher) = (lock(&books.0), lock(&self.publisher));
            packets.for_each(|packet| publisher.note(packet, &mut feed, now, now_ns));
        });
        Ok(())
    }

    fn note_empty(&self) {
        lock(&self.publisher).clock.on_empty(steady_ns());
    }

    #[getter]
    fn next_number(&self) -> u64 {
        lock(&self.publisher).next_number
    }

    #[getter]
    fn received_at(&self) -> f64 {
        lock(&self.publisher).received_at
    }
}

#[pyfunction]
pub fn close_on_loss(gate_address: usize) {
    // SAFETY: the Python caller holds the subscription, and so its gate, during this call.
    unsafe { Gate::share(gate_address) }.close_on_loss();
}

#[pyfunction]
pub fn poll_current(py: Python<'_>, books: &Books, lines: Vec<Py<LineReader>>, now: f64) -> Option<(u64, u64)> {
    py.detach(|| {
        let now_ns = steady_ns();
        for line in lines.iter().map(Py::get) {
            drain(|| {
                let (mut feed, mut publisher) = (lock(&books.0), lock(&line.publisher));
                poll(*lock(&line.messages), |session_id, packet| {
                    let is_known = publisher.sessions.contains(&session_id);
                    if is_known {
                        feed.receive(0, packet);
                        publisher.note(packet, &mut feed, now, now_ns);
                    }
                    is_known
                })
            })?;
            lock(&line.publisher).clock.on_empty(now_ns);
        }
        let feed = lock(&books.0);
        let counts = feed.receiver.is_all_current().then(|| (feed.received, feed.receiver.counts().foreign))?;
        drop(feed);
        for line in lines.iter().map(Py::get) {
            lock(&line.snapshots).map_or(Some(0), |snapshots| drain(|| poll(snapshots, |_, _| true)))?;
            lock(&line.responses).map_or(Some(0), |responses| poll(responses, |_, _| false))?;
        }
        Some(counts)
    })
}

fn poll(poller: usize, mut accept: impl FnMut(i32, &[u8]) -> bool) -> Option<usize> {
    // SAFETY: the `Line` that owns a reader also holds the subscriptions whose pollers it has passed.
    unsafe { poll_in_place(poller, &mut accept) }
}

/// Polls a stream until it is empty. Returns `None` if something is left.
fn drain(mut poll: impl FnMut() -> Option<usize>) -> Option<usize> {
    (0..POLLS_MAX).map_while(|_| poll()).find(|count| *count == 0)
}
