//! The limits of back pressure, each with its reason.

/// Interval at which readers are sampled and throttled sessions get more credit.
pub const THROTTLE_INTERVAL_NS: i64 = 10_000_000;

/// Commands that any session may send at once without being throttled, such as a basket of orders.
pub const BURST_COMMANDS: i64 = 4_096;

/// Commands per second that any sender may sustain, however far the readers are behind.
pub const LIGHT_COMMANDS_PER_S: i64 = 200;

/// Command numbers beyond a throttle's limit that a session may use for cancels and administration.
pub const RESERVED_COMMANDS: u64 = 1_024;

/// Rejects for the rate limit that a session may collect at once, and then per second, before it is throttled.
pub const RATE_REJECTS_BURST: i64 = 10_000;
/// See [`RATE_REJECTS_BURST`].
pub const RATE_REJECTS_PER_S: i64 = 1_000;

/// Longest time for which a session gets no credit. After 600 ms without a response, a client suspects its leader.
pub const THROTTLE_PAUSE_NS_MAX: i64 = 400_000_000;

/// The intake is limited once a reader needs this long for its backlog. It covers a snapshot's pause.
pub const READER_LAG_NS_MAX: i64 = 200_000_000;

/// The lag at which a limited intake keeps a reader. Queries wait for the recorder this long.
pub const READER_LAG_NS_TARGET: i64 = 40_000_000;

/// Time without progress after which a reader counts as frozen, and limits nothing.
pub const READER_FROZEN_NS: i64 = 1_000_000_000;
