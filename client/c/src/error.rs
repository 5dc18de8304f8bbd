//! Turns errors and panics into a status, and keeps their details for the calling thread.

use seriatim_client::marketdata::ReceiverError;
use seriatim_client::messages::refusal_reason::RefusalReason;
use seriatim_client::{Commands, Error, PublishError, ReadError};
use std::cell::Cell;
use std::ffi::c_char;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The result of a call. `seriatim_last_error` has the details of a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(i32)]
pub enum SeriatimStatus {
    /// The call has succeeded.
    Ok = 0,
    /// An argument or a setting is invalid. Nothing was sent, except the earlier messages of a batch.
    InvalidArgument = 1,
    /// The client is closed.
    Closed = 2,
    /// The node or the media driver is unreachable. The call's command, if any, was not sent.
    Disconnected = 3,
    /// No node has responded in time to a connection or a first logon, or a recorder or a reply is late.
    NoResponse = 4,
    /// The node has refused the logon.
    LogonRefused = 5,
    /// Another client has logged on to the session.
    TakenOver = 6,
    /// The session has logged off.
    SessionEnded = 7,
    /// A command was refused before it entered the log.
    CommandRefused = 8,
    /// Commands got no response: each may or may not have been executed. Call `seriatim_outcome` to find out.
    OutcomeUnknown = 9,
    /// A `relaxed` node has crashed and lost acknowledged commands.
    LogLost = 10,
    /// Too many commands await a response. Poll before sending more.
    WindowFull = 11,
    /// The client belongs to the parent of this forked process.
    Forked = 12,
    /// The operating system has refused a resource, or the library has a fault.
    System = 13,
    /// The venue has rejected a published message.
    MessageRejected = 14,
    /// No recorder is known, or none responds.
    NoRecorder = 15,
    /// A recorder has refused a query or a subscription.
    ReadRefused = 16,
    /// The position was truncated.
    PositionGone = 17,
    /// Messages that were received are lost, by a restore or the crash of a `relaxed` node.
    LogRewound = 18,
    /// A receiver's books have not become current in time.
    NotCurrent = 30,
    /// Another feed has replaced the one that a receiver follows, as after a restore.
    FeedChanged = 31,
    /// A receiver knows no such instrument.
    NotListed = 32,
}

/// The details of a failure. Fields that do not apply are 0.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct SeriatimError {
    /// The status that the call returned.
    pub status: SeriatimStatus,
    /// The `SeriatimRefusalReason` of a refused logon or command, the `SeriatimRejectReason` of a message, or the
    /// `SeriatimFollowEnd` of a recorder's refusal.
    pub reason: u8,
    /// The number of the first command that was refused or lost, or whose outcome is unknown. For a logon that is
    /// refused after a restore: the session's last event that the backup has. For a subscription: the oldest seq
    /// that is retained, or the first that was lost.
    pub first: u64,
    /// The number of the last such command.
    pub last: u64,
    /// The cause and the remedy, as NUL-terminated UTF-8.
    pub message: [c_char; 1024],
}

const NO_ERROR: SeriatimError =
    SeriatimError { status: SeriatimStatus::Ok, reason: 0, first: 0, last: 0, message: [0; 1024] };

thread_local! {
    /// This thread's last failure. The type has no destructor, so it is usable while the thread exits.
    static LAST_ERROR: Cell<SeriatimError> = const { Cell::new(NO_ERROR) };
}

/// Returns the details of this thread's last failure. A successful call does not change them.
#[unsafe(no_mangle)]
pub extern "C" fn seriatim_last_error() -> SeriatimError {
    LAST_ERROR.get()
}

/// Runs the body of a C function, which must not unwind.
#[inline]
pub(crate) fn guarded(body: impl FnOnce() -> Result<(), Error>) -> SeriatimStatus {
    match catch_unwind(AssertUnwindSafe(body)) {
        Ok(Ok(())) => SeriatimStatus::Ok,
        Ok(Err(error)) => record(&error),
        Err(panic) => {
            let text = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref().copied());
            record(&Error::System(format!("internal Seriatim error; please report it: {}", text.unwrap_or("a panic"))))
        }
    }
}

/// Like [`guarded`], for a function that publishes.
pub(crate) fn guarded_publish(body: impl FnOnce() -> Result<(), PublishError>) -> SeriatimStatus {
    guarded_read(|| Ok(body()?))
}

/// Like [`guarded`], for a function that reads.
pub(crate) fn guarded_read(body: impl FnOnce() -> Result<(), ReadError>) -> SeriatimStatus {
    let mut failure = None;
    let status = guarded(|| match body() {
        Err(ReadError::Client(error)) => Err(error),
        result => {
            failure = result.err().map(|error| record_read(&error));
            Ok(())
        }
    });
    failure.unwrap_or(status)
}

#[cold]
fn record_read(error: &ReadError) -> SeriatimStatus {
    let (status, reason, first) = match *error {
        ReadError::Rejected(reason) => (SeriatimStatus::MessageRejected, reason.into(), 0),
        ReadError::NoRecorder(_) => (SeriatimStatus::NoRecorder, 0, 0),
        ReadError::Refused { reason, .. } => (SeriatimStatus::ReadRefused, reason.into(), 0),
        ReadError::Gone { oldest, .. } => (SeriatimStatus::PositionGone, 0, oldest),
        ReadError::Rewound(seq) => (SeriatimStatus::LogRewound, 0, seq),
        _ => (SeriatimStatus::System, 0, 0),
    };
    store(SeriatimError { status, reason, first, ..NO_ERROR }, error.to_string())
}

#[cold]
fn record(error: &Error) -> SeriatimStatus {
    use SeriatimStatus as Status;
    let plain = |status| SeriatimError { status, ..NO_ERROR };
    let about = |status, first, last| SeriatimError { first, last, ..plain(status) };
    let refused = |reason: RefusalReason, details| SeriatimError { reason: reason.into(), ..details };
    let details = match *error {
        Error::InvalidArgument(_) => plain(Status::InvalidArgument),
        Error::NotConnected => plain(Status::Closed),
        Error::Disconnected(_) => plain(Status::Disconnected),
        Error::NoResponse(_) => plain(Status::NoResponse),
        Error::LogonRefused(reason) => refused(reason, plain(Status::LogonRefused)),
        Error::Restored { last_event, .. } => {
            refused(RefusalReason::Restored, about(Status::LogonRefused, last_event, last_event))
        }
        Error::SingleSessionNode => refused(RefusalReason::UnsupportedVersion, plain(Status::LogonRefused)),
        Error::TakenOver(_) => plain(Status::TakenOver),
        Error::SessionEnded { .. } => plain(Status::SessionEnded),
        Error::CommandRefused { number, reason, .. } => refused(reason, about(Status::CommandRefused, number, number)),
        Error::OutcomeUnknown { commands: Commands { first, last, .. }, .. } => {
            about(Status::OutcomeUnknown, first, last)
        }
        Error::LogLost(Commands { first, last, .. }) => about(Status::LogLost, first, last),
        Error::WindowFull(_) => plain(Status::WindowFull),
        Error::Forked => plain(Status::Forked),
        Error::System(_) => plain(Status::System),
    };
    store(details, error.to_string())
}

/// Like [`guarded`], for a function of a receiver.
#[inline]
pub(crate) fn guarded_receiver(body: impl FnOnce() -> Result<(), ReceiverError>) -> SeriatimStatus {
    let mut failure = None;
    let status = guarded(|| {
        failure = body().err();
        Ok(())
    });
    let Some(error) = failure else { return status };
    let status = match error {
        ReceiverError::InvalidArgument(_) => SeriatimStatus::InvalidArgument,
        ReceiverError::Disconnected(_) => SeriatimStatus::Disconnected,
        ReceiverError::NotCurrent(_) => SeriatimStatus::NotCurrent,
        ReceiverError::FeedChanged(_) => SeriatimStatus::FeedChanged,
        ReceiverError::Forked => SeriatimStatus::Forked,
        _ => SeriatimStatus::System,
    };
    fail(status, error.to_string())
}

/// Records a failure that has no details but its text.
#[cold]
pub(crate) fn fail(status: SeriatimStatus, text: String) -> SeriatimStatus {
    store(SeriatimError { status, ..NO_ERROR }, text)
}

fn store(mut details: SeriatimError, mut text: String) -> SeriatimStatus {
    while text.len() >= details.message.len() {
        text.pop();
    }
    details.message.iter_mut().zip(text.bytes()).for_each(|(slot, byte)| *slot = byte as c_char);
    LAST_ERROR.set(details);
    details.status
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_becomes_a_status_and_its_message_is_cut_between_characters() {
        assert_eq!(guarded(|| panic!("{}", "é".repeat(600))), SeriatimStatus::System);
        let bytes = seriatim_last_error().message.map(|byte| byte.to_ne_bytes()[0]);
        let message = std::ffi::CStr::from_bytes_until_nul(&bytes).unwrap().to_str().unwrap();
        assert!(message.starts_with("internal Seriatim error") && message.ends_with('é'), "{message}");
    }
}
