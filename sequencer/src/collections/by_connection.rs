//! Index of sessions by connection, so that a disconnect visits only that connection's sessions.

use std::collections::BTreeSet;

/// Id that the node assigns to a client connection; 0 means none.
pub type ConnectionId = u32;

/// The sessions of each connection.
#[derive(Default)]
pub struct ByConnection(BTreeSet<(ConnectionId, u32)>);

impl ByConnection {
    /// Moves a session from one connection to another; 0 means none.
    pub fn transfer(&mut self, session: u32, from: ConnectionId, to: ConnectionId) {
        if from != 0 {
            self.0.remove(&(from, session));
        }
        if to != 0 {
            self.0.insert((to, session));
        }
    }

    /// Iterates over all pairs of connection and session.
    pub fn iter(&self) -> impl Iterator<Item = (ConnectionId, u32)> {
        self.0.iter().copied()
    }

    /// Returns true if a connection has a session.
    pub fn contains(&self, connection: ConnectionId) -> bool {
        self.0.range((connection, 0)..=(connection, u32::MAX)).next().is_some()
    }

    /// Returns true if a connection has more than one session.
    pub fn has_several(&self, connection: ConnectionId) -> bool {
        self.0.range((connection, 0)..=(connection, u32::MAX)).nth(1).is_some()
    }

    /// Removes and returns the lowest session id of a connection.
    pub fn take(&mut self, connection: ConnectionId) -> Option<u32> {
        let &first = self.0.range((connection, 0)..=(connection, u32::MAX)).next()?;
        self.0.remove(&first);
        Some(first.1)
    }
}
