//! A call of a client, as steps that never wait.

use crate::failure::Failure;
use crate::wire::Writer;
use client::reader::ReadId;
use client::wait::Wait;
use client_io::shared::Guard;
use seriatim_client::LastEvent;

/// A kind of wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lane {
    /// Commands that await a connection or capacity. None overtakes another.
    Unsent,
    Responses,
    Outcomes,
    /// A query or a reply. Reads end in any order, and the link says which.
    Read(ReadId),
}

impl Lane {
    /// The lanes whose calls end in the order in which they began, so that only the first is checked.
    pub const ORDERED: [Self; 3] = [Self::Unsent, Self::Responses, Self::Outcomes];
}

/// The result of a step.
pub enum Step {
    /// The call waits, perhaps in another lane.
    Waits,
    /// The call can take another step at once.
    Continues,
    /// The call has ended with this result.
    Done(Writer),
}

/// A call in progress. Once it has returned a result or an error, it holds nothing of the link's.
pub trait Call: Send {
    fn lane(&self) -> Lane;

    /// Returns the wait that is in progress.
    fn wait(&self) -> Wait;

    /// Does what is possible without waiting.
    fn step(&mut self, link: &mut Guard, now_ns: i64) -> Result<Step, Failure>;

    /// After the last step: the event before the first one that the result holds, if it has any.
    fn event_before(&self) -> Option<LastEvent> {
        None
    }

    /// Leaves the call's events to the next poll. Returns a sentence about what it has sent.
    fn abandon(&mut self, link: &mut Guard) -> String;
}
