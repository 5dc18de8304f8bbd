//! The engine's limits, each with its reason. Their mutual constraints are checked at compile time.

/// Highest price, in ticks. A price of 10,000 in ticks of a hundred-millionth still fits.
pub const PRICE_MAX_TICKS: i64 = 1_000_000_000_000;

/// Highest quantity of one order, in lots. 10,000 coins in lots of a hundred-millionth still fit.
pub const QUANTITY_MAX_LOTS: i64 = 1_000_000_000_000;

/// Maximum live orders in all books. Each costs 64 bytes plus 16 in the index. In the worst case, an order at an
/// isolated price also needs two trie nodes and a level (608 bytes): under 3 GiB in total.
pub const ORDERS_MAX: u32 = 1 << 22;

/// Divisor for the operator's reserve: `orders_max / OPERATOR_RESERVE_DIVISOR` order slots are unavailable to users.
pub const OPERATOR_RESERVE_DIVISOR: u32 = 64;

/// Upper bound (exclusive) of instrument ids. The table from id to book takes 4 bytes per id.
pub const INSTRUMENTS_MAX: u32 = 1 << 20;

/// Largest absolute exponent of tick and lot sizes, so that a size is exact in an i128 of 10^-18 units.
pub const EXPONENT_MAX: i8 = 18;

/// Maximum amendments of one instrument. A position limit is checked against the positions under all of its ids.
pub const AMENDMENTS_MAX: usize = 255;

/// Maximum ratio of an amended instrument's largest tick size to the greatest common divisor of all its tick sizes;
/// likewise for lot sizes. It keeps the conversion of a maximum order value within an i128.
pub const SIZE_MULTIPLE_MAX: i128 = 1_000_000_000;

/// Width of a price key in bits. Ladders mirror bids within this width.
pub const PRICE_BITS: u32 = 42;

/// Longest body of an event, SBE header included.
pub const EVENT_BODY_BYTES_MAX: usize = 89;

/// Longest body of a command other than a transfer between wallets, SBE header included.
pub const COMMAND_BODY_BYTES_MAX: usize = 97;

/// Maximum steps of long-running work per command or tick. It keeps a frame under 0.1 ms, so other commands are not
/// delayed.
pub const FRAME_STEPS_MAX: u32 = 256;

/// Maximum slices per iceberg, which bounds how often a taker cycles through a queue.
pub const ICEBERG_SLICES_MAX: i64 = 1_000;

/// Maximum schedule entries per instrument: six phases for each of seven days, plus exceptions.
pub const SCHEDULE_MAX: usize = 64;

/// Maximum number of trading calendars: one for each market segment of a large exchange group.
pub const CALENDARS_MAX: usize = 256;

/// Maximum entries per calendar: a century of clock changes, holidays and half days.
pub const CALENDAR_ENTRIES_MAX: usize = 4_096;

/// Latest date in a calendar, in days since 1970: the last that a timestamp can reach.
pub const CALENDAR_DATE_MAX: u32 = 106_751;

/// Shortest repeat interval of a schedule entry. Ticks come only a few times per second.
pub const SCHEDULE_INTERVAL_MIN_NS: i64 = 1_000_000_000;

/// Number of recent trades that can be busted. Each takes 72 bytes.
pub const TRADES_KEPT: usize = 1 << 16;

/// Maximum sessions and accounts with risk limits.
pub const RISK_ENTRIES_MAX: usize = 1 << 18;

/// Sessions cannot create their own risk entries once this many exist. The rest are reserved for administrators.
pub const RISK_ENTRIES_OWN_MAX: usize = RISK_ENTRIES_MAX / 2;

/// Maximum users and tenants that are disabled or killed at one time. A command may name any user, even an unknown one,
/// and each takes memory.
pub const RESTRICTED_USERS_MAX: usize = 1 << 18;

/// Maximum customers. Closed ones count, because their names stay taken; each keeps about 120 bytes.
pub const CUSTOMERS_MAX: usize = 1 << 22;

/// Maximum valid keys of one customer: as many as may share a logon. As many revoked ones are remembered.
pub const CUSTOMER_KEYS_MAX: usize = 256;

/// Maximum valid and revoked keys of all customers, at about 100 bytes each.
pub const KEYS_MAX: usize = 1 << 23;

/// Maximum rate limit of a customer's key, as for a key in a gateway's file.
pub const KEY_RATE_MAX: u32 = 999_999;

/// Changes of customers that a reader can fetch one by one. A reader that is further behind fetches all customers.
pub const CUSTOMER_CHANGES_KEPT: usize = 1 << 18;

/// Maximum aliases of gateways' clients, and maximum bindings including those of removed clients: one for each session
/// that a venue can have.
pub const CLIENTS_MAX: usize = 1 << 20;

/// Account names in the venue beyond which an owner gets only [`ACCOUNT_NAMES_GUARANTEED`]. An owner must have fewer
/// names than remain free. Each takes about 100 bytes, and none is ever deleted.
pub const ACCOUNT_NAMES_MAX: usize = 1 << 20;

/// Account names that an owner can have however many the others have.
pub const ACCOUNT_NAMES_GUARANTEED: usize = 256;

/// Shortest window of a message rate limit.
pub const RATE_INTERVAL_MIN_NS: i64 = 1_000_000;

/// Longest window of a message rate limit.
pub const RATE_INTERVAL_MAX_NS: i64 = 3_600_000_000_000;

/// Longest grace period: one day. A client that wants its orders to stay longer should not use cancel on disconnect.
pub const GRACE_MAX_NS: i64 = 86_400_000_000_000;

/// Largest absolute position that can be set: a thousand of the largest orders, far from overflowing an i64.
pub const POSITION_MAX_LOTS: i64 = 1_000_000_000_000_000;

/// Upper bound of order and trade ids: unreachable in practice, and far from overflow.
pub const ASSIGNED_ID_MAX: u64 = 1 << 62;

/// Maximum number of assets. Every response to a funds query lists them all.
pub const ASSETS_MAX: usize = 1 << 12;

/// Maximum decimals of an asset: those of ether.
pub const ASSET_DECIMALS_MAX: u8 = 18;

/// Largest supply, hold or transfer of an asset, in its units. Multiplied by a rate, it fits an i128.
pub const SUPPLY_MAX_UNITS: i128 = 100_000_000_000_000_000_000_000_000_000_000;

/// The same limit in whole assets, so that amounts fit SQL's DECIMAL(38, 18). The lower of the two applies.
pub const SUPPLY_MAX_WHOLE: i128 = 1_000_000_000_000_000_000;

/// Maximum number of wallets: 15 for each of 100,000 customers. Each takes about 250 bytes. With many more, a total
/// could overflow.
pub const WALLETS_MAX: usize = 3 << 19;

/// The same before logic version 9.
pub(crate) const FORMER_WALLETS_MAX: usize = 1 << 20;

/// Highest fee or rebate, in millionths: 10%. A fill has 18 bits for each rate.
pub const FEE_RATE_MAX: i32 = 100_000;

/// Maximum entries of owners' fee rates. A command may name any owner, and each takes memory.
pub const OWNER_RATES_MAX: usize = 1 << 18;

/// Largest mantissa of a funded instrument's tick × lot, in quote units. A fill has 18 bits for it.
pub const TICK_LOT_MANTISSA_MAX: i128 = 99_999;

/// Largest exponent of that value. A fill has 5 bits for it.
pub const TICK_LOT_EXPONENT_MAX: i32 = 31;

/// Maximum sources of transfers. Their recent results take at most 9 MiB of a snapshot.
pub const SOURCES_MAX: usize = 256;

/// Number of a source's latest transfers whose results can be repeated. Each takes 16 bytes.
pub const TRANSFERS_KEPT: usize = 1 << 12;

/// Maximum pending withdrawals. Each takes 76 bytes of a snapshot and of a funds query.
pub const WITHDRAWALS_MAX: usize = 1 << 18;

const _: () = assert!(
    SUPPLY_MAX_UNITS < i128::MAX / (WALLETS_MAX as i128 + 4),
    "a total fits an i128 even if all other wallets have the largest deficit"
);
const _: () = assert!(PRICE_MAX_TICKS < 1 << PRICE_BITS, "a mirrored price fits in PRICE_BITS");
const _: () = assert!(
    QUANTITY_MAX_LOTS <= i64::MAX / ORDERS_MAX as i64,
    "the quantities of all orders together fit an i64, so no level's sum overflows"
);
const _: () = assert!(ORDERS_MAX < u32::MAX / 4, "order, level and node slots fit a u32 below NONE");

/// A reported trade's price offset counts this many parts of a tick: enough for four decimals with a tick of one cent.
pub const OFFSETS_PER_TICK: i8 = 100;
