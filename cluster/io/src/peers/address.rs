//! Looks a peer's host name up in the background, for as long as there is no connection to it.
//!
//! The driver gets only numeric addresses. It would keep a name's old address while anything responds there.

use cluster::config::MemberId;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::thread::{self, JoinHandle};

/// Pause between two lookups of a name.
const RETRY_NS: i64 = 500_000_000;

/// A peer's `host:port`, and the address that it last resolved to.
pub struct PeerAddress {
    pub member: MemberId,
    pub endpoint: String,
    resolved: Option<SocketAddr>,
    lookup: Option<JoinHandle<io::Result<SocketAddr>>>,
    retry_ns: i64,
}

impl PeerAddress {
    pub fn new(member: MemberId, endpoint: &str) -> Self {
        Self { member, endpoint: endpoint.into(), resolved: None, lookup: None, retry_ns: i64::MIN }
    }

    /// Returns the address once it is known, and whenever it changes. After an error the previous one remains valid.
    pub fn poll(&mut self, is_connected: bool, steady_ns: i64) -> io::Result<Option<SocketAddr>> {
        let address = if let Some(lookup) = self.lookup.take_if(|lookup| lookup.is_finished()) {
            self.retry_ns = steady_ns + RETRY_NS;
            lookup.join().map_err(|_| io::Error::other("the lookup panicked"))??
        } else if is_connected || self.lookup.is_some() || steady_ns < self.retry_ns {
            return Ok(None);
        } else if let Ok(numeric) = self.endpoint.parse() {
            self.retry_ns = i64::MAX;
            numeric
        } else {
            let endpoint = self.endpoint.clone();
            self.retry_ns = steady_ns + RETRY_NS;
            self.lookup =
                Some(thread::Builder::new().name("seriatim-lookup".into()).spawn(move || look_up(&endpoint))?);
            return Ok(None);
        };
        Ok((self.resolved.replace(address) != Some(address)).then_some(address))
    }
}

/// Prefers a name's IPv4 address, as the peer's driver does when it binds.
fn look_up(endpoint: &str) -> io::Result<SocketAddr> {
    endpoint.to_socket_addrs()?.min_by_key(SocketAddr::is_ipv6).ok_or_else(|| io::ErrorKind::NotFound.into())
}
