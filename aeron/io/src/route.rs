//! The default response channel of a client: an address of this host that the server can reach.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs, UdpSocket};
use std::{iter, ptr};

const LOOPBACK: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

/// Returns the channel on which to receive the responses to requests that are sent on `request_channel`.
///
/// IPC requests get IPC responses. For UDP the result is an ephemeral port on the requests' source address: the
/// channel's `interface` if set, or else the address that the kernel would use to reach `endpoint`. Nothing is sent,
/// but a host name is looked up, which can block. If there is no such address the result is on loopback, and the driver
/// then reports why the request channel is unusable.
pub fn response_channel(request_channel: &str) -> String {
    let (media, query) = request_channel.split_once('?').unwrap_or((request_channel, ""));
    if media == "aeron:ipc" {
        return media.to_owned();
    }
    let parameter = |name: &str| query.split('|').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
    let routed = parameter("endpoint").or_else(|| parameter("control")).and_then(resolve).and_then(source_towards);
    let chosen = parameter("interface").and_then(|interface| {
        let (network, prefix_bits) = parse_interface(interface)?;
        let mut candidates = routed.into_iter().chain(local_addresses());
        candidates.find(|address| is_in_network(address.ip(), network, prefix_bits))
    });
    format!("aeron:udp?endpoint={}", chosen.or(routed).unwrap_or(LOOPBACK))
}

/// Resolves `host:port`. Like the driver, it prefers a name's IPv4 address.
fn resolve(endpoint: &str) -> Option<SocketAddr> {
    // The standard library parses numeric scopes only, and leaves `%eth0` to the resolver, which takes no brackets.
    let addresses = endpoint.to_socket_addrs().or_else(|_| endpoint.replace(['[', ']'], "").to_socket_addrs());
    addresses.ok()?.min_by_key(SocketAddr::is_ipv6)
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
fn parse_interface(interface: &str) -> Option<(IpAddr, u32)> {
    let (address, prefix) = interface.split_once('/').map_or((interface, None), |parts| (parts.0, Some(parts.1)));
    let has_port = !address.ends_with(']') && address.contains(':');
    let network = if has_port { resolve(address) } else { resolve(&format!("{address}:0")) }?.ip();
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
    use super::{is_in_network, local_addresses, parse_interface, response_channel};
    use std::net::Ipv6Addr;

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
            assert_eq!(is_in_network(address, network, prefix_bits), expected, "{address} in {interface}");
        }
    }
}
