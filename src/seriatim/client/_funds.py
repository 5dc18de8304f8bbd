"""Queries a recorder for assets, fees and balances."""

import json
import struct
from collections.abc import Callable
from dataclasses import replace

from seriatim._common.virtual import require_real_time
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import query_chunks
from seriatim.config import ClientConfig
from seriatim.engine.funds import Funds, read_funds
from seriatim.schemas import Boolean, FundsRequest

SCHEMA_VERSION_MIN = 7
"""Recorders of earlier schema versions ignore the request."""
NAMES_LENGTH = struct.Struct("<I")
"""The length of the owners' names, which precede the funds in a response."""


def query_funds(
    config: ClientConfig,
    pool: RecorderConnectionPool | None = None,
    check: Callable[[], None] = lambda: None,
    *,
    session: int = 0,
    on_behalf_of: str = "",
    tenant: str = "",
    all_owners: bool = False,
    asks_node: bool = True,
) -> Funds:
    """Return the funds of a session's owner, or else of a user or its tenant. With `all_owners`, return everyone's if
    the user may see them. The other options, and the errors, are those of `query_chunks`.
    """
    require_real_time("query a real recorder", "create its clients after it has started")

    def request(correlation_id: int, proof: bytes) -> FundsRequest:
        return FundsRequest(
            correlation_id=correlation_id,
            session=session,
            proof=proof,
            user=config.user,
            on_behalf_of=on_behalf_of,
            tenant=tenant,
            all_owners=Boolean(all_owners),
        )

    _, payload = query_chunks(
        config,
        "the funds",
        request,
        lambda header: header.bytes_left,
        pool=pool,
        check=check,
        asks_node=asks_node,
        schema_version_min=SCHEMA_VERSION_MIN,
    )
    return read_response(bytes(payload))


def read_response(payload: bytes) -> Funds:
    """Decode the joined chunks of a response."""
    end = NAMES_LENGTH.size + NAMES_LENGTH.unpack_from(payload)[0]
    names = {owner: (user, label) for owner, (user, label) in json.loads(payload[NAMES_LENGTH.size : end]).items()}
    return replace(read_funds(payload[end:]), owners=names)
