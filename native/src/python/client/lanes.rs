//! The requests and reads that asyncio tasks await on one link. `seriatim.client._waiters` has the coroutines.

use super::Link;
use super::read::Read;
use super::request::Request;
use crate::python::callback::{call_method, call_python};
use crate::python::client::goal::Goal;
use crate::python::client::read_values::WokenReads;
use crate::python::gil_cell::GilCell;
use crate::python::simulator::clock::clock_id;
use client::reader::ReadId;
use pyo3::exceptions::PyException;
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use pyo3::{PyTraverseError, PyVisit, intern};
use std::cell::{Ref, RefMut};
use std::collections::BTreeMap;
use std::mem::take;

/// Maximum number of consecutive requests that complete without yielding to the event loop, so that a busy task neither
/// starves others nor evades a timeout.
const IMMEDIATE_MAX: u32 = 16;

/// A kind of request. Those of one lane complete or time out in the order in which they began, so a check stops at the
/// first that is not complete, however many wait.
#[derive(Clone, Copy, PartialEq)]
struct Lane {
    goal: Goal,
    timeout_s: Option<f64>,
}

const SEND: Lane = Lane { goal: Goal::Send, timeout_s: None };
const RESPONSE: Lane = Lane { goal: Goal::Response, timeout_s: None };

/// A request that a task awaits.
struct Waiter {
    request: Py<Request>,
    /// Its lane, and its ticket there.
    queued: Option<(Lane, u64)>,
    /// The future on which the task is suspended, and a ticket that orders it.
    suspended: Option<(u64, Py<PyAny>)>,
}

/// A request's address.
type Key = usize;

fn key(request: &Bound<Request>) -> Key {
    request.as_ptr().addr()
}

#[derive(Default)]
struct Waiters {
    by_request: BTreeMap<Key, Waiter>,
    /// The lanes that are not empty, the oldest first, each with its requests by ticket.
    lanes: Vec<(Lane, BTreeMap<u64, Key>)>,
    tickets: u64,
    /// The number of suspended tasks.
    suspended: usize,
}

impl Waiters {
    /// Returns the first request of a lane whose ticket is above `after`, and that ticket.
    fn next<'py>(&self, py: Python<'py>, lane: Lane, after: u64) -> Option<(u64, Bound<'py, Request>)> {
        let (ticket, key) = self.lanes.iter().find(|(it, _)| *it == lane)?.1.range(after + 1..).next()?;
        Some((*ticket, self.by_request[key].request.bind(py).clone()))
    }

    fn lane_of(&self, key: Key) -> Option<Lane> {
        Some(self.by_request.get(&key)?.queued?.0)
    }

    fn enqueue(&mut self, key: Key, lane: Lane) {
        let Some(waiter) = self.by_request.get_mut(&key) else { return };
        self.tickets += 1;
        waiter.queued = Some((lane, self.tickets));
        match self.lanes.iter_mut().find(|(it, _)| *it == lane) {
            Some((_, queue)) => _ = queue.insert(self.tickets, key),
            None => self.lanes.push((lane, BTreeMap::from([(self.tickets, key)]))),
        }
    }

    fn dequeue(&mut self, key: Key) {
        if let Some((lane, ticket)) = self.by_request.get_mut(&key).and_then(|waiter| waiter.queued.take()) {
            self.lanes.retain_mut(|(it, queue)| *it != lane || queue.remove(&ticket).is_none() || !queue.is_empty());
        }
    }

    fn take_future(&mut self, key: Key) -> Option<Py<PyAny>> {
        let (_, future) = self.by_request.get_mut(&key)?.suspended.take()?;
        self.suspended -= 1;
        Some(future)
    }
}

#[pyclass(frozen, module = "seriatim._core.client")]
pub struct Lanes {
    link: Py<Link>,
    state: GilCell<State>,
}

#[derive(Default)]
struct State {
    event_loop: Option<Py<PyAny>>,
    /// The clock of that loop. A program in virtual time suspends the loop within which it runs.
    clock: usize,
    waiters: Waiters,
    /// The future of each awaited read. The link names those that are ready, so the others cost nothing meanwhile.
    reads: BTreeMap<ReadId, Py<PyAny>>,
    woken_reads: WokenReads,
    immediate_count: u32,
    is_check_scheduled: bool,
}

#[inline]
fn state<'a>(this: &'a Bound<Lanes>) -> Ref<'a, State> {
    this.get().state.borrow(this.py())
}

#[inline]
fn state_mut<'a>(this: &'a Bound<Lanes>) -> RefMut<'a, State> {
    this.get().state.borrow_mut(this.py())
}

impl Lanes {
    pub(super) fn new(link: Py<Link>) -> Self {
        Self { link, state: GilCell::default() }
    }

    /// Returns true if the caller runs in the bound loop. Before Python 3.12 `get_running_loop` makes a system call, so
    /// it serves only for loops that do not derive from asyncio's.
    fn is_on_loop(this: &Bound<Self>) -> PyResult<bool> {
        static RUNNING_LOOP: PyOnceLock<Py<PyAny>> = PyOnceLock::new();
        let py = this.py();
        let Some(event_loop) = this.get().event_loop(py) else { return Ok(false) };
        let Some(thread) = event_loop.getattr_opt(intern!(py, "_thread_id"))? else {
            return Ok(call_python(RUNNING_LOOP.import(py, "asyncio", "get_running_loop")?, ())?.is(event_loop));
        };
        // SAFETY: it has no preconditions.
        let is_own_thread = thread.extract().ok() == Some(unsafe { pyo3::ffi::PyThread_get_thread_ident() });
        Ok(is_own_thread && state(this).clock == clock_id())
    }

    /// Schedules a check: a request that has ended, or events that it had reserved, may have blocked another.
    fn check_soon(this: &Bound<Self>) -> PyResult<()> {
        let (py, is_needed) = (this.py(), state(this).waiters.suspended > 0 && !state(this).is_check_scheduled);
        let Some(event_loop) = is_needed.then(|| this.get().event_loop(py)).flatten() else { return Ok(()) };
        if !call_method(&event_loop, intern!(py, "is_closed"), ())?.is_truthy()? {
            state_mut(this).is_check_scheduled = true;
            call_method(&event_loop, intern!(py, "call_soon"), (this.getattr(intern!(py, "check"))?,))?;
        }
        Ok(())
    }

    fn wake_finished(this: &Bound<Self>) -> PyResult<()> {
        let next = |lane, after| state(this).waiters.next(this.py(), lane, after);
        let lanes = Vec::from_iter(state(this).waiters.lanes.iter().map(|(lane, _)| *lane));
        for lane in lanes.into_iter().filter(|lane| *lane != SEND) {
            let mut after = 0;
            while let Some((ticket, request)) = next(lane, after)
                && Self::wake(this, &request)?
                && lane.goal != Goal::Events
            {
                after = ticket;
            }
        }
        while let Some((_, request)) = next(SEND, 0) {
            Self::wake(this, &request)?;
            if state(this).waiters.lane_of(key(&request)) == Some(SEND) {
                break;
            }
        }
        Self::wake_reads(this)
    }

    /// Wakes a request's task if it is complete or has failed. Returns false if the task still waits.
    fn wake(this: &Bound<Self>, request: &Bound<Request>) -> PyResult<bool> {
        let (py, key, it) = (this.py(), key(request), state(this));
        let suspended = it.waiters.by_request.get(&key).and_then(|waiter| waiter.suspended.as_ref());
        let Some(future) = suspended.map(|(_, future)| future.bind(py).clone()) else { return Ok(true) };
        drop(it);
        if call_method(&future, intern!(py, "done"), ())?.is_truthy()? {
            return Ok(true);
        }
        match Self::step(this, request) {
            Ok(false) => return Ok(false),
            Ok(true) => _ = call_method(&future, intern!(py, "set_result"), (py.None(),))?,
            Err(error) if error.is_instance_of::<PyException>(py) => {
                call_method(&future, intern!(py, "set_exception"), (error.into_value(py),))?;
                let waiters = &mut state_mut(this).waiters;
                if waiters.lane_of(key) == Some(SEND) {
                    waiters.dequeue(key);
                }
            }
            Err(error) => return Err(error),
        }
        state_mut(this).waiters.take_future(key); // `future` is another reference
        Ok(true)
    }
}

#[pymethods]
impl Lanes {
    fn __traverse__(&self, visit: PyVisit) -> Result<(), PyTraverseError> {
        self.state.traverse(&visit, |it, visit| {
            let futures = it.waiters.by_request.values().filter_map(|waiter| Some(&waiter.suspended.as_ref()?.1));
            futures.chain(it.reads.values()).chain(&it.event_loop).try_for_each(|object| visit.call(object))
        })
    }

    fn __clear__(this: &Bound<Self>) {
        let objects = take(&mut *state_mut(this));
        drop(objects);
    }

    #[getter(r#loop)]
    fn event_loop<'py>(&self, py: Python<'py>) -> Option<Bound<'py, PyAny>> {
        self.state.borrow(py).event_loop.as_ref().map(|event_loop| event_loop.bind(py).clone())
    }

    #[getter]
    fn has_waits(&self, py: Python) -> bool {
        let it = self.state.borrow(py);
        !it.waiters.lanes.is_empty() || !it.reads.is_empty()
    }

    fn bind(this: &Bound<Self>, event_loop: Py<PyAny>) {
        let (py, mut it) = (this.py(), state_mut(this));
        (it.is_check_scheduled, it.clock) = (false, clock_id());
        let (waiters, others) = (take(&mut it.waiters), (take(&mut it.reads), it.event_loop.replace(event_loop)));
        drop((it, others));
        for key in waiters.lanes.iter().flat_map(|(_, queue)| queue.values()) {
            waiters.by_request[key].request.borrow_mut(py).cancel(py);
        }
    }

    #[pyo3(signature = (request, /))]
    fn completes_at_once(this: &Bound<Self>, request: &Bound<Request>) -> PyResult<bool> {
        let it = state(this);
        if it.immediate_count >= IMMEDIATE_MAX || it.waiters.lanes.iter().any(|(lane, _)| *lane == SEND) {
            return Ok(false);
        }
        drop(it);
        if !Self::is_on_loop(this)? {
            return Ok(false);
        }
        let result = request.try_borrow_mut()?.step(this.py());
        if !matches!(result, Ok(false)) {
            state_mut(this).immediate_count += u32::from(result.is_ok());
            Self::check_soon(this)?;
        }
        result
    }

    fn may_continue(&self, py: Python, is_complete: bool) -> bool {
        let count = &mut self.state.borrow_mut(py).immediate_count;
        let may_continue = is_complete && *count < IMMEDIATE_MAX;
        *count = if may_continue { *count + 1 } else { 0 };
        may_continue
    }

    fn join(this: &Bound<Self>, request: &Bound<Request>, lane: (Goal, Option<f64>)) {
        let timeout_s = lane.1.map(|seconds| seconds.max(0.0)); // NaN would not equal itself
        let waiters = &mut state_mut(this).waiters;
        let waiter = Waiter { request: request.clone().unbind(), queued: None, suspended: None };
        waiters.by_request.insert(key(request), waiter);
        waiters.enqueue(key(request), Lane { goal: lane.0, timeout_s });
    }

    fn step(this: &Bound<Self>, request: &Bound<Request>) -> PyResult<bool> {
        let (py, key, it) = (this.py(), key(request), state(this));
        let is_unsent = it.waiters.lane_of(key) == Some(SEND);
        if is_unsent && !it.waiters.next(py, SEND, 0).is_some_and(|(_, first)| first.is(request)) {
            return Ok(false);
        }
        drop(it);
        let is_complete = request.try_borrow_mut()?.step(py)?;
        if is_unsent && request.try_borrow()?.number != 0 {
            let waiters = &mut state_mut(this).waiters;
            waiters.dequeue(key);
            waiters.enqueue(key, RESPONSE);
        }
        Ok(is_complete)
    }

    fn suspend(this: &Bound<Self>, request: &Bound<Request>, future: Py<PyAny>) {
        let mut it = state_mut(this);
        let (earlier, waiters) = (it.waiters.take_future(key(request)), &mut it.waiters);
        if let Some(waiter) = waiters.by_request.get_mut(&key(request)) {
            waiters.tickets += 1;
            waiters.suspended += 1;
            waiter.suspended = Some((waiters.tickets, future));
        }
        drop((it, earlier));
    }

    fn leave(this: &Bound<Self>, request: &Bound<Request>) -> PyResult<()> {
        let (key, mut it) = (key(request), state_mut(this));
        it.waiters.dequeue(key);
        let objects = (it.waiters.take_future(key), it.waiters.by_request.remove(&key));
        drop((it, objects));
        Self::check_soon(this)
    }

    fn join_read(this: &Bound<Self>, read: &Read, future: Py<PyAny>) -> PyResult<()> {
        let mut it = state_mut(this);
        let (waker, earlier) = (it.woken_reads.waker(read.id), it.reads.insert(read.id, future));
        drop((it, earlier));
        read.set_waker(waker)
    }

    fn leave_read(this: &Bound<Self>, read: &Read) {
        let future = state_mut(this).reads.remove(&read.id);
        drop(future);
    }

    fn arm(this: &Bound<Self>) -> PyResult<()> {
        let (py, it) = (this.py(), state(this));
        let firsts = Vec::from_iter(it.waiters.lanes.iter().filter_map(|(lane, _)| it.waiters.next(py, *lane, 0)));
        drop(it);
        let waits = firsts.iter().filter_map(|(_, request)| request.try_borrow().map(|it| it.wait).transpose());
        this.get().link.get().arm(&waits.collect::<Result<Vec<_>, _>>()?)
    }

    fn check(this: &Bound<Self>) -> PyResult<()> {
        state_mut(this).is_check_scheduled = false;
        this.get().link.get().clear()?;
        Self::wake_finished(this)?;
        if state(this).waiters.suspended > 0 || !state(this).reads.is_empty() {
            Self::arm(this)?;
            Self::wake_finished(this)?;
        }
        Ok(())
    }

    fn wake_reads(this: &Bound<Self>) -> PyResult<()> {
        let (py, woken) = (this.py(), state(this).woken_reads.take());
        for id in woken {
            let future = state_mut(this).reads.remove(&id);
            if let Some(future) = future.map(|future| future.into_bound(py))
                && !call_method(&future, intern!(py, "done"), ())?.is_truthy()?
            {
                call_method(&future, intern!(py, "set_result"), (py.None(),))?;
            }
        }
        Ok(())
    }

    fn wake_all(this: &Bound<Self>) -> PyResult<()> {
        let (py, mut it) = (this.py(), state_mut(this));
        while let Some((_, request)) = it.waiters.next(py, SEND, 0) {
            it.waiters.dequeue(key(&request));
        }
        let ticket = |waiter: &Waiter| Some((waiter.suspended.as_ref()?.0, waiter.request.bind(py).clone()));
        let suspended = BTreeMap::from_iter(it.waiters.by_request.values().filter_map(ticket));
        drop(it);
        suspended.values().try_for_each(|request| Self::wake(this, request).map(drop))?;
        Self::wake_reads(this)
    }
}
