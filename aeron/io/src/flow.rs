//! Carries a connection on one UDP flow, which passes NAT and stateful firewalls. The client sends its requests from
//! the socket on which it receives, and the server responds to their source, from the socket on which it listens. The
//! driver's part is `c/shared_sockets.c`.

use crate::counters::Counters;
use crate::route::parameter;
use crate::sys::aeron_t;
use std::net::SocketAddr;

/// Type of the counter with which a driver promises to honour [`from_socket_of`].
pub const SHARES_SOCKETS_TYPE_ID: i32 = 5311;
/// Marks a response channel whose socket also sends the requests. Older servers allow any alias, and ignore it.
const ALIAS: &str = "same-flow";

/// Returns true if the client's driver honours [`from_socket_of`].
///
/// # Safety
/// `client` is open.
pub unsafe fn driver_shares_sockets(client: *mut aeron_t) -> bool {
    // SAFETY: the client is open.
    unsafe { Counters::new(client) }.of_type(SHARES_SOCKETS_TYPE_ID).next().is_some()
}

/// Returns a UDP channel whose publication sends from the socket of the subscription with this registration id.
pub fn from_socket_of(channel: &str, subscription_id: i64) -> String {
    format!("{channel}|response-correlation-id={subscription_id}")
}

/// Returns a response channel that asks for responses at the source of the requests.
pub fn on_same_flow(response_channel: &str) -> String {
    format!("{response_channel}|alias={ALIAS}")
}

/// Returns true if a response channel asks for responses at the source of the requests.
pub fn is_on_same_flow(response_channel: &str) -> bool {
    response_channel.starts_with("aeron:udp") && parameter(response_channel, "alias") == Some(ALIAS)
}

/// Returns the channel to a request image's source identity, if `response_channel` asks for responses there.
pub fn channel_to_source(response_channel: &str, source_identity: &str) -> Option<String> {
    let source: SocketAddr = source_identity.parse().ok().filter(|_| is_on_same_flow(response_channel))?;
    Some(format!("aeron:udp?endpoint={}", SocketAddr::new(source.ip().to_canonical(), source.port())))
}
