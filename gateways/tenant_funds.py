"""Looks up the funds of a gateway's tenants, which a change of its clients may strand or hand over."""

from collections.abc import Callable, Iterable
from contextlib import closing

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.client._funds import query_funds
from seriatim.config import ClientConfig
from seriatim.errors import FollowRefused
from seriatim.schemas import FollowEnd

STRANDED = (
    "funds belong to no client of this gateway: theirs was removed or given a user. Restore its former settings, or "
    "transfer the funds"
)


def tenant_funds(
    config: ClientConfig,
    labels: Iterable[str],
    check: Callable[[], None] = lambda: None,
    pool: RecorderConnectionPool | None = None,
) -> dict[str, str]:
    """Return each of these tenants that has a wallet, with its totals as text, which is empty if all are 0. Blocks, and
    raises SeriatimError.
    """
    found: dict[str, str] = {}
    with closing(RecorderConnectionPool()) as own_pool:
        for label in labels:
            try:
                funds = query_funds(config, pool or own_pool, check, tenant=label, asks_node=False)
            except FollowRefused as refusal:
                if refusal.reason != FollowEnd.UNSUPPORTED_VERSION:
                    raise
                break  # such a recorder's venue has no assets
            if not funds.assets:
                break
            if funds.balances:
                found[label] = ", ".join(f"{each.total:f} {each.asset}" for each in funds.balances if each.total)
    return found
