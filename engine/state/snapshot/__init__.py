"""The snapshot sections that hold settings (docs/internals/snapshot-format.md), one module each.

The reference engine adds the sections for orders, trades and unfinished tasks.
"""

from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.limits import COUNT_MAX, ORDERS_MAX
from seriatim.engine.state.snapshot.packing import SectionReader

MAGIC = b"SRTMENGN"
"""First bytes of an engine snapshot."""
FORMAT_VERSIONS = 1, 2, 3
LOGIC_VERSIONS = 1, 2, 3, 4, 5, 6, 7
VENUE_LAYOUT = "IIqQQQ"


def read_venue(reader: SectionReader) -> tuple[EngineState, int]:
    """Read the `VENU` section: a state without instruments, and its outcome hash."""
    logic_version, orders_max, now_ns, outcome_hash, last_order_id, trade_count = reader.take(VENUE_LAYOUT)
    reader.check(logic_version in LOGIC_VERSIONS, "an unsupported logic version")
    reader.check(orders_max <= ORDERS_MAX, "a limit of live orders out of range")
    reader.check(now_ns >= 0, "a negative time")
    reader.check(max(last_order_id, trade_count) <= COUNT_MAX, "an order or trade count out of range")
    reader.finish()
    return EngineState(logic_version, orders_max, now_ns, last_order_id, trade_count=trade_count), outcome_hash
