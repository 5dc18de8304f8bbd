//! A client's hot path: a [`link`] is a connection to a node, and a [`session`] is one logon over it.

pub mod link;
pub mod session;
pub mod wakeup;
