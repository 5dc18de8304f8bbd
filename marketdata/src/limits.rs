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

/// Silence after which a publisher counts as lost. By default it sends at least every tenth of a second.
pub const SILENCE_NS: i64 = 2_000_000_000;

/// Silence after which a line counts as overrun, if the driver drops packets meanwhile.
pub const OVERRUN_NS: i64 = 500_000_000;

/// Interval at which a reader checks its lines.
pub const CHECK_INTERVAL_NS: i64 = 500_000_000;

/// Interval at which a reader checks a name lookup, until that ends or is slow.
pub const LOOKUP_CHECK_NS: i64 = 2_000_000;

/// Interval of a reader's polls while a live feed is incomplete, or while it is evicted.
pub const RECOVERY_CHECK_NS: i64 = 10_000_000;

/// Time after which a stream that was refused, or whose name is unknown, is tried again.
pub const REOPEN_NS: i64 = 1_000_000_000;

/// Maximum packets per batch. Threads that share the books wait for no more than one batch.
pub const BATCH_PACKETS_MAX: usize = 256;

/// Maximum batches per stream and poll, so that a reader that lags still serves its other streams.
pub const POLLS_MAX: usize = 16;

/// Buffered packets that one poll applies: a window of the feed. A longer poll would get the reader evicted.
pub const DRAIN_PACKETS_MAX: usize = 2_048;

/// Maximum messages in one response. A longer gap is requested in pages.
pub const MESSAGES_PER_REQUEST_MAX: u64 = 262_144;

/// Maximum gaps requested at a time: half of the requests that a publisher queues.
pub const GAPS_MAX: usize = 32;

/// Time without a response or progress after which a gap is requested again, from the next publisher that has it.
pub const RETRY_NS: i64 = 100_000_000;

/// The page of such a retry. It is short because a publisher that was only slow serves it after the first request.
pub const RETRY_MESSAGES: u64 = 4_096;

/// Time without a response after which a snapshot is requested again, from the next publisher.
pub const SNAPSHOT_RETRY_NS: i64 = 1_000_000_000;

/// Time without progress after which a gap is abandoned, while a publisher that has it is live.
pub const GIVE_UP_NS: i64 = 3_000_000_000;

/// The same for a reader without `gap_max` whose requests arrive. A publisher that serves too many others drops them.
pub const BUSY_GIVE_UP_NS: i64 = 20 * GIVE_UP_NS;

/// No more of the time between two polls counts towards giving up: the rest is the reader's own pause.
pub const POLL_INTERVAL_MAX_NS: i64 = 250_000_000;

/// A subscriber that holds the others up for this long is evicted at the driver's next timer check.
pub const EVICTION_TIMEOUT_NS: i64 = 200_000_000;

/// Time until the driver returns an evicted subscription. A reader closes it before, unless its process is stopped.
pub const RESTING_TIMEOUT_NS: i64 = 1_000_000_000;

/// An evicted reader rejoins once it has been polled for this long, without a pause of [`EVICTION_TIMEOUT_NS`].
pub const REJOIN_STEADY_NS: i64 = 250_000_000;

/// Any other reader rejoins after a delay, which doubles while it keeps being evicted.
pub const REJOIN_DELAY_MIN_NS: i64 = 1_000_000_000;
/// See [`REJOIN_DELAY_MIN_NS`].
pub const REJOIN_DELAY_MAX_NS: i64 = 60_000_000_000;

/// Notices that a reader keeps for a caller that does not take them.
pub const NOTICES_MAX: usize = 64;

/// Size limit of a received price history; enough for the maximum number of instruments.
pub const PRICE_HISTORY_BYTES_MAX: usize = 1 << 30;

const _: () = assert!(MESSAGE_BYTES_MAX < PACKET_BYTES_MAX / 8, "a packet holds several messages");
