//! Limits of the HTTP gateway, each with its reason.

/// Maximum size of a request line with its headers: twice what nginx passes on by default.
pub const HEAD_BYTES_MAX: usize = 65_536;

/// Maximum headers in a request. A browser behind several proxies sends about 40.
pub const HEADERS_MAX: usize = 256;

/// Maximum size of a request body or a WebSocket message. It holds the longest list of orders.
pub const BODY_BYTES_MAX: usize = 1_048_576;

/// Unanswered messages at which an order entry WebSocket pauses. Their responses take about 100 MB at most.
pub const MESSAGES_IN_FLIGHT_MAX: usize = 256;

/// Messages that are read while a WebSocket pauses, so that one instrument lookup serves all.
pub const READ_AHEAD_MESSAGES_MAX: usize = 10_000;

/// Maximum orders in one list. Parsing that many and writing the response delays other clients by a few milliseconds.
pub const ORDERS_MAX: usize = 1_000;

/// Maximum characters in a client order id. The id defaults to the Idempotency-Key, so their limits are equal.
pub const CLIENT_ORDER_ID_CHARACTERS_MAX: usize = 255;

/// Maximum bytes in a WebSocket request's id or idempotency key. It equals the limit of the Idempotency-Key header.
pub const REQUEST_ID_BYTES_MAX: usize = 255;

/// Number of recent session events from which a client can resume, and which a logon replays. They cover the 50,000
/// ended orders that are kept for retries, if each has two events. Their cursors take 1.6 MB.
pub const RESUMABLE_EVENTS: usize = 100_000;

/// Default number of price levels per side: enough to fill a screen.
pub const DEPTH: usize = 20;

/// Maximum depth. At ten messages a second, a browser cannot render a deeper book.
pub const DEPTH_MAX: usize = 100;

/// Maximum messages per second for each instrument: a screen refreshes no faster.
pub const PER_SECOND_MAX: u32 = 50;

/// Trades per instrument that are retained for queries.
pub const TRADES_KEPT: usize = 1_000;

/// Maximum retained trades across all instruments. They take 60 MB.
pub const ALL_TRADES_KEPT: usize = 1_000_000;

/// Trades that are buffered while the price history is in transit: one second at the highest rates. They take 56 MB.
pub const PENDING_TRADES_MAX: usize = 1_000_000;

/// Recent trades in the first snapshot of a subscriber that is not resuming.
pub const INITIAL_TRADES: usize = 50;

/// Maximum trades per update. A person cannot read more in a tenth of a second, and an auction can produce a million at
/// once. A client that needs all trades queries them.
pub const TRADES_PER_UPDATE: usize = 20;

/// Encoded snapshots that are cached per instrument and shared between subscribers. Further variants are encoded for
/// each subscriber.
pub const SNAPSHOTS_CACHED: usize = 16;

const _: () = assert!(
    DEPTH <= DEPTH_MAX
        && TRADES_PER_UPDATE <= INITIAL_TRADES
        && INITIAL_TRADES <= TRADES_KEPT
        && TRADES_KEPT <= ALL_TRADES_KEPT
);
