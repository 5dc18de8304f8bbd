//! The limit on connections that have not authenticated.
//!
//! No address has a limit of its own, because all clients of a proxy share one. Nor is a new connection refused, which
//! would let a flood keep everybody out. Instead the address with the most such connections loses its oldest.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv6Addr};

/// Strangers of one port, however many files may be open. It bounds their buffers.
const STRANGERS_MAX: usize = 4_096;
/// A port's strangers get at most one in this many file descriptors.
const DESCRIPTOR_SHARE: usize = 8;

/// The connections of one port that have not authenticated. A lower id is an older connection.
pub struct Strangers {
    capacity: usize,
    networks: BTreeMap<u64, IpAddr>,
    by_network: BTreeMap<IpAddr, BTreeSet<u64>>,
    /// Each network's number of connections, and its oldest. The last is the next to be evicted.
    ranking: BTreeSet<(usize, Reverse<u64>)>,
}

impl Default for Strangers {
    fn default() -> Self {
        Self::new(STRANGERS_MAX)
    }
}

impl Strangers {
    /// Creates a table for `capacity` connections, or for fewer if file descriptors are scarce.
    pub fn new(capacity: usize) -> Self {
        let (networks, by_network, ranking) = Default::default();
        Self { capacity: capacity.min(open_file_limit() / DESCRIPTOR_SHARE).max(1), networks, by_network, ranking }
    }

    /// Returns the number of connections that it holds at most.
    pub fn capacity(&self) -> usize {
        self.capacity
    }

    /// Adds a connection. If that exceeds the capacity, it removes and returns one that the caller must close.
    pub fn add(&mut self, id: u64, address: IpAddr) -> Option<u64> {
        let network = network_of(address);
        self.networks.insert(id, network);
        self.update(network, |ids| ids.insert(id));
        let &(_, Reverse(evicted)) = self.ranking.last().filter(|_| self.networks.len() > self.capacity)?;
        self.remove(evicted);
        Some(evicted)
    }

    /// Removes a connection that has authenticated or ended, if it is there.
    pub fn remove(&mut self, id: u64) {
        if let Some(network) = self.networks.remove(&id) {
            self.update(network, |ids| ids.remove(&id));
        }
    }

    fn update(&mut self, network: IpAddr, change: impl FnOnce(&mut BTreeSet<u64>) -> bool) {
        let rank = |ids: &BTreeSet<u64>| ids.first().map(|oldest| (ids.len(), Reverse(*oldest)));
        let ids = self.by_network.entry(network).or_default();
        if let Some(rank) = rank(ids) {
            self.ranking.remove(&rank);
        }
        change(ids);
        match rank(ids) {
            Some(rank) => _ = self.ranking.insert(rank),
            None => _ = self.by_network.remove(&network),
        }
    }
}

/// Returns an IPv4 address, or the /64 network of an IPv6 address, because one host may own a whole /64.
pub fn network_of(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
        address => address,
    }
}

/// Returns this process's limit of open files.
pub fn open_file_limit() -> usize {
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: `limit` is writable, and every Linux has `RLIMIT_NOFILE`.
    unsafe { libc::getrlimit(libc::RLIMIT_NOFILE, &raw mut limit) };
    usize::try_from(limit.rlim_cur).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests {
    use super::Strangers;

    fn add_all(strangers: &mut Strangers, first_id: u64, addresses: &[&str]) -> Vec<u64> {
        let add = |(id, address): (u64, &&str)| strangers.add(id, address.parse().expect("an IP address"));
        (first_id..).zip(addresses).filter_map(add).collect()
    }

    #[test]
    fn the_network_with_the_most_connections_loses_its_oldest() {
        let addresses = ["192.0.2.1", "2001:db8::1", "2001:db8::2", "2001:db8::3", "192.0.2.2", "192.0.2.3"];
        assert_eq!(add_all(&mut Strangers::new(3), 0, &addresses), [1, 2, 0]);
    }

    #[test]
    fn one_address_may_fill_the_table_and_a_removed_connection_leaves_nothing() {
        let mut strangers = Strangers::new(3);
        assert_eq!(add_all(&mut strangers, 0, &["192.0.2.1"; 3]), []);
        strangers.remove(0);
        assert_eq!(add_all(&mut strangers, 3, &["::ffff:192.0.2.1"; 2]), [1]);
        (0..5).for_each(|id| strangers.remove(id));
        assert!(strangers.networks.is_empty() && strangers.by_network.is_empty() && strangers.ranking.is_empty());
    }
}
