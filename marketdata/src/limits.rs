//! Market data limits, each with its reason.

/// Longest packet: a venue's default MTU of 1,216 bytes minus Aeron's 32-byte header, so that each lost datagram costs
/// only one packet. With a smaller MTU, Aeron fragments packets and receivers reassemble them.
pub const PACKET_BYTES_MAX: usize = 1_184;

/// Longest public message, SBE header included.
pub const MESSAGE_BYTES_MAX: usize = 81;

/// Capacity of a receiver's buffer for packets beyond a gap. When it is full, later packets form another gap.
pub const REORDER_BYTES_MAX: usize = 64 << 20;

/// Capacity for the recent packets with which a receiver brings a snapshot up to date. When it is full, the oldest
/// packets are dropped, and snapshots older than the remainder become unusable.
pub const HISTORY_BYTES_MAX: usize = 64 << 20;

/// Lag from which books are stale. It is twenty heartbeats, and longer than an election.
pub const LAG_MAX_NS: i64 = 2_000_000_000;

/// Lag below which a gateway serves withdrawn books again. A lag near one limit would resend them with each heartbeat.
pub const LAG_RECOVERED_NS: i64 = LAG_MAX_NS / 2;

/// Resolution of a lag.
pub const LAG_MARK_INTERVAL_NS: i64 = 20_000_000;

/// Capacity for the marks from which a lag is measured: 20 s at full resolution. A longer lag is overestimated.
pub const LAG_MARKS_MAX: usize = 1_024;

/// A publisher's clock may be slower than a receiver's by one part in this many. NTP slews each by up to 0.05 %.
pub const CLOCK_DRIFT_DIVISOR: i64 = 200;

/// A feed has no queue if it delivers fewer messages within this time than fit into Aeron's default window.
pub const LIGHT_FEED_INTERVAL_NS: i64 = 1_000_000_000;
/// See [`LIGHT_FEED_INTERVAL_NS`].
pub const LIGHT_FEED_MESSAGES: u64 = 1_500;

/// Pause between two computations of an auction's indication, per displayed order in all books. Computing takes up to
/// 30 ns per order, so auctions use at most 3 % of a publisher's time.
pub const INDICATION_NS_PER_ORDER: i64 = 1_000;

/// Longest such pause, which bounds how stale an indication can be.
pub const INDICATION_INTERVAL_MAX_NS: i64 = 100_000_000;

/// Maximum bars per instrument and interval: enough to fill a chart on the widest screen.
pub const BARS_KEPT: usize = 512;

/// Maximum bars per interval: [`BARS_KEPT`] for each of 1,000 active instruments. All seven intervals take 200 MB.
pub const ALL_BARS_KEPT: usize = 512_000;

const _: () = assert!(MESSAGE_BYTES_MAX < PACKET_BYTES_MAX / 8, "a packet holds several messages");
