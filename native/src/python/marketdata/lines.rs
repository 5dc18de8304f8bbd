//! A receiver's usual duty cycle, in which its books are current and only public messages matter.

use super::books::{Books, Packets, split};
use crate::aeron::poll_in_place;
use crate::python::call::lock;
use marketdata::packet::Packet;
use pyo3::prelude::*;
use std::sync::Mutex;

/// Maximum polls per stream and duty cycle, so that a receiver that lags still serves its other streams.
const POLLS_MAX: usize = 16;

#[pyclass(frozen, module = "seriatim._core.marketdata")]
pub struct LineReader {
    /// The addresses of the pollers of the line's subscriptions.
    messages: usize,
    snapshots: Mutex<Option<usize>>,
    responses: Mutex<Option<usize>>,
    publisher: Mutex<Publisher>,
}

struct Publisher {
    /// The Aeron session of each of its runs so far.
    sessions: Vec<i32>,
    next_number: u64,
    received_at: f64,
}

impl Publisher {
    fn note(&mut self, packet: &[u8], feed: Option<u64>, now: f64) {
        if let Some(packet) = Packet::read(packet).filter(|packet| Some(packet.feed) == feed) {
            (self.next_number, self.received_at) = (packet.next_number(), now);
        }
    }
}

#[pymethods]
impl LineReader {
    #[new]
    fn new(messages: usize) -> Self {
        let publisher = Mutex::new(Publisher { sessions: Vec::new(), next_number: 0, received_at: f64::NEG_INFINITY });
        Self { messages, snapshots: Mutex::default(), responses: Mutex::default(), publisher }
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

    fn note(&self, packets: Packets<'_>, feed: Option<u64>, now: f64) -> PyResult<()> {
        let (packets, mut publisher) = (split(&packets)?, lock(&self.publisher));
        packets.for_each(|packet| publisher.note(packet, feed, now));
        Ok(())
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
pub fn poll_current(py: Python<'_>, books: &Books, lines: Vec<Py<LineReader>>, now: f64) -> Option<(u64, u64)> {
    py.detach(|| {
        for line in lines.iter().map(Py::get) {
            drain(|| {
                let (mut feed, mut publisher) = (lock(&books.0), lock(&line.publisher));
                poll(line.messages, |session_id, packet| {
                    let is_known = publisher.sessions.contains(&session_id);
                    if is_known {
                        feed.receive(0, packet);
                        publisher.note(packet, feed.receiver.feed(), now);
                    }
                    is_known
                })
            })?;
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
