"""Queries a recorder for assets, fees and balances."""

import json
import struct
from collections.abc import Callable
from dataclasses import replace

from seriatim._common.virtual import require_real_time
from seriatim._transport.recorder_connection import LinkSource
from seriatim._transport.recorder_query import UNSIGNED, Form, RecorderQuery
from seriatim.config import ClientConfig
from seriatim.engine.funds import Funds, read_funds
from seriatim.schemas import Boolean, FundsRequest

SCHEMA_VERSION_MIN = 7
"""Recorders of earlier schema versions ignore the request."""
NAMES_LENGTH = struct.Struct("<I")
"""The length of the owners' names, which precede the funds in a response."""


def query_funds(
    config: ClientConfig,
    pool: LinkSource | None = None,
    check: Callable[[], None] = lambda: None,
    *,
    session: int = 0,
    on_behalf_of: str = "",
    tenant: str = "",
    all_owners: bool = False,
    asks_node: bool = True,
) -> Funds:
    """Return the funds of a session's owner, or else of a user or its tenant. With `all_owners`, return everyone's if
    the user may see them. The other options, and the errors, are those of a `RecorderQuery`.
    """
    require_real_time("query a real recorder", "create its clients after it has started")
    form = funds_form(config.user, session=session, on_behalf_of=on_behalf_of, tenant=tenant, all_owners=all_owners)
    return read_response(
        bytes(RecorderQuery(config, "the funds", [form], pool, asks_node=asks_node).result(check).payload)
    )


def funds_form(
    user: str, *, session: int = 0, on_behalf_of: str = "", tenant: str = "", all_owners: bool = False
) -> Form:
    """Return the request of `query_funds`."""
    request = FundsRequest(
        session=session, user=user, on_behalf_of=on_behalf_of, tenant=tenant, all_owners=Boolean(all_owners), **UNSIGNED
    )
    return Form(request, SCHEMA_VERSION_MIN)


def read_response(payload: bytes) -> Funds:
    """Decode the joined chunks of a response."""
    end = NAMES_LENGTH.size + NAMES_LENGTH.unpack_from(payload)[0]
    names = {owner: (user, label) for owner, (user, label) in json.loads(payload[NAMES_LENGTH.size : end]).items()}
    return replace(read_funds(payload[end:]), owners=names)
