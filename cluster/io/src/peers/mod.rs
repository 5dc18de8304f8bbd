//! Authenticated connections between members: TLS 1.3 records inside Aeron messages, over unicast UDP.
//!
//! [`Mesh`] holds the protocol, without I/O or a clock; [`AeronPeers`] runs it over a media driver.
//! `docs/reference/cluster.md` describes the bytes.

mod acceptor;
mod address;
mod aeron;
mod backoff;
pub mod certificates;
mod connection;
mod credentials;
mod dialer;
pub mod envelope;
mod mesh;
mod notices;
mod publication;
pub mod tcp;

pub use aeron::AeronPeers;
pub use connection::Transport;
pub use credentials::Credentials;
pub use mesh::{Mesh, Source};

use cluster::config::{ClusterId, MemberId};

/// Interval between keepalives on an idle connection.
const KEEPALIVE_NS: i64 = 100_000_000;
/// Silence after which the other end of a connection counts as gone.
const SILENCE_NS: i64 = 500_000_000;
/// Time that a dialer waits for each of the two round trips of a handshake. It is short, so that a member that
/// restarts is found soon; it grows only for a peer whose replies arrive late.
const HANDSHAKE_NS: i64 = 250_000_000;
/// Longest wait for a slow peer.
const TIMEOUT_NS_MAX: i64 = 4_000_000_000;

/// Addresses and credentials of one member's connections.
#[derive(Clone)]
pub struct PeersConfig {
    /// The cluster's id.
    pub cluster: ClusterId,
    /// This member's id.
    pub id: MemberId,
    /// The `host:port` of each member. This member's own is the address that it binds.
    pub endpoints: Vec<(MemberId, String)>,
    /// The certificate authority of all members.
    pub ca_pem: Vec<u8>,
    /// This member's certificate chain, leaf first.
    pub certificate_pem: Vec<u8>,
    /// The private key of that certificate.
    pub key_pem: Vec<u8>,
}
