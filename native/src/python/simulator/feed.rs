//! The production feed reader, over queues that simulated publishers fill.

use super::Owned;
use crate::python::call::lock;
use crate::python::error::exception;
use crate::python::marketdata::{Books, Packets, SharedBooks, outcome, seconds, split};
use marketdata::reader::FeedReader;
use marketdata::reader::liveness::Liveness;
use marketdata::reader::queues::{Port, QueueTransport};
use marketdata::reader::transport::{LineChannels, Stream};
use pyo3::prelude::*;
use std::sync::{Arc, Mutex};

// SAFETY: a reader's reference counts are reachable only through it, so they move with it.
unsafe impl Send for Owned<FeedReader<QueueTransport>> {}

#[pyclass(frozen, module = "seriatim._core.simulator")]
pub struct QueueReader {
    books: Books,
    reader: Mutex<Owned<FeedReader<QueueTransport>>>,
    /// A copy for the queries that `take` makes during a poll.
    liveness: Mutex<Liveness>,
}

fn channel_of(publisher: usize) -> String {
    format!("simulated publisher {}", publisher + 1)
}

impl QueueReader {
    fn with<T>(&self, work: impl FnOnce(&mut FeedReader<QueueTransport>) -> T) -> PyResult<T> {
        let busy = |_| exception("ConfigError", ("this receiver is being polled further up the stack",));
        Ok(work(&mut self.reader.try_lock().map_err(busy)?.0))
    }

    fn with_port<T>(&self, publisher: usize, work: impl FnOnce(&Port) -> T) -> PyResult<T> {
        self.with(|reader| work(&reader.transport.port(&channel_of(publisher))))
    }
}

#[pymethods]
impl QueueReader {
    #[new]
    fn new(books: &Books, publishers: usize, asks: bool, gap_max: Option<u64>) -> Self {
        let line = |channel: String| LineChannels { requests: asks.then(|| channel.clone()), channel, response: None };
        let lines = (0..publishers).map(channel_of).map(line).collect();
        let mut reader = FeedReader::new(QueueTransport::default(), lines, gap_max);
        reader.open(0);
        let liveness = Mutex::new(reader.liveness().clone());
        Self { books: Books(Arc::clone(&books.0)), reader: Mutex::new(Owned(reader)), liveness }
    }

    fn send(&self, publisher: usize, packets: Packets<'_>) -> PyResult<()> {
        let packets = split(&packets)?;
        self.with_port(publisher, |port| packets.for_each(|packet| port.send(Stream::Messages, 0, packet)))
    }

    fn send_snapshot(&self, publisher: usize, packets: Packets<'_>) -> PyResult<()> {
        let packets = split(&packets)?;
        self.with_port(publisher, |port| packets.for_each(|packet| port.send(Stream::Snapshots, 0, packet)))
    }

    fn respond(&self, publisher: usize, packets: Packets<'_>) -> PyResult<()> {
        let packets = split(&packets)?;
        self.with_port(publisher, |port| packets.for_each(|packet| port.respond(packet)))
    }

    fn takes_snapshots(&self, publisher: usize) -> PyResult<bool> {
        self.with_port(publisher, |port| port.has_subscriber(Stream::Snapshots))
    }

    fn take_requests(&self, publisher: usize) -> PyResult<Vec<Vec<u8>>> {
        self.with_port(publisher, Port::take_requests)
    }

    fn poll(&self, take: Option<Py<PyAny>>, now_ns: i64) -> PyResult<i64> {
        self.with(|reader| {
            let mut books = SharedBooks::new(&self.books.0, take.as_ref());
            let result = reader.poll(&mut books, now_ns);
            lock(&self.liveness).copy_from(reader.liveness());
            outcome((result, books.error.take())).map(|()| reader.due_ns())
        })?
    }

    fn close(&self) {
        lock(&self.liveness).end();
    }

    #[getter]
    fn requests_sent(&self) -> u64 {
        lock(&self.liveness).requests_sent
    }

    fn live_publishers(&self, now_ns: i64) -> usize {
        lock(&self.liveness).live_publishers(now_ns)
    }

    fn is_silent(&self, now_ns: i64) -> bool {
        lock(&self.liveness).is_silent(now_ns)
    }

    fn lag_s(&self, now_ns: i64) -> f64 {
        seconds(lock(&self.books.0).lag_ns(now_ns))
    }

    fn is_current(&self, now_ns: i64) -> bool {
        lock(&self.liveness).is_current(lock(&self.books.0).current_lag_ns(now_ns), now_ns)
    }

    fn explain(&self, channels: &str, now_ns: i64) -> String {
        lock(&self.liveness).explain(&lock(&self.books.0), channels, "the simulator", now_ns)
    }
}
