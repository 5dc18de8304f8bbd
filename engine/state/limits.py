"""Limits of the engine. The native engine defines its own copy."""

from seriatim._aliases import add_aliases

PRICE_MAX = 10**12
QUANTITY_MAX = 10**12
VALUE_MAX = 2**63 - 1
POSITION_MAX = 10**15
TRADED_POSITION_MAX = 2**120 - 1
"""Bound of any position that trading can reach."""
ASSIGNED_ID_MAX = 2**62
"""Bound of the order and trade counts; never reached in practice."""
ORDERS_MAX = 2**22
OPERATOR_RESERVE_DIVISOR = 64
"""Divisor for the operator's reserve: `orders_max // OPERATOR_RESERVE_DIVISOR` order slots are unavailable to users."""
INSTRUMENTS_MAX = 2**20
EXPONENT_MAX = 18
AMENDMENTS_MAX = 255
SIZE_MULTIPLE_MAX = 10**9
"""Maximum ratio of an amended instrument's largest tick (or lot) size to the greatest common divisor of them all."""
TIME_MAX = 2**63 - 1

FRAME_STEPS_MAX = 256
"""Maximum number of task steps per frame."""
ICEBERG_SLICES_MAX = 1_000
CALENDARS_MAX = 256
"""Maximum number of trading calendars."""
CALENDAR_ENTRIES_MAX = 4_096
"""Maximum number of offsets and phase changes per calendar."""
CALENDAR_DATE_MAX = 106_751
"""Latest date in a calendar, in days since 1970: the last day that a 64-bit nanosecond time reaches."""
SCHEDULE_MAX = 64
"""Maximum number of schedule entries per instrument."""
SCHEDULE_INTERVAL_MIN_NS = 1_000_000_000
TRADES_RETAINED = 65_536
"""Number of recent trades that can be busted."""
RESTRICTED_USERS_MAX = 2**18
RISK_ENTRIES_MAX = 2**18
RISK_ENTRIES_OWN_MAX = RISK_ENTRIES_MAX // 2
"""Once this many risk entries exist, sessions can no longer create entries for themselves."""
RATE_INTERVAL_MIN_NS = 1_000_000
RATE_INTERVAL_MAX_NS = 3_600_000_000_000
GRACE_MAX_NS = 86_400_000_000_000
PRICE_OFFSET_MAX = 50
"""Half a tick, in the hundredths of a reported trade's price offset."""

ASSETS_MAX = 4_096
ASSET_DECIMALS_MAX = 18
SUPPLY_MAX_UNITS = 10**32
SUPPLY_MAX_WHOLE = 10**18
"""An asset's supply is limited both in its smallest unit and in whole assets."""
WALLETS_MAX = 3 * 2**19
FORMER_WALLETS_MAX = 2**20
"""The limit before logic version 9."""
FEE_RATE_MAX = 100_000
"""The highest fee and the highest rebate, in millionths."""
ACCOUNT_NAMES_MAX = 2**20
ACCOUNT_NAMES_GUARANTEED = 256
OWNER_RATES_MAX = 2**18
TICK_LOT_DIGITS_MAX = 5
"""Maximum number of significant digits of a funded instrument's tick × lot."""
TICK_LOT_EXPONENT_MAX = 31
SOURCES_MAX = 256
TRANSFERS_RETAINED = 4_096
"""Number of each source's recent transfers whose result can be repeated."""
WITHDRAWALS_MAX = 2**18


def owner_limit(latest: int, logic_version: int) -> int:
    """Return the limit of risk entries, restricted users, owners' rates or withdrawals under a logic version."""
    return latest if logic_version >= 9 else 2**16


add_aliases(globals())
CUSTOMERS_MAX = 2**22
CUSTOMER_KEYS_MAX = 256
KEYS_MAX = 2**23
KEY_RATE_MAX = 999_999
CLIENTS_MAX = 2**20
