//! A client call in progress, from its start until the program has its events.
//!
//! Events stay in the session's queue until [`Request::finish`], which keeps a reference to them. If an exception such
//! as `KeyboardInterrupt` is raised before the caller has the result, [`Request::cancel`] puts them back.
//!
//! The simulator compiles this file, `batch.rs`, `lanes.rs`, `read.rs` and `session.rs` too, with its own `Handle`,
//! `Guard` and `Link`.

use super::order::Body;
use super::session::OwnedSlot;
use super::{Guard, Handle, disconnected_error, raise};
use crate::python::buffer::bytes_of;
use crate::python::error::exception;
use client::config::MS_NS;
use client::error::{Error, NOT_SENT};
use client::event_queue::{Position, Reservation};
use client::wait::{Goal, Wait};
use engine::rows::EventRow;
use pyo3::prelude::*;
use pyo3::types::PyByteArray;
use std::cell::Cell;
use std::sync::Arc;

const ROW_BYTES: usize = size_of::<EventRow>();
/// Interval at which a blocking call runs Python's signal handlers, unless it is parked.
pub(super) const SIGNAL_INTERVAL_NS: i64 = 10 * MS_NS;

thread_local! {
    /// The session and the reservation of the call within which this thread runs signal handlers.
    static INTERRUPTED: Cell<Option<(*const OwnedSlot, Reservation)>> = const { Cell::new(None) };
}

/// The step that follows a request's wait.
pub(super) enum NextStep {
    Nothing,
    Send {
        body: Body,
        awaits_response: bool,
    },
    /// Take up to this many events.
    Events(usize),
    Reserved(Reservation),
}

#[pyclass(module = "seriatim._core.client")]
pub struct Request {
    handle: Arc<Handle>,
    session: Option<Arc<OwnedSlot>>,
    /// `None` once the wait has ended. A wait for events is kept, because another call may take them first.
    pub(super) wait: Option<Wait>,
    /// True if the last step left nothing to wait for.
    is_over: bool,
    next_step: NextStep,
    /// The command's number; 0 until it is sent.
    #[pyo3(get)]
    pub(super) number: u64,
    taken: Option<(Py<PyByteArray>, Vec<Position>)>,
}

impl Request {
    pub(super) fn for_link(handle: &Arc<Handle>, goal: Goal, timeout_ns: i64) -> Self {
        let wait = Some(Wait::new(goal, timeout_ns, handle.link.now_ns()));
        Self {
            handle: Arc::clone(handle),
            session: None,
            wait,
            is_over: false,
            next_step: NextStep::Nothing,
            number: 0,
            taken: None,
        }
    }

    #[inline]
    pub(super) fn for_session(session: &Arc<OwnedSlot>, goal: Goal, timeout_ns: i64, next_step: NextStep) -> Self {
        let mut request = Self::for_link(&session.handle, goal, timeout_ns);
        (request.session, request.next_step) = (Some(Arc::clone(session)), next_step);
        request
    }

    /// Checks the wait, and sends the command when the window has capacity. Returns true once there is nothing to wait
    /// for.
    #[inline]
    fn advance(
        wait: &mut Option<Wait>,
        next_step: &mut NextStep,
        number: &mut u64,
        handle: &Handle,
        link: &mut Guard,
        now_ns: i64,
    ) -> Result<bool, Error> {
        let Some(current) = wait else { return Ok(true) };
        let is_over = current.check(link, now_ns)?;
        match (&*next_step, current.goal) {
            (NextStep::Send { body, awaits_response }, Goal::Capacity(slot, _)) if is_over => {
                *number = link.push_body(slot, body)?.expect("the window has capacity");
                link.flush();
                let reservation = awaits_response.then(|| link.reserve(slot, *number));
                *wait = reservation
                    .map(|reservation| Wait::new(Goal::Response(slot, reservation), handle.timeout_ns, now_ns));
                *next_step = reservation.map_or(NextStep::Nothing, NextStep::Reserved);
            }
            (_, Goal::Capacity(slot, _)) if !handle.waits() => {
                let session = link.session(slot);
                return Err(if session.is_logged_on() { session.capacity_error() } else { disconnected_error() });
            }
            (_, Goal::Events(slot))
                if !handle.waits() && !link.session(slot).is_logged_on() && link.session(slot).events().is_empty() =>
            {
                return Err(disconnected_error());
            }
            (_, Goal::Response(slot, _)) if !is_over && !handle.waits() && !link.session(slot).is_logged_on() => {
                return Err(link.report_unknown(slot, *number, disconnected_error().to_string()));
            }
            (_, Goal::Acknowledged(slot, _) | Goal::Outcome(slot, _) | Goal::NextEvents(slot))
                if !is_over && !handle.waits() && !link.session(slot).is_logged_on() =>
            {
                return Err(disconnected_error());
            }
            (_, Goal::LoggedOn(_)) if !handle.waits() && link.connection().is_none() => {
                return Err(disconnected_error());
            }
            (_, goal) if goal.needs_recheck() => return Ok(is_over),
            _ if is_over => *wait = None,
            _ => {}
        }
        Ok(wait.is_none())
    }

    /// Takes one step without waiting, and logs the link's notices.
    #[inline]
    fn try_step(&mut self, py: Python) -> PyResult<bool> {
        let Self { handle, wait, next_step, number, .. } = self;
        let (result, has_notices) = handle.with(|link, now_ns| {
            Ok((Self::advance(wait, next_step, number, handle, link, now_ns), !link.notices.is_empty()))
        })?;
        let is_over = result.map_err(|error| self.raise(error))?;
        self.is_over = is_over;
        if has_notices {
            self.handle.log_notices(py)?;
        }
        Ok(is_over)
    }

    /// Blocks until there is nothing to wait for.
    #[inline]
    pub(super) fn block(&mut self, py: Python) -> PyResult<()> {
        while !self.is_over && !self.try_step(py)? {
            self.check_deadlock()?;
            let Self { handle, wait: Some(wait), next_step, .. } = self else { break };
            match py.detach(|| handle.link.wait(wait, SIGNAL_INTERVAL_NS)) {
                // Another thread may use up the send capacity or take the events before the next step does.
                Ok(true) if matches!(next_step, NextStep::Send { .. }) || wait.goal.needs_recheck() => {}
                Ok(true) => self.wait = None,
                Ok(false) => self.run_signal_handlers(py)?,
                Err(error) => return Err(self.raise(error)),
            }
        }
        Ok(())
    }

    fn run_signal_handlers(&self, py: Python) -> PyResult<()> {
        let outer = INTERRUPTED.get();
        if let (NextStep::Reserved(reservation), Some(session)) = (&self.next_step, &self.session) {
            INTERRUPTED.set(Some((Arc::as_ptr(session), *reservation)));
        }
        let result = py.check_signals();
        INTERRUPTED.set(outer);
        result
    }

    /// Fails if a signal handler waits for events that follow the response of the call that it has interrupted.
    fn check_deadlock(&self) -> PyResult<()> {
        let (Some((interrupted, reservation)), Some(session)) = (INTERRUPTED.get(), &self.session) else {
            return Ok(());
        };
        let awaits_events = self.wait.is_some_and(|wait| matches!(wait.goal, Goal::Events(_) | Goal::NextEvents(_)));
        let is_blocked = |link: &mut Guard, _| Ok(link.session(session.slot).events().reserved(reservation) > 0);
        if awaits_events && std::ptr::eq(interrupted, Arc::as_ptr(session)) && self.handle.with(is_blocked)? {
            let text = "a signal handler cannot wait for events that follow the response of the call that it has \
                        interrupted; use call in the handler, or wait after it has returned";
            return Err(exception("ConcurrentUse", (text,)));
        }
        Ok(())
    }

    /// Converts an error. `Disconnected` has several causes, so it states whether the request's command was sent.
    #[cold]
    fn raise(&self, error: Error) -> PyErr {
        if !matches!(error, Error::NotConnected | Error::TakenOver(_) | Error::Disconnected(_)) {
            return raise(error);
        }
        match (&self.next_step, self.number) {
            (NextStep::Send { .. }, _) if !error.to_string().ends_with(NOT_SENT) => {
                raise(Error::Disconnected(format!("{error}. {NOT_SENT}")))
            }
            (_, 0) => raise(error),
            (_, number) => exception(
                "Disconnected",
                (format!("{error}. Command {number} may or may not have been executed"), number),
            ),
        }
    }

    fn release(&mut self) {
        if let (NextStep::Reserved(reservation), Some(session)) =
            (std::mem::replace(&mut self.next_step, NextStep::Nothing), &self.session)
            && let Ok(mut link) = self.handle.link.lock()
        {
            link.release(session.slot, reservation);
        }
    }
}

#[pymethods]
impl Request {
    pub(super) fn step(&mut self, py: Python) -> PyResult<bool> {
        let is_unsent = matches!(self.next_step, NextStep::Send { .. });
        if !self.try_step(py)?
            && is_unsent
            && let Some(wait) = &mut self.wait
            && self.handle.link.wait_if_imminent(wait).map_err(|error| self.raise(error))?
        {
            self.wait = None;
        }
        Ok(self.is_over || self.wait.is_none())
    }

    #[pyo3(name = "wait")]
    fn wait_for_events(&mut self, py: Python) -> PyResult<bool> {
        self.block(py)?;
        let Some(session) = &self.session else { return Ok(false) };
        self.handle.with(|link, _| Ok(link.session(session.slot).events().available(1) > 0))
    }

    fn finish<'py>(&mut self, py: Python<'py>) -> PyResult<Option<Bound<'py, PyByteArray>>> {
        self.block(py)?;
        let Some(OwnedSlot { handle, slot }) = self.session.as_deref() else { return Ok(None) };
        let (mut positions, next_step) = (Vec::new(), &self.next_step);
        // Creating a bytearray runs no Python code.
        let rows = handle.with(|link, _| {
            let events = link.session(*slot).events();
            let count = match next_step {
                NextStep::Events(limit) => events.available(*limit),
                NextStep::Reserved(reservation) => events.reserved(*reservation),
                NextStep::Nothing | NextStep::Send { .. } => 0,
            };
            positions.reserve_exact(count);
            let fill = |bytes: &mut [u8]| {
                let take = |row: &EventRow, position| {
                    bytes[positions.len() * ROW_BYTES..][..ROW_BYTES].copy_from_slice(bytes_of(row));
                    positions.push(position);
                };
                match next_step {
                    NextStep::Reserved(reservation) => link.take_reserved(*slot, *reservation, take),
                    _ => link.take(*slot, count, take),
                }
                Ok(())
            };
            Ok((count > 0).then(|| PyByteArray::new_with(py, count * ROW_BYTES, fill)))
        })?;
        let Some(rows) = rows.transpose()? else { return Ok(None) };
        (self.next_step, self.taken) = (NextStep::Nothing, Some((rows.clone().unbind(), positions)));
        Ok(Some(rows))
    }

    pub(super) fn cancel(&mut self, py: Python) {
        self.wait = None;
        self.release();
        let (Some((rows, positions)), Some(session)) = (self.taken.take(), &self.session) else { return };
        let bytes = rows.bind(py).to_vec();
        if let Ok(mut link) = self.handle.link.lock() {
            link.put_back(session.slot, bytes.as_chunks().0.iter().map(EventRow::from_le_bytes).zip(positions));
        }
    }
}

impl Drop for Request {
    #[inline]
    fn drop(&mut self) {
        self.release();
    }
}
