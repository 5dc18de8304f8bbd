//! Validation of response channels. A node opens a channel that an unauthenticated peer names, so it accepts few
//! parameters, and sends nothing off this machine unless configured to.

use aeron_io::flow;
use std::ffi::{CStr, CString};
use std::net::SocketAddr;

/// Longest channel accepted. Aeron's own limit for a URI is 4 KiB.
const CHANNEL_BYTES_MAX: usize = 256;
/// Parameters that a client may set. It may not choose how much memory the driver allocates or which ports it opens.
const PARAMETERS: [&str; 3] = ["endpoint", "interface", "alias"];

/// Term length of each response stream. The driver allocates all three terms when a client connects, so that a node
/// never writes to unbacked memory. Anything that does not fit waits in the outbox.
const TERM_LENGTH: &[u8] = b"term-length=1m";

/// Appends the node's term length to an allowed response channel.
pub fn with_term_length(channel: &CStr) -> CString {
    let channel = channel.to_bytes();
    let separator: &[u8] = match channel.iter().position(|byte| *byte == b'?') {
        None => b"?",
        Some(end) if end + 1 == channel.len() => b"",
        Some(_) => b"|",
    };
    CString::new([channel, separator, TERM_LENGTH].concat()).expect("no part contains a NUL")
}

/// Returns the channel to open for a client that has named `requested`, if responses may go there. Its requests come
/// from `source`, to the subscription with this id.
pub fn channel_to_open(requested: &CStr, source: &str, subscription_id: i64, beyond_loopback: bool) -> Option<CString> {
    match flow::channel_to_source(requested.to_str().ok()?, source) {
        Some(channel) => CString::new(flow::from_socket_of(&channel, subscription_id))
            .ok()
            .filter(|_| is_allowed_response_channel(channel.as_bytes(), beyond_loopback)),
        None => is_allowed_response_channel(requested.to_bytes(), beyond_loopback).then(|| requested.into()),
    }
}

/// Returns true if a client may name this as its response channel.
pub fn is_allowed_response_channel(channel: &[u8], beyond_loopback: bool) -> bool {
    let Some(uri) = std::str::from_utf8(channel).ok().and_then(|text| text.strip_prefix("aeron:")) else {
        return false;
    };
    let (media, query) = uri.split_once('?').unwrap_or((uri, ""));
    let pairs: Vec<_> = query.split('|').filter(|_| !query.is_empty()).map(|pair| pair.split_once('=')).collect();
    let count = |name: &str| pairs.iter().flatten().filter(|pair| pair.0 == name).count();
    let is_known = pairs.iter().all(|pair| pair.is_some_and(|(name, _)| PARAMETERS.contains(&name)));
    let has_no_duplicates = PARAMETERS.iter().all(|name| count(name) <= 1);
    let endpoint = pairs.iter().flatten().find(|pair| pair.0 == "endpoint").map(|pair| pair.1);
    let is_allowed_endpoint = match media {
        "ipc" => true,
        "udp" => endpoint.is_some_and(|endpoint| beyond_loopback || is_loopback(endpoint)),
        _ => false,
    };
    channel.len() <= CHANNEL_BYTES_MAX && is_known && has_no_duplicates && is_allowed_endpoint
}

/// Returns true for a loopback endpoint. Only the name `localhost` is resolved, because a lookup could take seconds.
fn is_loopback(endpoint: &str) -> bool {
    let numeric = endpoint.strip_prefix("localhost:").map(|port| format!("127.0.0.1:{port}"));
    let address = numeric.as_deref().unwrap_or(endpoint).parse::<SocketAddr>();
    address.is_ok_and(|address| address.ip().is_loopback())
}

#[cfg(test)]
mod tests {
    use super::{channel_to_open, is_allowed_response_channel, with_term_length};

    #[test]
    fn every_response_channel_is_opened_with_small_terms() {
        for (requested, expected) in [
            (c"aeron:ipc", c"aeron:ipc?term-length=1m"),
            (c"aeron:ipc?", c"aeron:ipc?term-length=1m"),
            (c"aeron:udp?endpoint=127.0.0.1:9", c"aeron:udp?endpoint=127.0.0.1:9|term-length=1m"),
        ] {
            assert!(is_allowed_response_channel(requested.to_bytes(), false), "{requested:?}");
            assert_eq!(with_term_length(requested).as_c_str(), expected);
        }
    }

    #[test]
    fn responses_stay_on_loopback_unless_configured_otherwise() {
        for local in ["udp?endpoint=127.0.0.1:9", "udp?endpoint=127.1.2.3:9|alias=a", "udp?endpoint=[::1]:9", "ipc"] {
            assert!(is_allowed_response_channel(format!("aeron:{local}").as_bytes(), false), "{local}");
        }
        for remote in ["192.0.2.1:9", "0.0.0.0:9", "224.0.1.1:9", "[::]:9", "example.org:9", "localhost.example.org:9"]
        {
            let channel = format!("aeron:udp?endpoint={remote}");
            assert!(!is_allowed_response_channel(channel.as_bytes(), false), "{remote}");
            assert!(is_allowed_response_channel(channel.as_bytes(), true), "{remote}");
        }
    }

    #[test]
    fn the_source_of_the_requests_replaces_the_endpoint_and_obeys_the_same_rule() {
        let open = |requested, source| channel_to_open(requested, source, 7, false);
        let (remote, ipc) = (c"aeron:udp?endpoint=192.0.2.1:9|alias=same-flow", c"aeron:ipc?alias=same-flow");
        for source in ["127.0.0.1:5", "[::ffff:127.0.0.1]:5"] {
            assert_eq!(open(remote, source), Some(c"aeron:udp?endpoint=127.0.0.1:5|response-correlation-id=7".into()));
        }
        assert_eq!(open(remote, "192.0.2.2:5"), None);
        assert_eq!(open(remote, "aeron:ipc"), None);
        assert_eq!(open(ipc, "127.0.0.1:5"), Some(ipc.into()));
    }

    #[test]
    fn an_ambiguous_channel_is_refused() {
        for channel in [
            "aeron:udp?endpoint=127.0.0.1:9|endpoint=192.0.2.1:9",
            "aeron:udp?endpoint=127.0.0.1:9,192.0.2.1:9",
            "aeron:udp?endpoint=127.0.0.1:9|control=192.0.2.1:9",
            "aeron:udp?endpoint=127.0.0.1:9|",
            "aeron:udp",
            "aeron:udp?alias=a",
        ] {
            assert!(!is_allowed_response_channel(channel.as_bytes(), false), "{channel}");
        }
    }
}
