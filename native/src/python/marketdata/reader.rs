//! A receiver's feed reader over Aeron.

use super::books::{Books, seconds};
use super::shared_books::SharedBooks;
use crate::python::call::lock;
use crate::python::callback::call_in_module;
use crate::python::error::exception;
use crate::python::waiter::Waiter;
use client_io::feed::{AeronFeed, ConnectError, steady_ns};
use marketdata::reader::liveness::Liveness;
use marketdata::reader::transport::LineChannels;
use marketdata::reader::{FeedChanged, LineState, Notice, Opening};
use pyo3::exceptions::PyOSError;
use pyo3::prelude::*;
use pyo3::types::PyByteArray;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, TryLockError};
use std::time::Duration;

/// A connect lets Python's signal handlers run this often.
const OPEN_SLICE: Duration = Duration::from_millis(50);

/// The channels of the feed, of the requests and of the responses.
type Channels = (String, Option<String>, Option<String>);

#[pyclass(frozen, module = "seriatim._core.marketdata")]
pub struct Reader {
    books: Books,
    aeron_dir: String,
    gap_max: Option<u64>,
    /// `None` before the connect and after the close. Nobody waits for this lock, which is held while `take` runs.
    feed: Mutex<Option<AeronFeed>>,
    /// A copy for queries. It is locked only with the GIL, so that a fork never finds it locked.
    liveness: Mutex<Liveness>,
    is_closed: AtomicBool,
}

impl Reader {
    /// Runs `work` on the feed's slot. If another thread or a callback has closed the reader meanwhile, it completes
    /// that close.
    fn with_slot<T>(&self, py: Python<'_>, work: impl FnOnce(&mut Option<AeronFeed>) -> T) -> PyResult<T> {
        let mut slot = match self.feed.try_lock() {
            Ok(slot) => slot,
            Err(TryLockError::Poisoned(poisoned)) => poisoned.into_inner(),
            Err(TryLockError::WouldBlock) => {
                let text = "this receiver is being polled, by another thread or further up the stack";
                return Err(PyErr::from_value(call_in_module(py, "seriatim.aeron", "BusyError", (text,))?));
            }
        };
        let result = work(&mut slot);
        if let Some(feed) = slot.take_if(|_| self.is_closed.load(Ordering::Relaxed)) {
            py.detach(|| drop(feed));
        }
        Ok(result)
    }

    /// Runs `work` on the feed, if there is one.
    fn with<T: Default>(&self, py: Python<'_>, work: impl FnOnce(&mut AeronFeed) -> T) -> PyResult<T> {
        self.with_slot(py, |slot| slot.as_mut().map(work).unwrap_or_default())
    }
}

#[pymethods]
impl Reader {
    #[new]
    fn new(books: &Books, aeron_dir: String, gap_max: Option<u64>) -> Self {
        let (feed, liveness, is_closed) = Default::default();
        Self { books: Books(Arc::clone(&books.0)), aeron_dir, gap_max, feed, liveness, is_closed }
    }

    fn connect(&self, py: Python<'_>, channels: Vec<Channels>, waiter: &Waiter) -> PyResult<()> {
        let (dir, wakeup) = (Path::new(&self.aeron_dir), waiter.wakeup());
        let connected = py.detach(|| AeronFeed::connect(dir, line_channels(channels), self.gap_max, wakeup));
        let mut feed = connected.map_err(|error| match error {
            ConnectError::NoDriver(text) => exception("ConfigError", (text,)),
            ConnectError::System(text) => PyOSError::new_err(text),
        })?;
        loop {
            match py.detach(|| feed.open(OPEN_SLICE)) {
                Opening::Pending => py.check_signals()?,
                Opening::Done => break,
                Opening::Refused(text) => return Err(exception("ConfigError", (text,))),
            }
        }
        lock(&self.liveness).copy_from(feed.reader.liveness());
        self.with_slot(py, |slot| *slot = Some(feed))
    }

    fn set_channels(&self, py: Python<'_>, channels: Vec<Channels>) -> PyResult<()> {
        self.with(py, |feed| py.detach(|| feed.reader.set_channels(line_channels(channels))))
    }

    fn poll(&self, py: Python<'_>, take: Option<Py<PyAny>>, announces: bool) -> PyResult<Option<Vec<Warning>>> {
        let polled = self.with(py, |feed| {
            let polled = py.detach(|| {
                if announces {
                    feed.announce();
                }
                let mut books = SharedBooks::new(&self.books.0, take.as_ref());
                (feed.poll(&mut books), books.error)
            });
            if !self.is_closed.load(Ordering::Relaxed) {
                lock(&self.liveness).copy_from(feed.reader.liveness());
            }
            Some(outcome(polled).map(|()| feed.reader.take_notices()))
        })?;
        let notices = polled.transpose()?.filter(|notices| !notices.is_empty());
        Ok(notices.map(|notices| notices.into_iter().map(warning).collect()))
    }

    fn arm(&self, py: Python<'_>) -> PyResult<()> {
        self.with(py, |feed| feed.arm(Duration::MAX))
    }

    fn wait(&self, py: Python<'_>, timeout_s: f64) -> PyResult<()> {
        let wakeup = self.with(py, |feed| {
            feed.arm(Duration::try_from_secs_f64(timeout_s.max(0.0)).unwrap_or(Duration::MAX));
            Some(Arc::clone(feed.wakeup()))
        })?;
        py.detach(|| wakeup.inspect(|wakeup| wakeup.wait()));
        Ok(())
    }

    fn poll_history<'py>(&self, py: Python<'py>) -> PyResult<Option<Bound<'py, PyByteArray>>> {
        let history = self.with(py, |feed| py.detach(|| feed.reader.poll_history(steady_ns())))?;
        Ok(history.map(|history| PyByteArray::new(py, &history)))
    }

    fn end_history(&self, py: Python<'_>) -> PyResult<()> {
        self.with(py, |feed| feed.reader.end_history())
    }

    fn close(&self, py: Python<'_>) {
        self.is_closed.store(true, Ordering::Relaxed);
        lock(&self.liveness).end();
        self.with(py, |_| ()).ok(); // a poll in progress closes the feed when it ends
    }

    fn lines(&self, py: Python<'_>) -> PyResult<Vec<(u32, u64, bool, u32)>> {
        let fields = |line: LineState| (line.index, line.next_number, line.is_evicted, line.request_streams);
        self.with(py, |feed| feed.reader.line_states().into_iter().map(fields).collect())
    }

    #[getter]
    fn requests_sent(&self) -> u64 {
        lock(&self.liveness).requests_sent
    }

    #[getter]
    fn live_publishers(&self) -> usize {
        lock(&self.liveness).live_publishers(steady_ns())
    }

    #[getter]
    fn is_silent(&self) -> bool {
        lock(&self.liveness).is_silent(steady_ns())
    }

    #[getter]
    fn lag_s(&self, py: Python<'_>) -> f64 {
        seconds(self.books.with(py, |books| books.lag_ns(steady_ns())))
    }

    #[getter]
    fn is_current(&self, py: Python<'_>) -> bool {
        let (lag_ns, now_ns) = (self.books.with(py, |books| books.current_lag_ns(steady_ns())), steady_ns());
        lock(&self.liveness).is_current(lag_ns, now_ns)
    }

    fn explain(&self, py: Python<'_>, channels: &str) -> String {
        let liveness = lock(&self.liveness).clone();
        self.books.with(py, |books| liveness.explain(books, channels, &self.aeron_dir, steady_ns()))
    }
}

/// A notice's kind, and the channel and the reason of a publisher that is skipped.
type Warning = (&'static str, String, String);

fn warning(notice: Notice) -> Warning {
    match notice {
        Notice::Skipped { channel, reason } => ("skipped", channel, reason),
        Notice::DriverLost => ("driver lost", String::new(), String::new()),
        Notice::DriverFound => ("driver found", String::new(), String::new()),
    }
}

/// Raises the error of a poll's `take`, or else its own.
pub fn outcome((result, error): (Result<(), FeedChanged>, Option<PyErr>)) -> PyResult<()> {
    error.map_or_else(|| result.map_err(|FeedChanged(text)| exception("FeedChanged", (text,))), Err)
}

fn line_channels(channels: Vec<Channels>) -> Vec<LineChannels> {
    channels.into_iter().map(|(channel, requests, response)| LineChannels { channel, requests, response }).collect()
}
