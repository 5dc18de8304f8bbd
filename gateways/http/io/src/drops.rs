//! The connections that a port has dropped, summed up for the log. A flood adds no entries.

use std::collections::BTreeMap;
use std::net::SocketAddr;

/// A number of connections, and the whole reason and the address of the last.
pub type DropSummary = (u64, String, String);

/// The drops by the code of their reason: the part before any colon, which contains none of the client's input.
#[derive(Default)]
pub struct Drops(BTreeMap<String, DropSummary>);

impl Drops {
    /// Counts a connection.
    pub fn add(&mut self, reason: &str, address: SocketAddr) {
        let code = reason.split_once(':').map_or(reason, |(code, _)| code);
        let summary = self.0.entry(code.into()).or_default();
        *summary = (summary.0 + 1, reason.into(), address.to_string());
    }

    /// Returns the drops since the last call.
    pub fn take(&mut self) -> Vec<DropSummary> {
        std::mem::take(&mut self.0).into_values().collect()
    }
}
