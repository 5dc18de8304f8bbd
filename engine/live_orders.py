"""The row format of a session's live orders."""

import numpy as np

LIVE_ORDER = np.dtype(
    [
        ("order_id", "<u8"),
        ("cl_ord_id", "<u8"),
        ("price", "<i8"),
        ("stop_price", "<i8"),
        ("quantity", "<i8"),
        ("filled", "<i8"),
        ("average_price", "<f8"),
        ("instrument", "<u4"),
        ("account", "<u4"),
        ("side", "u1"),
        ("ord_type", "u1"),
        ("time_in_force", "u1"),
    ],
    align=True,
)
"""Live order row, 72 bytes. Prices are in ticks, or `NO_PRICE` if absent; only an untriggered stop has a `stop_price`.
`quantity` (the total) and `filled` are in lots and include busted trades, like the quantity in a `ReplaceOrder`.
`average_price` excludes busted trades; it is 0 without trades, and NaN if the trades are too old to be known.
"""
