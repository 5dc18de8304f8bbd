//! A client's route to a server: the server's address, and the address of this host that faces it.

use std::collections::HashSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs, UdpSocket};
use std::{iter, ptr};

const LOOPBACK: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

/// The parameters that hold a `host:port`.
const ADDRESS_PARAMETERS: [&str; 2] = ["endpoint", "control"];
/// The parameters with which a publication keeps a socket of its own.
const OWN_SOCKET_PARAMETERS: [&str; 5] = ["control", "control-mode", "tags", "session-id", "response-correlation-id"];

/// A server's channel after the lookup of its names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Route {
    /// The channel with addresses in place of host names, so that the driver has nothing to look up.
    pub channel: String,
    /// The default channel for responses: IPC for IPC, or else an ephemeral port on the requests' source address. That
    /// is the channel's `interface` if set, or else the address that the kernel routes from. Without either it is
    /// loopback, and the driver reports why the channel is unusable.
    pub responses: String,
    /// True if requests may be sent from the socket of `responses`; see [`crate::flow`].
    pub can_share_socket: bool,
}

impl Route {
    /// Like [`Self::find`], but returns a route for each of the server's addresses that is worth trying; at least one.
    pub(crate) fn find_all(channel: &str) -> Result<Vec<Self>, String> {
        // Beside `control`, an endpoint is the subscriber's own address.
        let (key, other) =
            if parameter(channel, "control").is_some() { ("control", "endpoint") } else { ("endpoint", "control") };
        let Some(name) = parameter(channel, key).filter(|name| is_name(name) && !channel.starts_with("aeron:ipc"))
        else {
            return Ok(vec![Self::find(channel)?]);
        };
        let mut addresses = resolve_all(name);
        let first = *addresses.first().ok_or_else(|| unresolved(name))?;
        // A local address fixes the family. A server on `localhost` binds IPv4, so a turn for `::1` would only delay.
        let has_local_address = parameter(channel, other).or(parameter(channel, "interface")).is_some();
        let is_family_fixed = has_local_address || first.ip().is_loopback();
        addresses
            .retain(|each| (each.is_ipv4() == first.is_ipv4() || !is_family_fixed) && source_towards(*each).is_some());
        if addresses.is_empty() {
            addresses.push(first);
        }
        let named = format!("{key}={name}");
        addresses.iter().map(|address| Self::find(&channel.replace(&named, &format!("{key}={address}")))).collect()
    }

    /// Finds the route of a channel. Nothing is sent to the server, but this can block if the channel [`has_names`].
    pub fn find(channel: &str) -> Result<Self, String> {
        let mut channel = channel.to_owned();
        if channel.starts_with("aeron:ipc") {
            return Ok(Self { channel, responses: "aeron:ipc".into(), can_share_socket: false });
        }
        for key in ADDRESS_PARAMETERS {
            if let Some(name) = parameter(&channel, key).filter(|address| is_name(address)) {
                let address = resolve(name).ok_or_else(|| unresolved(name))?;
                channel = channel.replace(&format!("{key}={name}"), &format!("{key}={address}"));
            }
        }
        let server = ADDRESS_PARAMETERS.iter().find_map(|key| parameter(&channel, key)).and_then(resolve);
        let routed = server.and_then(source_towards);
        let interface = parameter(&channel, "interface").map(parse_interface);
        let chosen = interface.flatten().and_then(|(network, prefix_bits)| {
            let mut candidates = routed.into_iter().chain(local_addresses());
            candidates.find(|address| is_in_network(address.ip(), network.ip(), prefix_bits))
        });
        let honours_interface = interface.is_none_or(|interface| {
            interface
                .is_some_and(|(network, _)| network.port() == 0 && (chosen.is_some() || network.ip().is_unspecified()))
        });
        let can_share_socket = honours_interface
            && server.is_some_and(is_routable_unicast)
            && chosen.or(routed).is_some_and(is_routable_unicast)
            && OWN_SOCKET_PARAMETERS.iter().all(|key| parameter(&channel, key).is_none());
        let responses = format!("aeron:udp?endpoint={}", chosen.or(routed).unwrap_or(LOOPBACK));
        Ok(Self { channel, responses, can_share_socket })
    }
}

/// Returns the value of one of a channel's parameters.
pub fn parameter<'a>(channel: &'a str, key: &str) -> Option<&'a str> {
    channel.split_once('?')?.1.split('|').find_map(|pair| pair.strip_prefix(key)?.strip_prefix('='))
}

/// Returns true if finding the channel's route needs a name lookup.
pub fn has_names(channel: &str) -> bool {
    ADDRESS_PARAMETERS.iter().chain(&["interface"]).filter_map(|key| parameter(channel, key)).any(is_name)
}

/// Returns true if `host[:port][/prefix]` begins with a host name.
fn is_name(address: &str) -> bool {
    let host = address.split([':', '/']).next().unwrap_or_default();
    !host.is_empty() && !host.starts_with('[') && host.parse::<Ipv4Addr>().is_err()
}

/// Link-local addresses do not count, because Aeron's source identities lack their scope.
fn is_routable_unicast(address: SocketAddr) -> bool {
    !address.ip().is_multicast() && !matches!(address.ip(), IpAddr::V6(ip) if ip.is_unicast_link_local())
}

fn unresolved(name: &str) -> String {
    format!("cannot resolve {name}; check the host name")
}

fn resolve(endpoint: &str) -> Option<SocketAddr> {
    resolve_all(endpoint).first().copied()
}

/// Returns the distinct addresses of `host:port`. Like the driver, it prefers IPv4.
fn resolve_all(endpoint: &str) -> Vec<SocketAddr> {
    // The standard library parses numeric scopes only, and leaves `%eth0` to the resolver, which takes no brackets.
    let addresses = endpoint.to_socket_addrs().or_else(|_| endpoint.replace(['[', ']'], "").to_socket_addrs());
    let mut seen = HashSet::new();
    let mut addresses: Vec<_> = addresses.into_iter().flatten().filter(|address| seen.insert(*address)).collect();
    addresses.sort_by_key(SocketAddr::is_ipv6);
    addresses
}

/// Returns the local address of datagrams to `peer`, with port 0.
fn source_towards(peer: SocketAddr) -> Option<SocketAddr> {
    let any = if peer.is_ipv4() { IpAddr::from(Ipv4Addr::UNSPECIFIED) } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).ok()?;
    socket.connect(peer).ok()?;
    let mut source = socket.local_addr().ok().filter(|source| !source.ip().is_unspecified())?;
    source.set_port(0);
    Some(source)
}

/// Parses Aeron's `host[:port][/prefix]`.
fn parse_interface(interface: &str) -> Option<(SocketAddr, u32)> {
    let (address, prefix) = interface.split_once('/').map_or((interface, None), |parts| (parts.0, Some(parts.1)));
    let has_port = !address.ends_with(']') && address.contains(':');
    let network = if has_port { resolve(address) } else { resolve(&format!("{address}:0")) }?;
    Some((network, prefix.map_or(Some(u32::MAX), |bits| bits.parse().ok())?))
}

fn is_in_network(address: IpAddr, network: IpAddr, prefix_bits: u32) -> bool {
    let (common_bits, all_bits) = match (address, network) {
        (IpAddr::V4(address), IpAddr::V4(network)) => ((address.to_bits() ^ network.to_bits()).leading_zeros(), 32),
        (IpAddr::V6(address), IpAddr::V6(network)) => ((address.to_bits() ^ network.to_bits()).leading_zeros(), 128),
        _ => return false,
    };
    common_bits >= prefix_bits.min(all_bits)
}

/// Returns the addresses of this host's interfaces, with port 0.
fn local_addresses() -> Vec<SocketAddr> {
    let mut list = ptr::null_mut();
    // SAFETY: the list stays null if the call fails. Its nodes live until it is freed, and each address is null or has
    // the type that its family names.
    unsafe {
        libc::getifaddrs(&raw mut list);
        let addresses = iter::successors(list.as_ref(), |node| node.ifa_next.as_ref())
            .filter_map(|node| match i32::from(node.ifa_addr.as_ref()?.sa_family) {
                libc::AF_INET => {
                    let address = node.ifa_addr.cast::<libc::sockaddr_in>().read_unaligned().sin_addr;
                    Some(SocketAddr::from((address.s_addr.to_ne_bytes(), 0)))
                }
                libc::AF_INET6 => {
                    let address = node.ifa_addr.cast::<libc::sockaddr_in6>().read_unaligned().sin6_addr;
                    Some(SocketAddr::from((address.s6_addr, 0)))
                }
                _ => None,
            })
            .collect();
        libc::freeifaddrs(list);
        addresses
    }
}

#[cfg(test)]
mod tests {
    use super::{Route, is_in_network, local_addresses, parse_interface};
    use std::net::Ipv6Addr;

    fn response_channel(channel: &str) -> String {
        Route::find(channel).expect(channel).responses
    }

    #[test]
    fn a_server_on_this_host_responds_over_ipc_or_loopback() {
        assert_eq!(response_channel("aeron:ipc?term-length=1m|stream-id=7"), "aeron:ipc");
        for query in [
            "endpoint=127.0.0.1:9",
            "alias=endpoint|endpoint=localhost:9",
            "control=127.0.0.1:9",
            "endpoint=127.0.0.1:9|interface=127.0.0.0/8",
            "endpoint=127.0.0.1:9|interface=0.0.0.0",
            "interface=localhost:0/32",
            "endpoint=",
        ] {
            assert_eq!(response_channel(&format!("aeron:udp?{query}")), "aeron:udp?endpoint=127.0.0.1:0", "{query}");
        }
    }

    #[test]
    fn an_ipv6_server_responds_over_ipv6() {
        if local_addresses().iter().any(|address| address.ip() == Ipv6Addr::LOCALHOST) {
            assert_eq!(response_channel("aeron:udp?endpoint=[::1]:9"), "aeron:udp?endpoint=[::1]:0");
            assert_eq!(response_channel("aeron:udp?interface=[::]/64"), "aeron:udp?endpoint=[::1]:0");
        }
    }

    #[test]
    fn an_interface_matches_the_addresses_in_its_network() {
        for (interface, address, expected) in [
            ("192.0.2.7", "192.0.2.7", true),
            ("192.0.2.7", "192.0.2.6", false),
            ("192.0.2.0:9/25", "192.0.2.127", true),
            ("192.0.2.0/25", "192.0.2.128", false),
            ("0.0.0.0/0", "::1", false),
            ("[2001:db8::]/64", "2001:db8::5", true),
            ("[2001:db8::]:9/64", "2001:db8:0:1::5", false),
        ] {
            let (network, prefix_bits) = parse_interface(interface).expect(interface);
            let address = address.parse().expect(address);
            assert_eq!(is_in_network(address, network.ip(), prefix_bits), expected, "{address} in {interface}");
        }
    }
}
