//! Limits on the number of subscribers without an API key.

use gateways_io::acceptor::ClientId;
use gateways_io::strangers::network_of;
use std::collections::BTreeMap;
use std::net::IpAddr;

/// The subscribers without a key, each with its address.
#[derive(Default)]
pub struct PublicClients(BTreeMap<ClientId, IpAddr>);

/// The maximum number of subscribers without a key.
#[derive(Clone, Copy)]
pub struct PublicLimits {
    /// From all addresses together.
    pub total: usize,
    /// From one IPv4 address, or one IPv6 /64 network.
    pub per_address: usize,
}

impl PublicClients {
    /// Counts a client, unless it is counted already. Returns false if that would exceed a limit.
    pub fn admit(&mut self, id: ClientId, address: IpAddr, limits: PublicLimits) -> bool {
        if self.0.contains_key(&id) {
            return true;
        }
        let address = network_of(address);
        let has_capacity = self.0.len() < limits.total
            && self.0.values().filter(|other| **other == address).count() < limits.per_address;
        if has_capacity {
            self.0.insert(id, address);
        }
        has_capacity
    }

    /// Stops counting a client.
    pub fn remove(&mut self, id: ClientId) {
        self.0.remove(&id);
    }
}
