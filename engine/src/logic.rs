//! Logic versions. The version in effect is sequenced state: each epoch opens with one, and a journal replays under the
//! versions that it was written with. Each feature constant is the first version with that behaviour. A behaviour
//! change gets the next number, a constant here, and tests of both the old and the new behaviour.

/// The latest logic version.
pub const LOGIC_VERSION: u32 = 9;

/// The oldest supported logic version.
pub const LOGIC_VERSION_MIN: u32 = 1;

/// New orders and replaces cannot use client order id 0, which means "no order" in rejects and outcomes.
pub const CL_ORD_ID_ZERO_REFUSED: u32 = 2;

/// Adds order types beyond market and limit, order attributes, trading phases, instrument rules, risk limits and
/// incremental tasks. Earlier versions reject the related commands and enum values as unknown.
pub const VENUE_CONTROLS: u32 = 3;

/// Adds `SetHalt`, which overrides an instrument's phase. A change to one instrument is no longer undone by an earlier
/// change to all instruments that is still in progress.
pub const HALTS: u32 = 4;

/// Timers run before unfinished tasks, and tasks run round-robin. If several entries of an instrument's schedule have
/// elapsed, the latest wins.
pub const TIMERS_FIRST: u32 = 5;

/// A market order is valued at what it would execute for, if that exceeds its value at the last price. A stop order is
/// checked again when it becomes a market order.
pub const MARKET_VALUE: u32 = 5;

/// Orders during a halt are rejected as `Halted` instead of `WrongPhase`.
pub const HALTED: u32 = 5;

/// An instrument can be redefined with numerically equal sizes, such as 0.010 for 0.01.
pub const EQUAL_TERMS: u32 = 5;

/// A `relaxed` epoch can be granted more session ids, and drop copies of a session are subject to quotas.
pub const QUOTAS: u32 = 5;

/// Accounts and self-trade groups belong to users, and each user has a quota of live orders. In earlier versions they
/// are shared by all users.
pub const OWNERSHIP: u32 = 5;

/// Session events are numbered.
pub const EVENT_NUMBERS: u32 = 6;

/// The log stores gateway state: command keys, the gateway's sequence numbers (set by `SetNumbers`) and session names.
pub const GATEWAYS: u32 = 6;

/// A session can request a grace period before cancel on disconnect. Earlier versions ignore the request.
pub const GRACE_PERIODS: u32 = 6;

/// A session can request that only `ConfigureSession`, and not a logon, ends its grace period.
pub const CONFIRMED_LOGONS: u32 = 7;

/// A session can exempt its GoodTillCancel and GoodTillDate orders from the cancel at the end of a logon.
pub const KEEP_GOOD_TILL: u32 = 7;

/// A cancel or replace can address its order by order id, and state the instrument, side and terms that it expects.
pub const ORDER_ADDRESSING: u32 = 7;

/// A new instrument cannot take a symbol that is in use.
pub const UNIQUE_SYMBOLS: u32 = 7;

/// A keyed command is recognised as a duplicate regardless of the schema version in its header.
pub const KEYS_ACROSS_SCHEMAS: u32 = 7;

/// A user can be disabled or killed, and the log records who is in the node's list of users.
pub const USER_STATUS: u32 = 7;

/// A session can belong to a tenant: a gateway's client that is a separate owner within the gateway's user.
pub const TENANTS: u32 = 7;

/// A session with a name, a position or a kill switch does not expire.
pub const PERSISTENT_SESSIONS: u32 = 7;

/// Instruments can follow trading calendars.
pub const CALENDARS: u32 = 7;

/// Adds the times in force `AtTheOpening` and `AtTheClose`.
pub const AUCTION_ORDERS: u32 = 7;

/// A restore opens a generation, whose order and trade ids skip ahead.
pub const GENERATIONS: u32 = 7;

/// Assignments of accounts and self-trade groups can be cleared within an epoch.
pub const REASSIGNMENT: u32 = 7;

/// An instrument can be amended and delisted.
pub const LIFE_CYCLES: u32 = 7;

/// The log holds a cluster's settings.
pub const SETTINGS: u32 = 8;

/// The log carries users' messages (`Publish`).
pub const MESSAGES: u32 = 8;

/// Adds `ReportTrade` and `ReportExecution`.
pub const REPORTED_TRADES: u32 = 8;

/// Adds assets, wallets, funded instruments, fees and transfers.
pub const FUNDS: u32 = 8;

/// Checkpoints have the fees of positions. No release that would lose them can follow such a log.
pub const POSITION_FEES: u32 = 9;

/// A new wallet replaces an unused one if the venue is full, and the tables of owners fit 100,000 customers.
pub const OWNER_CAPACITY: u32 = 9;

/// Orders that a bust has left uncovered are cancelled.
pub const COVERED_ORDERS: u32 = 9;

/// An instrument can have a minimum order quantity and value.
pub const ORDER_MINIMUMS: u32 = 9;

/// An account can be given by name, and each name of an owner has a permanent number of its own. A replace can state
/// the busts that its sender knows of. Both use [`crate::extensions`], which earlier versions ignore.
pub const EXTENSIONS: u32 = 9;

/// A FIX logon can select reports that name a fee's currency. Earlier gateways and recorders cannot regenerate those.
pub const FEE_CURRENCY: u32 = 9;

/// The log has customers with their keys, and the gateways' clients. A command that names no valid owner is rejected.
pub const CUSTOMERS: u32 = 9;

/// First version whose records get the session index of event log format 2, which older releases cannot read.
pub const ROW_INDEX: u32 = 9;

/// Idempotency keys are stored in pages. An epoch sets their number, and the lifetime of those that state none.
pub const COMPACT_KEYS: u32 = 9;

/// A session's rate limit and kill switch, and the status of its user, apply to its messages. A service's outputs
/// are executed only in their order, so that it can repeat a limited message.
pub const MESSAGE_LIMITS: u32 = 9;

/// An expired session gives back its risk entry and the record of its owner. A closed customer's sessions expire.
pub const RELEASED_SESSIONS: u32 = 9;

/// The log records services, which can reserve replies. An output that its sender may not send does not count.
pub const SERVICES: u32 = 9;

/// Adds `SetLastPrice` and `ReportAggressor`.
pub const LAST_PRICES: u32 = 9;

/// The lifetime of an idempotency key if neither its sender nor the operator chooses one: a day.
pub const KEY_LIFE_NS: i64 = 86_400_000_000_000;

/// The schema version that introduced keys. From [`KEYS_ACROSS_SCHEMAS`] on, a keyed command is checksummed as if its
/// header had this version. Senders put this version in the header if duplicates must also be detected under older
/// logic versions.
pub const SCHEMA_VERSION_OF_KEYS: u16 = 5;

/// Returns the limit of risk entries, restricted users, owners' rates or withdrawals under a logic version.
pub(crate) fn owner_limit(latest: usize, logic_version: u32) -> usize {
    if logic_version >= OWNER_CAPACITY { latest } else { 1 << 16 }
}
