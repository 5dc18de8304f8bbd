//! The errors of a client. Each message says what to do.

use crate::config::SECOND_NS;
use messages::refusal_reason::RefusalReason;
use messages::reject_reason::RejectReason;
use std::fmt;

/// The end of the message of an error whose caller can safely repeat its command.
pub const NOT_SENT: &str = "The command was not sent";

/// A failure of a link or a session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Error {
    /// The client was closed, or has never connected.
    NotConnected,
    /// The node is unreachable. The caller's command, if any, was not sent.
    Disconnected(String),
    /// No node has responded in time to a connection, a first logon or earlier commands. The caller's command, if any,
    /// was not sent.
    NoResponse(String),
    /// The node has refused the logon.
    LogonRefused(RefusalReason),
    /// The venue was restored from a backup that ends before this client's position.
    Restored {
        /// The session's id; 0 if the logon gave only its name.
        session: u32,
        /// The last of the client's events that the backup has; 0 if it has none.
        last_event: u64,
    },
    /// The node runs a release that supports one session per connection.
    SingleSessionNode,
    /// Another client has logged on to this session.
    TakenOver(u32),
    /// The session has logged off.
    SessionEnded {
        /// The session's id.
        session: u32,
        /// The command number with which it continues after another logon.
        next_number: u64,
    },
    /// A command was refused before it entered the log.
    CommandRefused {
        /// The session's id.
        session: u32,
        /// The command's number.
        number: u64,
        /// The node's reason.
        reason: RefusalReason,
    },
    /// Commands got no response: each may or may not have been executed.
    OutcomeUnknown {
        /// The commands.
        commands: Commands,
        /// The reason why the client has stopped waiting for them.
        cause: String,
    },
    /// A `relaxed` node has crashed and lost acknowledged commands.
    LogLost(Commands),
    /// This many commands await a response, and no more may be sent.
    WindowFull(u64),
    /// An argument is invalid.
    InvalidArgument(String),
    /// The link belongs to the parent of this forked process.
    Forked,
    /// The operating system has refused a resource, or an earlier call has panicked.
    System(String),
}

/// The commands that a failing call is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Subject {
    /// All commands without a response.
    Session,
    /// The command with this number.
    Command(u64),
    /// A command that has no number yet.
    Unsent,
}

/// A range of a session's commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Commands {
    /// The session's id.
    pub session: u32,
    /// The first command number.
    pub first: u64,
    /// The last command number.
    pub last: u64,
}

impl fmt::Display for Commands {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        write!(f, "commands {} to {} of session {}", self.first, self.last, self.session)
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        match self {
            Self::NotConnected => f.write_str("not connected; connect the client first, or again after close"),
            Self::Disconnected(text) | Self::NoResponse(text) | Self::InvalidArgument(text) | Self::System(text) => {
                f.write_str(text)
            }
            Self::LogonRefused(reason) => f.write_str(&refusal_text(*reason)),
            Self::Restored { last_event: 0, .. } => f.write_str(
                "the venue was restored from a backup, and all of this session's events were lost. Discard its \
                 orders and trades, and create a client without session and last_event",
            ),
            Self::Restored { last_event, .. } => write!(
                f,
                "the venue was restored from a backup, and this session's events after number {last_event} were \
                 lost. Undo them, create a client with last_event={last_event}, and query its live orders"
            ),
            Self::SingleSessionNode => {
                f.write_str("the node runs an older release that supports one session per link; use a Client for each")
            }
            Self::TakenOver(session) => write!(
                f,
                "session {session} has logged on elsewhere; close and reconnect this client to take it back. If the \
                 node now has a different journal, create a new client instead"
            ),
            Self::SessionEnded { session, next_number } => write!(
                f,
                "session {session} is closed: it has logged off. Log on again with Client(config, session={session}), \
                 whose commands continue from number {next_number}"
            ),
            Self::CommandRefused { session, number, reason } => {
                write!(f, "command {number} of session {session} was refused: {}", snake_case(*reason))
            }
            Self::OutcomeUnknown { commands, cause } => {
                write!(f, "{commands} may or may not have been executed: {cause}. Call outcome(number) to find out")
            }
            Self::LogLost(commands @ Commands { session, first, .. }) => write!(
                f,
                "{commands} are gone: the node was `relaxed` and crashed before they were on disk. Log on with \
                 session={session} to continue from number {first}"
            ),
            Self::WindowFull(window) => {
                write!(f, "{window} commands are unanswered; poll for their responses before sending more. {NOT_SENT}")
            }
            Self::Forked => {
                f.write_str("this client belongs to the parent process; a forked child must create its own")
            }
        }
    }
}

impl std::error::Error for Error {}

/// Explains why a logon was refused.
fn refusal_text(reason: RefusalReason) -> String {
    use RefusalReason::*;
    String::from(match reason {
        UnsupportedVersion => "the node uses a different protocol version; install the same release on both sides",
        LogonDenied => "the key is wrong for this node or user; check user and key on both sides",
        AnotherUsers => "the session belongs to another user or tenant; log on with session 0 for a new one",
        UnknownSession => "the node knows no such session; log on with session 0 for a new one",
        SessionExpired => "the session has expired after too long without a logon; log on with session 0",
        StaleEpoch => "another client has logged on to the session since this one did",
        TooManySessions => "the venue has reached its session limit",
        ShareUsed => "the user has used up its quota of sessions; resume one of them",
        SessionInUse => "another client is logged on to the session, and this logon yields",
        NotForOthers => "the user lacks the role `gateway`, or shares no role with the owner; see --users",
        UserDisabled => {
            "the user is disabled, or was removed from the list of users; the operator can enable it with `seriatim \
             admin user enable`"
        }
        CredentialRevoked => "the cluster has revoked this API key or FIX client; ask the operator for a new one",
        UserNotListed => "the user is not in the node's list, and the node runs with --listed-users-only",
        IntakeStopped => "the node's journal is full or was moved; see its log",
        other => return snake_case(other),
    })
}

/// The failure to publish a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PublishError {
    /// The venue has rejected the message, so no subscriber receives it.
    Rejected(RejectReason),
    /// An error that any command can have. A payload above the limit is an [`Error::InvalidArgument`].
    Client(Error),
}

impl From<Error> for PublishError {
    fn from(error: Error) -> Self {
        Self::Client(error)
    }
}

impl fmt::Display for PublishError {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        match self {
            Self::Rejected(reason) => write!(f, "the message was rejected: {}", message_reject_text(*reason)),
            Self::Client(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for PublishError {}

/// Explains why a message was rejected.
fn message_reject_text(reason: RejectReason) -> String {
    String::from(match reason {
        RejectReason::NotAllowed => {
            "the user lacks the role `publish`, or the role `topics` with this topic in its `publish-topics` (for a \
             reply, `reply-topics`); ask the operator. A new role needs a new logon, and below logic version 9 a new key"
        }
        RejectReason::UnknownCommand => {
            "messages need logic version 8; upgrade the venue, and raise its logic version as \
             docs/operations/upgrading.md describes"
        }
        RejectReason::KeyReused => {
            "its key was used for another topic, payload or command; repeat that one unchanged, or use a new key"
        }
        RejectReason::TooManyKeys => {
            "the quota of idempotency keys is used up, and each message takes one; wait until some expire, and give \
             keys a shorter life"
        }
        RejectReason::RateExceeded => "the session has exceeded its rate limit; wait, and send it again",
        RejectReason::Killed => "the kill switch of the session or its user is engaged; an operator can release it",
        other => return snake_case(other),
    })
}

/// Returns the name of an enum's value as the manual and Python spell it, in lower case.
pub(crate) fn snake_case(value: impl fmt::Debug) -> String {
    let mut name = String::new();
    for letter in format!("{value:?}").chars() {
        if letter.is_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_lowercase());
    }
    name
}

/// A duration in nanoseconds that is displayed in seconds.
pub(crate) struct Seconds(pub i64);

impl fmt::Display for Seconds {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        let millis = format!("{:03}", self.0 % SECOND_NS / 1_000_000);
        write!(f, "{}.{:0<1} s", self.0 / SECOND_NS, millis.trim_end_matches('0'))
    }
}
