//! The errors of a receiver. Each message says what to do.

use client::error::Error;
use std::fmt;

/// A failure of a receiver. The loss of a publisher or of the media driver is none: the books are then not current.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ReceiverError {
    /// An argument or a setting is invalid, or no channel can be opened.
    InvalidArgument(String),
    /// The receiver could not be created, for lack of a media driver or of a response in time.
    Disconnected(String),
    /// The books have not become current in time, for this reason.
    NotCurrent(String),
    /// Another feed has replaced the one that the books follow, as after a restore. Create a new receiver.
    FeedChanged(String),
    /// The receiver belongs to the parent of this forked process.
    Forked,
    /// The operating system has refused a resource.
    System(String),
}

impl fmt::Display for ReceiverError {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str(match self {
            Self::InvalidArgument(text)
            | Self::Disconnected(text)
            | Self::NotCurrent(text)
            | Self::FeedChanged(text)
            | Self::System(text) => text,
            Self::Forked => "this receiver belongs to the parent process; a forked child must create its own",
        })
    }
}

impl std::error::Error for ReceiverError {}

impl From<Error> for ReceiverError {
    fn from(error: Error) -> Self {
        match error {
            Error::InvalidArgument(text) => Self::InvalidArgument(text),
            Error::System(text) => Self::System(text),
            Error::Forked => Self::Forked,
            other => Self::Disconnected(other.to_string()),
        }
    }
}
