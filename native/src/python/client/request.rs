//! One call of the program, from its start until the program has its events.
//!
//! Events stay in the session's queue until [`Request::finish`], which remembers them. If an exception such as
//! `KeyboardInterrupt` strikes before the caller has the result, [`Request::cancel`] puts them back.
//!
//! The simulator compiles this file and `session.rs` too, with its own `Handle` and `Guard`.

use super::order::Body;
use super::session::OwnedSlot;
use super::{Guard, Handle, away, raise};
use crate::python::buffer::bytes_of;
use client::config::MS_NS;
use client::error::{Commands, Error};
use client::event_queue::{Position, Reservation};
use client::wait::{Goal, Wait};
use engine::rows::EventRow;
use pyo3::prelude::*;
use pyo3::types::PyByteArray;
use std::sync::Arc;

const ROW_BYTES: usize = size_of::<EventRow>();
/// Interval at which a blocking call runs Python's signal handlers.
const SIGNAL_INTERVAL_NS: i64 = 10 * MS_NS;

/// The step that follows a request's wait.
pub(super) enum Then {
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
    /// `None` once it is over for good. A wait for events stays, because another call may take them first.
    wait: Option<Wait>,
    /// The result of the last step.
    is_over: bool,
    then: Then,
    /// The number of its command, once that is sent.
    #[pyo3(get)]
    number: u64,
    taken: Option<(Py<PyByteArray>, Vec<Position>)>,
}

impl Request {
    pub(super) fn of_link(handle: &Arc<Handle>, goal: Goal, timeout_ns: i64) -> Self {
        let wait = Some(Wait::new(goal, timeout_ns, handle.link.now_ns()));
        Self {
            handle: Arc::clone(handle),
            session: None,
            wait,
            is_over: false,
            then: Then::Nothing,
            number: 0,
            taken: None,
        }
    }

    #[inline]
    pub(super) fn of_session(session: &Arc<OwnedSlot>, goal: Goal, timeout_ns: i64, then: Then) -> Self {
        let mut request = Self::of_link(&session.handle, goal, timeout_ns);
        (request.session, request.then) = (Some(Arc::clone(session)), then);
        request
    }

    /// Checks the wait, and sends the command when there is room. Returns true once there is nothing to wait for.
    #[inline]
    fn advance(
        wait: &mut Option<Wait>,
        then: &mut Then,
        number: &mut u64,
        handle: &Handle,
        link: &mut Guard,
        now_ns: i64,
    ) -> Result<bool, Error> {
        let Some(current) = wait else { return Ok(true) };
        let is_over = current.check(link, now_ns)?;
        match (&*then, current.goal) {
            (Then::Send { body, awaits_response }, Goal::Room(slot)) if is_over => {
                *number = link.push_body(slot, body)?.expect("there is room");
                link.flush();
                let reservation = awaits_response.then(|| link.reserve(slot, *number));
                *wait = reservation
                    .map(|reservation| Wait::new(Goal::Response(slot, reservation), handle.timeout_ns, now_ns));
                *then = reservation.map_or(Then::Nothing, Then::Reserved);
            }
            (_, Goal::Room(slot)) if !handle.waits() => {
                let session = link.session(slot);
                return Err(if session.is_logged_on() { Error::WindowFull(session.logon()?.window) } else { away() });
            }
            (_, Goal::Events(slot))
                if !handle.waits() && !link.session(slot).is_logged_on() && link.session(slot).events().is_empty() =>
            {
                return Err(away());
            }
            (_, Goal::Response(slot, _)) if !is_over && !handle.waits() && !link.session(slot).is_logged_on() => {
                let commands = Commands { session: link.session(slot).logon()?.session, first: *number, last: *number };
                return Err(Error::OutcomeUnknown { commands, cause: away().to_string() });
            }
            (_, Goal::Acknowledged(slot, _) | Goal::Outcome(slot, _) | Goal::NextEvents(slot))
                if !is_over && !handle.waits() && !link.session(slot).is_logged_on() =>
            {
                return Err(away());
            }
            (_, Goal::LoggedOn(_)) if !handle.waits() && link.connection().is_none() => return Err(away()),
            (_, goal) if goal.is_contested() => return Ok(is_over),
            _ if is_over => *wait = None,
            _ => {}
        }
        Ok(wait.is_none())
    }

    /// Takes one step without waiting, and logs what the link has to report.
    #[inline]
    fn try_step(&mut self, py: Python) -> PyResult<bool> {
        let Self { handle, wait, then, number, .. } = self;
        let (is_over, has_notices) = handle.with(|link, now_ns| {
            Ok((Self::advance(wait, then, number, handle, link, now_ns)?, !link.notices.is_empty()))
        })?;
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
            let Self { handle, wait: Some(wait), then, .. } = self else { break };
            match py.detach(|| handle.link.wait(wait, SIGNAL_INTERVAL_NS)).map_err(raise)? {
                // Another thread may take the room or the events before the next step does.
                true if matches!(then, Then::Send { .. }) || wait.goal.is_contested() => {}
                true => self.wait = None,
                false => py.check_signals()?,
            }
        }
        Ok(())
    }

    fn release(&mut self) {
        if let (Then::Reserved(reservation), Some(session)) =
            (std::mem::replace(&mut self.then, Then::Nothing), &self.session)
            && let Ok(mut link) = self.handle.link.lock()
        {
            link.release(session.slot, reservation);
        }
    }
}

#[pymethods]
impl Request {
    fn step(&mut self, py: Python) -> PyResult<bool> {
        let is_unsent = matches!(self.then, Then::Send { .. });
        if !self.try_step(py)?
            && is_unsent
            && let Some(wait) = &mut self.wait
            && self.handle.link.wait_if_imminent(wait).map_err(raise)?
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
        let (mut positions, then) = (Vec::new(), &self.then);
        // Creating a bytearray runs no Python code.
        let rows = handle.with(|link, _| {
            let events = link.session(*slot).events();
            let count = match then {
                Then::Events(limit) => events.available(*limit),
                Then::Reserved(reservation) => events.reserved(*reservation),
                Then::Nothing | Then::Send { .. } => 0,
            };
            positions.reserve_exact(count);
            let fill = |bytes: &mut [u8]| {
                let take = |row: &EventRow, position| {
                    bytes[positions.len() * ROW_BYTES..][..ROW_BYTES].copy_from_slice(bytes_of(row));
                    positions.push(position);
                };
                match then {
                    Then::Reserved(reservation) => link.take_reserved(*slot, *reservation, take),
                    _ => link.take(*slot, count, take),
                }
                Ok(())
            };
            Ok((count > 0).then(|| PyByteArray::new_with(py, count * ROW_BYTES, fill)))
        })?;
        let Some(rows) = rows.transpose()? else { return Ok(None) };
        (self.then, self.taken) = (Then::Nothing, Some((rows.clone().unbind(), positions)));
        Ok(Some(rows))
    }

    fn cancel(&mut self, py: Python) {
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
