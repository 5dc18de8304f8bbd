//! The errors of reads. Each message says what to do.

use crate::error::{Error, PublishError, snake_case};
use messages::follow_end::FollowEnd;
use messages::reject_reason::RejectReason;
use std::fmt;

/// The failure of a query, a subscription or a request.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ReadError {
    /// An error that any call can have. A recorder or a reply that is late is an [`Error::NoResponse`], and a
    /// subscription that cannot reconnect in time an [`Error::Disconnected`].
    Client(Error),
    /// No recorder is known, or none responds.
    NoRecorder(String),
    /// A recorder has refused the read.
    Refused {
        /// The recorder's reason.
        reason: FollowEnd,
        /// The cause and the remedy.
        message: String,
    },
    /// The position was truncated.
    Gone {
        /// The seq, or the event of a session, with which the log begins; 0 if that is unknown.
        oldest: u64,
        /// The cause and the remedy.
        message: String,
    },
    /// This seq and all later ones that were read are lost, by a restore or the crash of a `relaxed` node.
    Rewound(u64),
    /// The venue has rejected a request, so nobody receives it.
    Rejected(RejectReason),
}

impl ReadError {
    pub(crate) fn too_old(what: &str, channel: &str) -> Self {
        let text = format!("the recorder on {channel} is too old to serve {what}; upgrade it");
        Self::Refused { reason: FollowEnd::UnsupportedVersion, message: text }
    }

    pub(crate) fn query_refused(what: &str, reason: FollowEnd) -> Self {
        let advice = match reason {
            FollowEnd::Denied => "; check the user and the key, which may have been revoked",
            FollowEnd::NotAllowed => "; check that the user is enabled, and has a role that may read this",
            FollowEnd::TooMany => "; run fewer queries at once",
            FollowEnd::Failed => "; see the recorder's log output",
            _ => "",
        };
        Self::Refused { reason, message: format!("a recorder refused to serve {what}: {}{advice}", snake_case(reason)) }
    }

    pub(crate) fn truncated(seq: u64, first_seq: u64) -> Self {
        let text = match first_seq {
            0 => "the recorder has no position to resume from".into(),
            _ => format!("seq {seq} was truncated; the log begins with seq {first_seq}: follow from there"),
        };
        Self::Gone { oldest: first_seq, message: text }
    }

    pub(crate) fn follower_refused(reason: FollowEnd) -> Self {
        let text = match reason {
            FollowEnd::Denied => {
                "the key does not match the recorder's or this user's; check user and key on both sides. A recorder \
                 without a key refuses all followers if the venue has users"
            }
            FollowEnd::NotAllowed => {
                "this user is disabled, or lacks the role `observe` in the recorder's list of users. With the role \
                 `topics` it gets no events, and only topics that it names, from its `read-topics` and within 896 bytes"
            }
            FollowEnd::TooMany => {
                "the recorder has reached its limit of followers, or this user has reached their quota"
            }
            FollowEnd::Failed => "the recorder cannot read its event log or the journal; see its log output",
            FollowEnd::OtherJournal => {
                "another journal's recorder has replaced the one that was being followed. Start a new follower to read \
                 its log, or run the original recorder on a separate channel"
            }
            _ => "the recorder uses another protocol version; install the same release on both sides",
        };
        Self::Refused { reason, message: text.into() }
    }

    /// Appends a fault of the network to the message of a timeout.
    pub(crate) fn with_fault(mut self, fault: Option<String>) -> Self {
        if let (
            Self::NoRecorder(text) | Self::Client(Error::NoResponse(text) | Error::Disconnected(text)),
            Some(fault),
        ) = (&mut self, fault)
        {
            *text = format!("{text}; {fault}");
        }
        self
    }
}

impl From<Error> for ReadError {
    fn from(error: Error) -> Self {
        Self::Client(error)
    }
}

impl From<PublishError> for ReadError {
    fn from(error: PublishError) -> Self {
        match error {
            PublishError::Rejected(reason) => Self::Rejected(reason),
            PublishError::Client(error) => Self::Client(error),
        }
    }
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        match self {
            Self::Client(error) => error.fmt(f),
            Self::NoRecorder(text) | Self::Refused { message: text, .. } | Self::Gone { message: text, .. } => {
                f.write_str(text)
            }
            Self::Rewound(seq) => write!(
                f,
                "seq {seq} and all later ones were lost in a restore or a crash of a `relaxed` node. Discard what you \
                 have read of them, and subscribe from seq {seq}"
            ),
            Self::Rejected(reason) => PublishError::Rejected(*reason).fmt(f),
        }
    }
}

impl std::error::Error for ReadError {}
