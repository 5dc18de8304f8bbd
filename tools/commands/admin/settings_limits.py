"""Table rows for the limits and usage of one session or account."""

from collections.abc import Iterator

from seriatim.engine import CancelOn
from seriatim.engine.settings import OwnerSettings

Row = tuple[str, str, str]
"""Name, maximum and current usage of a limit."""


def limit_rows(owner: OwnerSettings) -> Iterator[Row]:
    """Yield a row per limit that is set, the kill switch first."""
    limits = owner.limits
    if owner.killed:
        yield "kill switch", "engaged", ""
    if limits.order_quantity_max is not None:
        yield "order quantity, lots", f"{limits.order_quantity_max:,}", ""
    if limits.order_value_max is not None:
        yield "order value, ticks × lots", f"{limits.order_value_max:,}", ""
    if limits.position_max is not None:
        yield "position if all open orders fill, lots", f"{limits.position_max:,}", f"{owner.exposure:,}"
    if limits.open_orders_max is not None:
        yield "open orders", f"{limits.open_orders_max:,}", f"{owner.open_orders:,}"
    if limits.messages_max is not None:
        yield f"messages in {limits.rate_interval_ns / 10**9:g} s", f"{limits.messages_max:,}", f"{owner.messages:,}"
    for trigger in CancelOn:
        if limits.cancel_on & trigger and trigger.name:
            yield f"orders are cancelled on {trigger.name.lower()}", "yes", ""
