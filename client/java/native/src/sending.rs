//! The calls that send commands, as steps that never wait. `client/rust/src/blocking.rs` has their blocking forms.

use crate::call_steps::{Call, Lane, Step};
use crate::failure::Failure;
use crate::wire::{Reader, Writer};
use client::error::NOT_SENT;
use client::event_queue::Reservation;
use client::link::Slot;
use client::publish::{Batch, Response, TimedKey, acknowledged};
use client::wait::{Goal, Wait};
use client_io::shared::Guard;
use seriatim_client::{Error, EventRow, Key, LastEvent, PublishError, PublishIncomplete};
use std::time::Duration;

/// The start of a call: its session, its timeout and the time.
#[derive(Clone, Copy)]
pub struct Start {
    pub slot: Slot,
    pub timeout_ns: i64,
    pub now_ns: i64,
}

impl Start {
    pub fn wait(self, goal: Goal) -> Wait {
        Wait::new(goal, self.timeout_ns, self.now_ns)
    }
}

/// Waits until the session is logged on, and all earlier commands are sent.
pub struct Turn(pub Wait);

impl Call for Turn {
    fn lane(&self) -> Lane {
        Lane::Unsent
    }

    fn wait(&self) -> Wait {
        self.0
    }

    fn step(&mut self, link: &mut Guard, now_ns: i64) -> Result<Step, Failure> {
        Ok(if self.0.check(link, now_ns)? { Step::Done(Writer::default()) } else { Step::Waits })
    }

    fn abandon(&mut self, _: &mut Guard) -> String {
        "No command was sent".into()
    }
}

/// The result that the caller of a [`Command`] gets.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Wanted {
    Number,
    Events,
    /// The seq of a published message, and false if an earlier command may have published it.
    Seq,
}

/// Sends one command, or the query of an outcome, and takes its response.
pub struct Command {
    start: Start,
    wait: Wait,
    body: Vec<u8>,
    wanted: Wanted,
    event_before: Option<LastEvent>,
}

impl Command {
    pub fn new(start: Start, body: Vec<u8>, wanted: Wanted) -> Self {
        Self { start, wait: start.wait(Goal::capacity_for(start.slot, &body)), body, wanted, event_before: None }
    }

    pub fn publish(start: Start, topic: &str, arguments: &mut Reader) -> Result<Self, PublishError> {
        let (key, mut body) = (read_key(arguments)?, Vec::new());
        client::publish::encode(topic, arguments.bytes(), key, &mut body)?;
        Ok(Self::new(start, body, Wanted::Seq))
    }

    pub fn query(start: Start, link: &mut Guard, number: u64) -> Result<Self, Error> {
        if !link.query(start.slot, number, start.now_ns)? {
            return Err(Error::InvalidArgument(format!("the session has sent no command number {number}")));
        }
        let wait = start.wait(Goal::Outcome(start.slot, link.reserve_outcome(start.slot, number)));
        Ok(Self { start, wait, body: Vec::new(), wanted: Wanted::Events, event_before: None })
    }

    fn reservation(&self) -> Option<Reservation> {
        match self.wait.goal {
            Goal::Response(_, reservation) | Goal::Outcome(_, reservation) => Some(reservation),
            _ => None,
        }
    }

    fn send(&mut self, link: &mut Guard, now_ns: i64) -> Result<Step, Failure> {
        let slot = self.start.slot;
        let number = link.push_body(slot, &std::mem::take(&mut self.body))?.expect("the window has capacity");
        link.flush();
        if self.wanted == Wanted::Number {
            return Ok(done(number));
        }
        self.wait = Start { now_ns, ..self.start }.wait(Goal::Response(slot, link.reserve(slot, number)));
        Ok(Step::Waits)
    }

    fn take(&mut self, link: &mut Guard, reservation: Reservation) -> Result<Step, Failure> {
        let (mut rows, mut response) = (Writer::default(), None);
        link.take_reserved(self.start.slot, reservation, |row, position| {
            self.event_before.get_or_insert(position.before);
            match self.wanted {
                Wanted::Seq => response = response.or(Response::of(row).map(|_| *row)),
                _ => rows.0.extend_from_slice(bytes_of(row)),
            }
        });
        if let Wanted::Seq = self.wanted {
            let (seq, is_new) = acknowledged(response.as_ref())?;
            rows.number(seq).number(is_new.into());
        }
        Ok(Step::Done(rows))
    }
}

impl Call for Command {
    fn lane(&self) -> Lane {
        match self.wait.goal {
            Goal::Response(..) => Lane::Responses,
            Goal::Outcome(..) => Lane::Outcomes,
            _ => Lane::Unsent,
        }
    }

    fn wait(&self) -> Wait {
        self.wait
    }

    fn event_before(&self) -> Option<LastEvent> {
        self.event_before
    }

    fn step(&mut self, link: &mut Guard, now_ns: i64) -> Result<Step, Failure> {
        match (self.wait.check(link, now_ns), self.reservation()) {
            (Ok(false), _) => Ok(Step::Waits),
            (Ok(true), None) => self.send(link, now_ns),
            (Ok(true), Some(reservation)) => self.take(link, reservation),
            (Err(error), None) => Err(error.into()),
            (Err(error), Some(reservation)) => {
                link.release(self.start.slot, reservation);
                Err(match (error, self.lane()) {
                    (Error::NotConnected, Lane::Responses) => {
                        link.report_unknown(self.start.slot, reservation.number(), "the client was closed".into())
                    }
                    (error, _) => error,
                }
                .into())
            }
        }
    }

    fn abandon(&mut self, link: &mut Guard) -> String {
        let Some(reservation) = self.reservation() else { return NOT_SENT.into() };
        link.release(self.start.slot, reservation);
        format!("Command {} was sent, and a poll returns its response", reservation.number())
    }
}

/// Publishes a batch of messages.
pub struct Messages {
    start: Start,
    wait: Option<Wait>,
    batch: Batch,
    unsent: std::vec::IntoIter<Vec<u8>>,
    /// Set once no more is sent: to the error that has stopped the batch, if any.
    sent: Option<Result<(), PublishError>>,
}

impl Messages {
    pub fn new(start: Start, link: &mut Guard, arguments: &mut Reader) -> Result<Self, PublishError> {
        let (topic, key, payloads) = (arguments.text(), read_key(arguments)?, arguments.list(|it| it.bytes().into()));
        let batch = Batch::begin(link, start.slot, topic, key)?;
        Ok(Self { start, wait: None, batch, unsent: payloads.into_iter(), sent: None })
    }

    fn try_step(&mut self, link: &mut Guard, now_ns: i64) -> Result<Step, PublishError> {
        if let Some(wait) = &mut self.wait
            && !wait.check(link, now_ns)?
        {
            return Ok(Step::Waits);
        }
        if let Some(sent) = self.sent.clone() {
            return sent.and_then(|()| self.batch.last_seq(link)).map(done);
        }
        let goal = match self.unsent.as_slice().first().map(|payload| self.batch.push(link, payload, now_ns)) {
            Some(Ok(None)) => self.unsent.next().and(None),
            Some(Ok(goal)) => goal,
            None => self.stop(Ok(())),
            Some(Err(error @ (PublishError::Client(Error::InvalidArgument(_)) | PublishError::Rejected(_)))) => {
                self.stop(Err(error))
            }
            Some(Err(error)) => return Err(error),
        };
        self.wait = goal.map(|goal| Start { now_ns, ..self.start }.wait(goal));
        Ok(Step::Continues)
    }

    fn stop(&mut self, result: Result<(), PublishError>) -> Option<Goal> {
        self.sent = Some(result);
        Some(self.batch.all_responses())
    }
}

impl Call for Messages {
    fn lane(&self) -> Lane {
        if self.sent.is_some() { Lane::Responses } else { Lane::Unsent }
    }

    fn wait(&self) -> Wait {
        self.wait.unwrap_or(self.start.wait(Goal::LoggedOn(self.start.slot)))
    }

    fn step(&mut self, link: &mut Guard, now_ns: i64) -> Result<Step, Failure> {
        let step = self.try_step(link, now_ns);
        let step = step.map_err(|cause| PublishIncomplete { cause, progress: self.batch.progress(link) }.into());
        if matches!(step, Ok(Step::Done(_)) | Err(_)) {
            self.batch.end(link);
        }
        step
    }

    fn abandon(&mut self, link: &mut Guard) -> String {
        let progress = self.batch.progress(link);
        self.batch.end(link);
        progress.to_string()
    }
}

/// Reads an optional idempotency key.
fn read_key(arguments: &mut Reader) -> Result<Option<TimedKey>, Error> {
    if !arguments.flag() {
        return Ok(None);
    }
    let key = if arguments.flag() { Key::new(arguments.text()) } else { Key::from_bytes(arguments.bytes()) };
    let key = if arguments.flag() { key.with_life(Duration::from_nanos(arguments.number())) } else { key };
    key.checked().map(Some)
}

fn bytes_of(row: &EventRow) -> &[u8] {
    // SAFETY: a row has only integers, and no padding.
    unsafe { std::slice::from_raw_parts(std::ptr::from_ref(row).cast(), size_of::<EventRow>()) }
}

fn done(number: u64) -> Step {
    Step::Done(Writer(number.to_le_bytes().into()))
}
