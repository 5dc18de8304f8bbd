//! A session's logon, as the throttler sees it.

use crate::collections::by_connection::ConnectionId;
use crate::session::users::UserName;

/// The unit of fairness: the sessions of one sender divide one share.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sender {
    /// A user or a gateway's tenant, on any number of connections.
    Owner(UserName),
    /// One connection of the operator.
    Operator(ConnectionId),
}

/// The current logon of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionLogon {
    /// Its connection.
    pub connection: ConnectionId,
    /// Its session epoch.
    pub epoch: u32,
    /// The sender that it counts for.
    pub sender: Sender,
    /// True if the connection carries other sessions too, or is a gateway's.
    pub is_shared: bool,
}
