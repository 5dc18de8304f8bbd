//! The life cycle of every HTTP and WebSocket connection, on both ports: when to ping, and when to give a client up.
//!
//! A close never discards output. The port writes the rest, shuts down its sending direction, and discards input until
//! the client closes too: closing a socket with unread input would reset it (RFC 9112, 9.6).

use gateways_io::traffic::Traffic;

const SECOND_NS: i64 = 1_000_000_000;
/// Time for which a closed connection waits for the client's close, after its last output or input.
const LINGER_NS: i64 = 10 * SECOND_NS;
/// The longest that input can prolong that wait.
const LINGER_MAX_NS: i64 = 60 * SECOND_NS;
/// At shutdown, a client that has sent nothing for this long is taken not to send again before it has read the rest.
const SETTLE_NS: i64 = SECOND_NS / 2;
/// Delayed output whose delivery shows that the client is reading. The kernel of one that hangs may take a little more
/// after its window has closed.
const READING_BYTES: u64 = 32 * 1024;

/// The reason for a connection whose client does not read.
pub const SLOW_CONSUMER: &str = "slow_consumer";
/// The reason for a connection whose client shows no sign of life.
pub const SILENT: &str = "silent";
/// The reason for a connection that is evicted from [`gateways_io::strangers::Strangers`].
pub const EVICTED: &str = "too_many_unauthenticated";
/// The close code and text for a silent client.
pub(crate) const PING_TIMEOUT: (u16, &str) = (1011, "keepalive ping timeout");

/// The next thing that the port needs from a client.
#[derive(Clone, Copy)]
pub(crate) enum Expected {
    /// A complete request or a key. Input that falls short of it does not move the deadline.
    Request { deadline_ns: i64 },
    /// Any sign of life. The client is pinged after `ping_ns` without one, and given up after twice that.
    Life { ping_ns: i64 },
    /// The end of a connection that the port has closed.
    Close,
    /// Nothing: it is the port's turn.
    Nothing,
}

/// A connection's state at a check.
#[derive(Clone, Copy)]
pub(crate) struct Status {
    pub expected: Expected,
    /// Time for which a client may take none of its output.
    pub stall_ns: i64,
    /// True while the socket does not take all output.
    pub is_write_paused: bool,
    /// True while the port does not read, so that the client may be unable to send.
    pub is_read_paused: bool,
}

/// The result of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Due {
    Ping,
    /// The request is late: close.
    RequestTimeout,
    /// The ping has brought no sign of life: close.
    Silent,
    /// The client does not read: reset the connection.
    SlowConsumer,
    /// The client has all output, but does not close: close the socket.
    LingerTimeout,
}

/// The timers of one connection.
pub(crate) struct LifeCycle {
    /// Time of the last sign of life.
    alive_ns: i64,
    pinged_ns: i64,
    /// The last time at which output was delivered, or none was waiting.
    progress_ns: i64,
    /// The last time at which the connection was open or had undelivered output.
    active_ns: i64,
    /// The previous check's sample, if it took one.
    traffic: Option<Traffic>,
    /// Delayed output that was delivered since the last sign of life.
    caught_up_bytes: u64,
}

impl LifeCycle {
    pub fn new(now_ns: i64) -> Self {
        let (alive_ns, pinged_ns, progress_ns, active_ns) = (now_ns, now_ns, now_ns, now_ns);
        Self { alive_ns, pinged_ns, progress_ns, active_ns, traffic: None, caught_up_bytes: 0 }
    }

    /// Records input, even if it is incomplete, unprocessed or discarded.
    pub fn on_input(&mut self, now_ns: i64) {
        if now_ns > self.alive_ns {
            (self.alive_ns, self.caught_up_bytes) = (now_ns, 0);
        }
    }

    /// Returns what is due. It calls `sample` only for a connection that is quiet, congested or closed.
    pub fn check(&mut self, status: Status, now_ns: i64, sample: impl FnOnce() -> Traffic) -> Option<Due> {
        let is_closed = matches!(status.expected, Expected::Close);
        let is_quiet = matches!(status.expected, Expected::Life { ping_ns } if now_ns - self.alive_ns >= ping_ns);
        let traffic = (is_closed || is_quiet || status.is_write_paused || status.is_read_paused).then(sample);
        self.observe(traffic, now_ns);
        if status.is_read_paused && self.progress_ns == now_ns {
            self.on_input(now_ns); // the delay is the port's
        }
        if !is_closed || traffic.is_some_and(|traffic| traffic.has_undelivered) {
            self.active_ns = now_ns;
        }
        let (silent_ns, lingered_ns) = (now_ns - self.alive_ns, now_ns - self.active_ns);
        match status.expected {
            Expected::Life { ping_ns } if silent_ns >= ping_ns && self.pinged_ns - self.alive_ns < ping_ns => {
                self.pinged_ns = now_ns;
                Some(Due::Ping)
            }
            // A port that was paused pings late, and must still leave time for the pong.
            Expected::Life { ping_ns } if silent_ns >= 2 * ping_ns && now_ns - self.pinged_ns >= ping_ns / 2 => {
                Some(Due::Silent)
            }
            _ if now_ns - self.progress_ns >= status.stall_ns => Some(Due::SlowConsumer),
            Expected::Request { deadline_ns } if now_ns >= deadline_ns => Some(Due::RequestTimeout),
            Expected::Close if silent_ns.min(lingered_ns) >= LINGER_NS || lingered_ns >= LINGER_MAX_NS => {
                Some(Due::LingerTimeout)
            }
            _ => None,
        }
    }

    fn observe(&mut self, traffic: Option<Traffic>, now_ns: i64) {
        if let Some(silent_ns) = traffic.and_then(|traffic| traffic.silent_ns) {
            self.on_input(now_ns - silent_ns);
        }
        let Some((last, traffic)) = std::mem::replace(&mut self.traffic, traffic).zip(traffic) else {
            self.progress_ns = now_ns;
            return;
        };
        let delivered_bytes = traffic.delivered_bytes.saturating_sub(last.delivered_bytes);
        if delivered_bytes > 0 || !traffic.has_undelivered {
            self.progress_ns = now_ns;
        }
        self.caught_up_bytes += if last.has_unsent { delivered_bytes } else { 0 };
        if self.caught_up_bytes >= READING_BYTES {
            self.on_input(now_ns); // the ping is queued after that output
        }
    }

    /// Returns true if a closed connection loses nothing by ending now.
    pub fn is_settled(&self, now_ns: i64, sample: impl FnOnce() -> Traffic) -> bool {
        now_ns - self.alive_ns >= SETTLE_NS && !sample().has_undelivered
    }
}

#[cfg(test)]
mod tests {
    use super::{Due, Expected, LifeCycle, SECOND_NS, Status, Traffic};

    const OPEN: Status = Status {
        expected: Expected::Life { ping_ns: 5 * SECOND_NS },
        stall_ns: 75 * SECOND_NS,
        is_write_paused: false,
        is_read_paused: false,
    };
    const CONGESTED: Status = Status { is_write_paused: true, is_read_paused: true, ..OPEN };
    const CLOSED: Status = Status { expected: Expected::Close, ..OPEN };

    /// Checks a connection every second, and returns when and how it ends within 100 seconds.
    fn end_of(status: Status, traffic_at: impl Fn(u64) -> Traffic) -> Option<(u64, Due)> {
        let mut life = LifeCycle::new(0);
        let check = |second| Some((second, life.check(status, second as i64 * SECOND_NS, || traffic_at(second))?));
        (1..100).filter_map(check).find(|(_, due)| *due != Due::Ping)
    }

    fn delivered(delivered_bytes: u64) -> Traffic {
        Traffic { delivered_bytes, ..Traffic::default() }
    }

    fn delayed(delivered_bytes: u64) -> Traffic {
        Traffic { has_undelivered: true, has_unsent: true, ..delivered(delivered_bytes) }
    }

    fn sending(traffic: Traffic) -> Traffic {
        Traffic { silent_ns: Some(0), ..traffic }
    }

    #[test]
    fn a_client_that_hangs_is_silent_although_its_kernel_takes_output() {
        assert_eq!(end_of(OPEN, |second| delivered(second << 20)), Some((10, Due::Silent)));
        assert_eq!(end_of(CONGESTED, |_| delayed(0)), Some((11, Due::Silent)));
        assert_eq!(end_of(OPEN, |second| delayed(second * 100)), Some((10, Due::Silent)));
    }

    #[test]
    fn a_client_that_sends_or_catches_up_needs_no_pong() {
        assert_eq!(end_of(OPEN, |_| sending(delivered(0))), None);
        assert_eq!(end_of(OPEN, |second| delayed(second << 14)), None);
        assert_eq!(end_of(CONGESTED, |second| sending(delayed(second / 60))), None);
    }

    #[test]
    fn a_client_is_not_silent_while_the_port_does_not_read() {
        assert_eq!(end_of(Status { is_read_paused: true, ..OPEN }, |_| delivered(0)), None);
    }

    #[test]
    fn a_client_that_sends_but_never_reads_is_a_slow_consumer() {
        assert_eq!(end_of(CONGESTED, |_| sending(delayed(0))), Some((76, Due::SlowConsumer)));
    }

    #[test]
    fn a_port_that_was_paused_pings_once_and_waits_for_the_pong() {
        let mut life = LifeCycle::new(0);
        let dues = [60, 61, 63].map(|second| life.check(OPEN, second * SECOND_NS, Traffic::default));
        assert_eq!(dues, [Some(Due::Ping), None, Some(Due::Silent)]);
    }

    #[test]
    fn input_does_not_move_the_deadline_of_a_request() {
        let status = Status { expected: Expected::Request { deadline_ns: 7 * SECOND_NS }, ..CONGESTED };
        assert_eq!(end_of(status, |_| sending(delivered(0))), Some((7, Due::RequestTimeout)));
    }

    #[test]
    fn a_closed_connection_lasts_while_its_client_reads_and_a_bounded_time_after_that() {
        assert_eq!(end_of(CLOSED, delayed), None);
        assert_eq!(end_of(CLOSED, |_| delayed(0)), Some((76, Due::SlowConsumer)));
        assert_eq!(end_of(CLOSED, |_| delivered(0)), Some((10, Due::LingerTimeout)));
        assert_eq!(end_of(CLOSED, |_| sending(delivered(0))), Some((60, Due::LingerTimeout)));
    }
}
