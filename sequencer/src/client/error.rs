//! Errors that a client session reports to its caller.

use messages::refusal_reason::RefusalReason;

/// A failure that resending cannot repair.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SessionError {
    /// The node does not recognise this connection's logon: log on again over a new connection.
    LoggedOff,
    /// The session has since been logged on elsewhere, which ended this logon.
    TakenOver,
    /// A command was refused permanently.
    Refused {
        /// Command number.
        number: u64,
        /// Reason for the refusal.
        reason: RefusalReason,
    },
    /// Commands or queries got no response despite repeated resends. Resending continues.
    /// Query a command's outcome to find out whether it was executed.
    OutcomeUnknown {
        /// First command number without a response.
        first: u64,
        /// Last command number without a response.
        last: u64,
    },
    /// The log has lost acknowledged commands: the node ran with `relaxed` durability and crashed.
    Lost {
        /// First lost command number.
        first: u64,
        /// Last lost command number.
        last: u64,
    },
}
