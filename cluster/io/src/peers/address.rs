//! Looks a peer's host name up in the background, for as long as there is no connection to it.
//!
//! The driver gets only numeric addresses. It would keep a name's old address while anything responds there.

use aeron_io::resolver::Resolver;
use aeron_io::route::{Route, parameter};
use cluster::config::MemberId;
use std::net::SocketAddr;

/// A peer's `host:port`, and the route that it last resolved to.
pub struct PeerAddress {
    pub member: MemberId,
    pub endpoint: String,
    resolver: Resolver,
    route: Option<Route>,
}

impl PeerAddress {
    pub fn new(member: MemberId, endpoint: &str) -> Self {
        let resolver = Resolver::new(&format!("aeron:udp?endpoint={endpoint}"));
        Self { member, endpoint: endpoint.into(), resolver, route: None }
    }

    /// Returns the address once it is known, and whenever its route changes. Fails only if it was never known.
    ///
    /// An address that `is_reached` keeps its turn. A connection needs both directions, so two members that went on
    /// trying addresses might never have the right ones at the same time.
    pub fn poll(&mut self, is_reached: bool) -> Result<Option<SocketAddr>, String> {
        if is_reached {
            self.resolver.confirm(self.route.as_ref());
        }
        let found = self.resolver.route(); // first, because the next lookup discards an error
        let is_due = self.resolver.has_changed(self.route.as_ref()) || self.route.is_none();
        let Some(route) = is_due.then(|| self.resolver.route().or(found)).flatten().transpose()? else {
            return Ok(None);
        };
        let address = parameter(&self.route.insert(route).channel, "endpoint").and_then(|text| text.parse().ok());
        address.map(Some).ok_or_else(|| "it is not HOST:PORT".into())
    }
}
