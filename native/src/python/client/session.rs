//! A session: getters for its state, and methods that start a [`Request`] for each API call.

use super::batch::Batch;
use super::order::{Body, OriginArguments};
use super::read::Read;
use super::request::{NextStep, Request};
use super::{Connection, Handle, disconnected_error};
use crate::python::buffer::Buffer;
use client::error::{Error, NOT_SENT};
use client::link::Slot;
use client::publish::TimedKey;
use client::wait::Goal;
use engine::rows::CommandRow;
use pyo3::prelude::*;
use pyo3::types::PyBytes;
use sequencer::client::Logon;
use sequencer::client::missed::LastEvent;
use sequencer::ingress::credentials::Credential;
use std::sync::Arc;

#[pyclass(frozen, module = "seriatim._core.client")]
pub struct Session(pub(super) Arc<OwnedSlot>);

/// A slot of a link, which is freed when the session and all its requests are gone.
pub(super) struct OwnedSlot {
    pub handle: Arc<Handle>,
    pub slot: Slot,
}

impl Drop for OwnedSlot {
    fn drop(&mut self) {
        if let Ok(mut link) = self.handle.link.lock() {
            link.remove_session(self.slot);
        }
    }
}

#[derive(IntoPyObject)]
struct LogonFields {
    session: u32,
    epoch: u32,
    window: u64,
    next_in: u64,
    counts_from: u64,
    logic_version: u32,
    generation: u32,
}

type State = client::session::Session<Connection>;

impl Session {
    pub(super) fn new(handle: &Arc<Handle>, slot: Slot) -> Self {
        Self(Arc::new(OwnedSlot { handle: Arc::clone(handle), slot }))
    }

    fn read<T>(&self, read: impl FnOnce(&State) -> Result<T, Error>) -> PyResult<T> {
        self.0.handle.with(|link, _| read(link.session(self.0.slot)))
    }

    fn request(&self, goal: Goal, timeout_s: Option<f64>, next_step: NextStep) -> Request {
        let handle = &self.0.handle;
        Request::for_session(&self.0, goal, timeout_s.map_or(handle.timeout_ns, |it| handle.nanoseconds(it)), next_step)
    }
}

fn to_tuple(LastEvent { number, epoch }: LastEvent) -> (u64, u32) {
    (number, epoch)
}

#[pymethods]
impl Session {
    fn log_on(&self) -> PyResult<Request> {
        self.0.handle.with(|link, now_ns| link.log_on(self.0.slot, now_ns))?;
        Ok(self.request(Goal::LoggedOn(self.0.slot), None, NextStep::Nothing))
    }

    fn set_credentials(&self, credentials: Vec<Credential>) -> PyResult<()> {
        self.0.handle.with(|link, _| {
            link.set_credentials(self.0.slot, &credentials);
            Ok(())
        })
    }

    fn close(&self) -> PyResult<()> {
        self.0.handle.with(|link, _| {
            link.close_session(self.0.slot);
            Ok(())
        })
    }

    fn delivered(&self, timeout_s: f64) -> Request {
        self.request(Goal::Delivered(self.0.slot), Some(timeout_s), NextStep::Nothing)
    }

    fn is_flushed(&self) -> PyResult<bool> {
        self.0.handle.with(|link, now_ns| {
            link.check_connection(now_ns);
            Ok(link.flush() && link.session(self.0.slot).is_logged_on())
        })
    }

    fn expect_reply(&self, topic: &str) -> PyResult<Read> {
        let OwnedSlot { handle, slot } = &*self.0;
        let not_sent = |error| Error::Disconnected(format!("{error}. {NOT_SENT}"));
        Ok(Read::for_reply(handle, handle.with(|link, _| link.expect_reply(*slot, topic).map_err(not_sent))?))
    }

    fn logged_on(&self) -> Request {
        self.request(Goal::LoggedOn(self.0.slot), None, NextStep::Nothing)
    }

    fn send(&self, rows: Buffer<CommandRow>) -> PyResult<Option<usize>> {
        self.0.handle.check_sender()?;
        let OwnedSlot { handle, slot } = &*self.0;
        handle.with(|link, now_ns| match link.is_writable(*slot, now_ns)? {
            true => Ok(Some(link.send_rows(*slot, &rows))),
            false if handle.waits() => Ok(None),
            false => Err(disconnected_error()),
        })
    }

    fn send_encoded(&self, commands: Vec<Bound<'_, PyBytes>>) -> PyResult<(u64, usize)> {
        self.0.handle.check_sender()?;
        let OwnedSlot { handle, slot } = &*self.0;
        let commands: Vec<_> = commands.iter().map(|command| command.as_bytes()).collect();
        handle.with(|link, now_ns| {
            if !link.is_writable(*slot, now_ns)? {
                return Err(disconnected_error());
            }
            let (first, mut count) = (link.session(*slot).next_number()?, 0);
            for command in &commands {
                if link.send_capacity(*slot) == 0 {
                    link.flush();
                }
                if link.push_body(*slot, command)?.is_none() {
                    break;
                }
                count += 1;
            }
            link.flush();
            Ok((first, count))
        })
    }

    #[pyo3(signature = (message, key, key_life_s, next_in, awaits_response, /))]
    fn command(
        &self,
        message: &Bound<PyAny>,
        key: &Bound<PyAny>,
        key_life_s: &Bound<PyAny>,
        next_in: &Bound<PyAny>,
        awaits_response: bool,
    ) -> PyResult<Request> {
        self.0.handle.check_sender()?;
        let body = Body::of(message, OriginArguments { key, key_life_s, next_in })?;
        Ok(self.request(Goal::capacity_for(self.0.slot, &body), None, NextStep::Send { body, awaits_response }))
    }

    fn batch(&self, topic: &str, key: Option<TimedKey>) -> PyResult<Batch> {
        self.0.handle.check_sender()?;
        Batch::begin(&self.0, topic, key)
    }

    fn events(&self, limit: usize, timeout_s: f64, spans_outage: bool) -> Request {
        let goal = if spans_outage { Goal::NextEvents } else { Goal::Events };
        self.request(goal(self.0.slot), Some(timeout_s), NextStep::Events(limit))
    }

    fn all_responses(&self) -> PyResult<Request> {
        let (last, acked_through) = self.read(|session| Ok((session.next_number()? - 1, session.acked_through()?)))?;
        let next_step = if acked_through < last { NextStep::Events(usize::MAX) } else { NextStep::Nothing };
        Ok(self.request(Goal::Acknowledged(self.0.slot, last), None, next_step))
    }

    fn query(&self, number: u64) -> PyResult<bool> {
        self.0.handle.with(|link, now_ns| link.query(self.0.slot, number, now_ns))
    }

    fn outcome(&self, number: u64, timeout_s: f64) -> PyResult<Option<Request>> {
        let slot = self.0.slot;
        let reservation = self
            .0
            .handle
            .with(|link, now_ns| Ok(link.query(slot, number, now_ns)?.then(|| link.reserve_outcome(slot, number))))?;
        Ok(reservation.map(|reservation| {
            self.request(Goal::Outcome(slot, reservation), Some(timeout_s), NextStep::Reserved(reservation))
        }))
    }

    fn logon(&self) -> PyResult<LogonFields> {
        let Logon { session, epoch, window, numbers, logic_version, generation, .. } = self.read(State::logon)?;
        let (next_in, counts_from) = (numbers.next_in.max(1), numbers.counts_from.max(1));
        Ok(LogonFields { session, epoch, window, next_in, counts_from, logic_version, generation: generation.max(1) })
    }

    #[getter]
    fn slot(&self) -> Slot {
        self.0.slot
    }

    #[getter]
    fn next_number(&self) -> PyResult<u64> {
        self.read(State::next_number)
    }

    #[getter]
    fn answered(&self) -> PyResult<u64> {
        self.read(State::acked_through)
    }

    #[getter]
    fn last_event(&self) -> PyResult<(u64, u32)> {
        self.read(|session| Ok(to_tuple(session.events().last_taken())))
    }

    #[getter]
    fn last_known_event(&self) -> PyResult<(u64, u32)> {
        self.read(|session| session.next_number().map(|_| to_tuple(session.last_known_event())))
    }

    #[getter]
    fn commands_by_path(&self) -> PyResult<(u64, u64)> {
        self.read(State::commands_by_path).map(Into::into)
    }

    #[getter]
    fn has_unconfirmed(&self) -> PyResult<bool> {
        self.read(|session| Ok(session.unconfirmed().is_some()))
    }

    #[getter]
    fn is_closed(&self) -> PyResult<bool> {
        self.read(|session| Ok(session.is_closed()))
    }
}
