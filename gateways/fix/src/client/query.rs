//! A client's requests for data from a recorder.

/// Data that the caller must fetch for a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Query {
    /// A range of the session's events, from a recorder.
    Events {
        /// Number of the first event.
        first: u64,
        /// Number of the last event, inclusive.
        last: u64,
    },
    /// The session's newest checkpoint up to `event`, or else its oldest. The recorder must still have the events
    /// that follow the checkpoint.
    Checkpoint {
        /// Number of the last event that the checkpoint should include.
        event: u64,
    },
    /// The current list of instruments.
    Instruments,
}
