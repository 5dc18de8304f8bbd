//! The parameters that a receiver adds to a publisher's channels.

use aeron_io::route::{Route, parameter};
use marketdata::limits::{EVICTION_TIMEOUT_NS, RESTING_TIMEOUT_NS};

/// The useful windows: from twice Aeron's default, to half of the feed's term.
const WINDOW_BYTES_MIN: usize = 256 << 10;
const WINDOW_BYTES_MAX: usize = 2 << 20;
/// The term length of a request stream. Requests are few and small.
const REQUEST_TERM_BYTES: usize = 64 << 10;

/// Returns the largest receive buffer that the kernel grants; 0 if that is unknown.
pub fn receive_buffer_bytes_max() -> usize {
    std::fs::read_to_string("/proc/sys/net/core/rmem_max").ok().and_then(|text| text.trim().parse().ok()).unwrap_or(0)
}

/// Returns a feed's channel with a subscriber's defaults. It is untethered, so that a receiver that does not read is
/// evicted. Aeron takes the timeouts for that from the publication on IPC, but from the subscription on UDP.
///
/// It does not set `rejoin=false`: Aeron 1.54's driver then frees the evicted subscription's counter a second time when
/// that is closed, whoever has it by then.
pub fn subscriber_channel(route: &Route, receive_buffer_bytes: usize) -> String {
    let mut channel = route.channel.clone();
    add_default(&mut channel, "untethered-window-limit-timeout", EVICTION_TIMEOUT_NS);
    add_default(&mut channel, "untethered-resting-timeout", RESTING_TIMEOUT_NS);
    add_default(&mut channel, "tether", false);
    let has = |key| parameter(&route.channel, key).is_some();
    if let Some(endpoint) = parameter(&route.responses, "endpoint").filter(|_| has("control") && !has("endpoint")) {
        add_default(&mut channel, "endpoint", endpoint);
        // The socket is its own. With Aeron's window, a round trip of 30 ms limits the feed to that of 20,000 orders/s.
        if receive_buffer_bytes >= WINDOW_BYTES_MIN && !has("rcv-wnd") && !has("so-rcvbuf") {
            add_default(&mut channel, "rcv-wnd", receive_buffer_bytes.min(WINDOW_BYTES_MAX));
            add_default(&mut channel, "so-rcvbuf", receive_buffer_bytes.min(WINDOW_BYTES_MAX));
        }
    }
    channel
}

/// Returns a request channel with a requester's defaults.
pub fn request_channel(channel: &str) -> String {
    let mut channel = channel.to_owned();
    add_default(&mut channel, "term-length", REQUEST_TERM_BYTES);
    channel
}

fn add_default(channel: &mut String, key: &str, value: impl std::fmt::Display) {
    if parameter(channel, key).is_none() {
        let separator = match channel.find('?') {
            None => "?",
            Some(_) if channel.ends_with(['?', '|']) => "",
            Some(_) => "|",
        };
        channel.push_str(&format!("{separator}{key}={value}"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn subscribed(channel: &str, receive_buffer_bytes: usize) -> String {
        subscriber_channel(&Route::find(channel).expect(channel), receive_buffer_bytes)
    }

    #[test]
    fn a_receiver_takes_the_window_that_the_kernel_can_buffer() {
        for (kernel_bytes, own, window) in [
            (212_992, "", None),
            (1 << 30, "", Some("2097152")),
            (1 << 20, "", Some("1048576")),
            (1 << 30, "|rcv-wnd=64k", Some("64k")),
            (1 << 30, "|endpoint=127.0.0.1:2", None),
        ] {
            let channel = subscribed(&format!("aeron:udp?control=127.0.0.1:1{own}"), kernel_bytes);
            assert_eq!(parameter(&channel, "rcv-wnd"), window, "{channel}");
        }
    }

    #[test]
    fn a_subscriber_can_be_evicted_and_keeps_its_own_timeout() {
        assert_eq!(
            subscribed("aeron:ipc?untethered-window-limit-timeout=5s", 0),
            "aeron:ipc?untethered-window-limit-timeout=5s|untethered-resting-timeout=1000000000|tether=false"
        );
    }
}
