"""The `VENU` section: logic version, capacity, time, outcome hash and the last ids."""

from seriatim.engine.reference.snapshot.packing import SectionReader
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.limits import ASSIGNED_ID_MAX, ORDERS_MAX, TRADES_RETAINED

LOGIC_VERSIONS = 1, 2, 3, 4, 5, 6, 7, 8, 9
VENUE_LAYOUT = "IIqQQQ"


def read_venue(reader: SectionReader) -> tuple[EngineState, int]:
    """Read the `VENU` section: a state without instruments, and its outcome hash."""
    logic_version, orders_max, now_ns, outcome_hash, last_order_id, last_trade_id = reader.take(VENUE_LAYOUT)
    reader.check(logic_version in LOGIC_VERSIONS, "an unsupported logic version")
    reader.check(orders_max <= ORDERS_MAX, "a limit of live orders out of range")
    reader.check(now_ns >= 0, "a negative time")
    reader.check(max(last_order_id, last_trade_id) <= ASSIGNED_ID_MAX, "an order or trade count out of range")
    state = EngineState(logic_version, orders_max, now_ns, last_order_id, last_trade_id=last_trade_id)
    previous = 0
    while logic_version >= 7 and reader.has_remaining:
        first, last = reader.take("QQ")
        is_valid = previous < first < last <= last_trade_id and (last - first + 1) % TRADES_RETAINED == 0
        reader.check(is_valid, "an invalid range of skipped trade ids")
        state.skipped_trade_ids.append(range(first, last + 1))
        previous = last
    reader.finish()
    return state, outcome_hash
