//! The link of a simulated client. Its sessions and requests are the real client's, compiled here against a handle
//! that advances virtual time while it waits.

#![allow(clippy::duplicate_mod, reason = "a Python class cannot be generic over the transport")]

#[path = "../client/batch.rs"]
mod batch;
#[path = "../client/lanes.rs"]
mod lanes;
#[path = "../client/read.rs"]
mod read;
#[path = "../client/request.rs"]
mod request;
#[path = "../client/session.rs"]
mod session;

use super::Owned;
use super::clock::{call_clock, is_virtual};
use super::host::{Host, Running, STEPS_PER_SLICE, check_invariants, ended, raise};
use crate::python::call::{catch_panic, lock};
use crate::python::client::link::ClaimFields;
use crate::python::client::{disconnected_error, nanoseconds, order};
use client::error::Error;
use client::link::QUIET_INTERVAL_NS;
use client::transport::Endpoint;
use client::wait::{READ_CHECK_NS, Wait};
use lanes::Lanes;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use read::Read;
use sequencer::client::missed::LastEvent;
use session::Session;
use simulator::environment::transport::{SimulatedConnection as Connection, SimulatedLink};
use simulator::host::{self, FIRST_CLIENT};
use std::ops::{Deref, DerefMut};
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, MutexGuard};

struct Handle {
    link: WorldLink,
    timeout_ns: i64,
    clock_rate: i64,
    /// Runs the venue's services.
    on_alarm: Py<PyAny>,
}

/// One client of a world.
struct WorldLink {
    host: Host,
    client: usize,
    /// The client's clock as of the last lock.
    locked_ns: AtomicI64,
    /// True if a wait has stopped for the world's alarm. The request's next step, which can raise, calls `on_alarm`.
    has_alarm: AtomicBool,
    /// If positive, the timeout of a wait that is left to the program's threads. The request's next step performs it.
    deferred_wait_ns: AtomicI64,
}

/// Exclusive access to a client's link, in a world that has not ended.
struct Guard<'a>(MutexGuard<'a, Owned<Option<Running>>>, usize);

impl Handle {
    fn with<T>(&self, work: impl FnOnce(&mut Guard, i64) -> Result<T, Error>) -> PyResult<T> {
        if self.link.has_alarm.load(Ordering::Relaxed) && self.link.has_alarm.swap(false, Ordering::Relaxed) {
            Python::attach(|py| self.on_alarm.call0(py).map(drop))?;
        }
        if self.link.deferred_wait_ns.load(Ordering::Relaxed) > 0 {
            self.wait_among_threads()?;
        }
        self.link.with(work).map_err(raise)
    }

    #[cold]
    fn wait_among_threads(&self) -> PyResult<()> {
        let arguments = (self.link.client, self.link.deferred_wait_ns.swap(0, Ordering::Relaxed));
        match is_virtual() {
            true => Python::attach(|py| call_clock("wait_for_client", arguments.into_pyobject(py)?, None).map(drop)),
            false => Ok(()),
        }
    }

    /// Converts virtual seconds to a time on the client's clock.
    fn nanoseconds(&self, seconds: f64) -> i64 {
        nanoseconds(seconds * self.clock_rate as f64)
    }

    fn check_sender(&self) -> PyResult<()> {
        Ok(())
    }

    fn waits(&self) -> bool {
        true
    }

    /// Does nothing: the simulator counts notices instead of logging them.
    fn log_notices(&self, _: Python) -> PyResult<()> {
        Ok(())
    }
}

impl WorldLink {
    fn lock(&self) -> Result<Guard<'_>, Error> {
        let world = lock(&self.host.0);
        self.locked_ns.store(world.0.as_ref().ok_or_else(ended)?.host.client_clock_ns(), Ordering::Relaxed);
        Ok(Guard(world, self.client))
    }

    fn now_ns(&self) -> i64 {
        drop(self.lock());
        self.locked_ns.load(Ordering::Relaxed)
    }

    fn with<T>(&self, work: impl FnOnce(&mut Guard, i64) -> Result<T, Error>) -> Result<T, Error> {
        let mut link = self.lock()?;
        let result = catch_panic(|| Ok(work(&mut link, self.locked_ns.load(Ordering::Relaxed))));
        link.venue().observe(self.client);
        result.map_err(|panic| Error::System(panic.message))?
    }

    /// Steps the world until the wait is over, and returns true. Returns false after a slice, for an alarm, or
    /// if the wait is deferred.
    fn wait(&self, wait: &mut Wait, _slice_ns: i64) -> Result<bool, Error> {
        self.with(|link, now_ns| {
            if link.running().has_threads && is_virtual() {
                let is_over = wait.check(link, now_ns)?;
                let timeout_ns = (wait.recheck_ns(now_ns) / link.venue().clock_rate()).max(1);
                self.deferred_wait_ns.store(if is_over { 0 } else { timeout_ns }, Ordering::Relaxed);
                return Ok(is_over);
            }
            for _ in 0..STEPS_PER_SLICE {
                let venue = link.venue();
                check_invariants(venue)?;
                if venue.is_alarm_due() {
                    self.has_alarm.store(true, Ordering::Relaxed);
                    break;
                }
                let recheck_ns = wait.recheck_ns(venue.client_clock_ns()).min(QUIET_INTERVAL_NS);
                venue.step_until(venue.now_ns() + (recheck_ns / venue.clock_rate()).max(1));
                let now_ns = venue.client_clock_ns();
                if wait.check(link, now_ns)? {
                    return Ok(true);
                }
            }
            Ok(false)
        })
    }

    fn wait_if_imminent(&self, _: &mut Wait) -> Result<bool, Error> {
        Ok(false)
    }
}

impl Guard<'_> {
    fn venue(&mut self) -> &mut dyn host::Host {
        &mut *self.running().host
    }

    fn running(&mut self) -> &mut Running {
        self.0.0.as_mut().expect("the world has not ended")
    }
}

impl Deref for Guard<'_> {
    type Target = SimulatedLink;

    fn deref(&self) -> &SimulatedLink {
        self.0.0.as_ref().expect("the world has not ended").host.link(self.1)
    }
}

impl DerefMut for Guard<'_> {
    fn deref_mut(&mut self) -> &mut SimulatedLink {
        let client = self.1;
        self.venue().link_mut(client)
    }
}

#[pyclass(frozen, module = "seriatim._core.simulator")]
pub struct Link(Arc<Handle>);

impl Link {
    fn arm(&self, waits: &[Wait]) -> PyResult<()> {
        self.0.with(|link, now_ns| {
            let timeout_ns = waits.iter().map(|wait| wait.recheck_ns(now_ns)).min().unwrap_or(i64::MAX);
            let Running { host, poller, .. } = link.running();
            poller.arm(&mut **host, self.0.link.client, timeout_ns);
            Ok(())
        })
    }
}

#[pymethods]
impl Link {
    #[classattr]
    #[pyo3(name = "READ")]
    fn read_class(py: Python) -> Bound<pyo3::types::PyType> {
        py.get_type::<Read>()
    }

    #[new]
    fn new(host: &Host, client: usize, on_alarm: Py<PyAny>) -> PyResult<Self> {
        let settings = host.with(|Running { host, .. }| {
            (client < host.clients()).then(|| (host.link(client).config().timeout_ns, host.clock_rate()))
        })?;
        let (timeout_ns, clock_rate) =
            settings.ok_or_else(|| PyValueError::new_err("no such client; use venue.client()"))?;
        let link = WorldLink {
            host: host.share(),
            client,
            locked_ns: AtomicI64::new(0),
            has_alarm: false.into(),
            deferred_wait_ns: 0.into(),
        };
        Ok(Self(Arc::new(Handle { link, timeout_ns, clock_rate, on_alarm })))
    }

    fn open(&self) -> PyResult<bool> {
        self.0.with(|link, now_ns| Ok((!link.is_open()).then(|| link.open(now_ns)).is_some()))
    }

    fn close(&self) -> PyResult<()> {
        self.0.with(|link, _| {
            link.running().poller.disarm(self.0.link.client);
            link.close();
            Ok(())
        })
    }

    fn session(&self, claim: ClaimFields, last_event: Option<(u64, u32)>) -> PyResult<Session> {
        let (claim, last_event) = (claim.try_into()?, last_event.map(|(number, epoch)| LastEvent { number, epoch }));
        let slot = self.0.with(|link, _| Ok(link.venue().add_session(self.0.link.client, claim, last_event)))?;
        Ok(Session::new(&self.0, slot))
    }

    fn lanes(this: Py<Self>) -> Lanes {
        Lanes::new(this)
    }

    fn fileno(&self) -> i64 {
        FIRST_CLIENT + self.0.link.client as i64
    }

    fn clear(&self) -> PyResult<()> {
        self.0.link.host.with(|it| it.poller.disarm(self.0.link.client))
    }

    fn watch_stream(&self, stream: &Read) -> PyResult<()> {
        self.0.with(|link, _| {
            let timeout_ns = match link.stream_status(stream.id) {
                _ if link.is_read_ready(stream.id) => 0,
                Some(status) if status.is_served => i64::MAX,
                _ => READ_CHECK_NS,
            };
            let Running { host, poller, .. } = link.running();
            poller.disarm(self.0.link.client);
            poller.arm(&mut **host, self.0.link.client, timeout_ns);
            Ok(())
        })
    }

    fn wake(&self, read: &Read) {
        read.is_woken.store(true, Ordering::Relaxed);
    }

    #[getter]
    fn is_connected(&self) -> PyResult<bool> {
        self.0.with(|link, _| Ok(link.is_connected()))
    }

    #[getter]
    fn is_forked(&self) -> bool {
        false // a child has its own copy of the whole venue
    }

    #[getter]
    fn has_fallback(&self) -> PyResult<bool> {
        self.0.with(|link, _| Ok(link.config().has_fallback))
    }

    #[getter]
    fn is_on_fallback(&self) -> PyResult<bool> {
        self.0.with(|link, _| Ok(link.endpoint() == Some(Endpoint::FallbackNode)))
    }
}
