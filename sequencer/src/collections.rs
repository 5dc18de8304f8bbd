//! Tables keyed by session id or connection.

pub(crate) mod by_connection;
pub mod by_id;
pub mod by_session;
mod pages;
