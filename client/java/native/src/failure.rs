//! Errors on their way to `Failures.java`, which turns them into exceptions.

use crate::wire::Writer;
use seriatim_client::marketdata::ReceiverError;
use seriatim_client::{Commands, Error, PublishError, PublishIncomplete, ReadError};

/// An error, with the name of its exception and the numbers that its constructor reads.
pub struct Failure {
    kind: &'static str,
    message: String,
    details: Vec<u64>,
    cause: Option<Box<Failure>>,
}

impl Failure {
    pub fn new(kind: &'static str, message: &impl ToString, details: &[u64]) -> Self {
        Self { kind, message: message.to_string(), details: details.into(), cause: None }
    }

    pub fn interrupted() -> Self {
        Self::new("Interrupted", &"the wait was interrupted", &[])
    }

    pub fn write(&self, out: &mut Writer) {
        out.bytes(self.kind).bytes(&self.message).list(&self.details, |out, detail| _ = out.number(*detail));
        out.optional(self.cause.as_ref(), |out, cause| cause.write(out));
    }
}

impl From<Error> for Failure {
    #[cold]
    fn from(error: Error) -> Self {
        let new = |kind, details: &[u64]| Self::new(kind, &error, details);
        match error {
            Error::NotConnected => new("Closed", &[]),
            Error::Disconnected(_) => new("Disconnected", &[]),
            Error::NoResponse(_) => new("NoResponse", &[]),
            Error::LogonRefused(reason) => new("LogonRefused", &[reason as u64]),
            Error::Restored { last_event, .. } => new("Restored", &[last_event]),
            Error::TakenOver(_) => new("TakenOver", &[]),
            Error::SessionEnded { .. } => new("SessionEnded", &[]),
            Error::CommandRefused { number, reason, .. } => new("CommandRefused", &[number, reason as u64]),
            Error::OutcomeUnknown { commands: Commands { first, last, .. }, .. } => {
                new("OutcomeUnknown", &[first, last])
            }
            Error::LogLost(Commands { first, last, .. }) => new("LogLost", &[first, last]),
            Error::WindowFull(_) => new("WindowFull", &[]),
            Error::InvalidArgument(_) => new("InvalidArgument", &[]),
            Error::SingleSessionNode | Error::Forked | Error::System(_) => new("System", &[]),
        }
    }
}

impl From<PublishError> for Failure {
    fn from(error: PublishError) -> Self {
        match error {
            PublishError::Rejected(reason) => Self::new("MessageRejected", &error, &[reason as u64]),
            PublishError::Client(error) => error.into(),
        }
    }
}

impl From<PublishIncomplete> for Failure {
    fn from(error: PublishIncomplete) -> Self {
        let counts = [error.progress.published, error.progress.last_seq, error.progress.sent, error.progress.rejected];
        let failure = Self::new("PublishIncomplete", &error, &counts);
        Self { cause: Some(Box::new(error.cause.into())), ..failure }
    }
}

impl From<ReadError> for Failure {
    fn from(error: ReadError) -> Self {
        let new = |kind, details: &[u64]| Self::new(kind, &error, details);
        match error {
            ReadError::Client(error) => error.into(),
            ReadError::NoRecorder(_) => new("NoRecorder", &[]),
            ReadError::Refused { reason, .. } => new("ReadRefused", &[reason as u64]),
            ReadError::Gone { oldest, .. } => new("Gone", &[oldest]),
            ReadError::Rewound(seq) => new("Rewound", &[seq]),
            ReadError::Rejected(reason) => new("MessageRejected", &[reason as u64]),
            _ => new("System", &[]),
        }
    }
}

impl From<ReceiverError> for Failure {
    fn from(error: ReceiverError) -> Self {
        let new = |kind, details: &[u64]| Self::new(kind, &error, details);
        match error {
            ReceiverError::InvalidArgument(_) => new("InvalidArgument", &[]),
            ReceiverError::Disconnected(_) => new("Disconnected", &[]),
            ReceiverError::NotCurrent(_) => new("NotCurrent", &[]),
            ReceiverError::FeedChanged(_) => new("FeedChanged", &[]),
            _ => new("System", &[]),
        }
    }
}
