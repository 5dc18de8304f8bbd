"""Queries a recorder for customers, for the credentials in the log, and for one owner's funds.

All three raise like a `RecorderQuery`, and take its options.
"""

import struct
from collections.abc import Callable
from typing import Any, NamedTuple

from seriatim._common.virtual import require_real_time
from seriatim._core.engine import read_credentials, read_customers
from seriatim._transport.recorder_query import UNSIGNED, Form, RecorderQuery
from seriatim.config import ClientConfig
from seriatim.engine import Customer, Funds
from seriatim.engine.customers import CustomerStatus, IssueKey
from seriatim.engine.funds import read_funds
from seriatim.engine.state.credentials import Binding, BindingStatus, Credentials
from seriatim.engine.values import owner_name
from seriatim.schemas import OwnersRequest, OwnersSubject

SCHEMA_VERSION_MIN = 8
CUSTOMERS_LOGIC_VERSION = 9
CUSTOMERS_HEAD = struct.Struct("<I?")
"""Precedes a `CUST` payload: the generation, and whether all customers follow."""
CREDENTIALS_HEAD = struct.Struct("<II")
"""Precedes a `CRED` payload: the generation and the logic version."""
FUNDS_HEAD = struct.Struct("<16s?B")
"""Precedes a `FUND` payload: the owner, whether the log knows it, and its `BindingStatus` or 0."""


class CustomerList(NamedTuple):
    """Customers at one point of the log."""

    position: tuple[int, int]
    """The generation and the revision."""
    is_whole: bool
    customers: list[Customer]


class OwnerFunds(NamedTuple):
    """The owner that a name stands for, with its funds and the sources of transfers."""

    owner: str
    is_known: bool
    binding: BindingStatus | None
    funds: Funds


def query_customers(
    config: ClientConfig, name: str = "", after: tuple[int, int] = (0, 0), **options: Any
) -> CustomerList:
    """Return one customer, all of them, or if possible only those that have changed `after` a position."""
    (generation, is_whole), rest = _query(config, OwnersSubject.CUSTOMERS, CUSTOMERS_HEAD, name, after, **options)
    revision, customers = read_customers(rest)
    return CustomerList((generation, revision), is_whole, [_customer(*each) for each in customers])


def query_credentials(config: ClientConfig, **options: Any) -> tuple[int, Credentials | None]:
    """Return the generation, and the aliases and bindings unless the log's logic version has none."""
    (generation, logic_version), rest = _query(config, OwnersSubject.CREDENTIALS, CREDENTIALS_HEAD, **options)
    has_credentials = logic_version >= CUSTOMERS_LOGIC_VERSION
    return generation, _credentials(rest) if has_credentials else None


def query_owner(config: ClientConfig, name: str, **options: Any) -> OwnerFunds:
    """Look up an owner in any spelling. Raises FieldOutOfRangeError if `name` is none."""
    (owner, is_known, binding), rest = _query(config, OwnersSubject.FUNDS, FUNDS_HEAD, name, **options)
    status = BindingStatus(binding) if binding else None
    return OwnerFunds(owner.rstrip(b"\0").decode(), is_known, status, read_funds(rest))


def _customer(name: str, status: int, keys: list[tuple[bytes, bool, int, int]], revoked: list[bytes]) -> Customer:
    issued = (
        IssueKey(name, digest.hex(), read_only=read_only, requests_per_second=requests, orders_per_second=orders)
        for digest, read_only, requests, orders in keys
    )
    return Customer(name, CustomerStatus(status), tuple(issued), tuple(digest.hex() for digest in revoked))


def _credentials(payload: memoryview) -> Credentials:
    bindings, aliases = read_credentials(payload)
    return Credentials(
        {owner: Binding(BindingStatus(status), secret, listed) for owner, status, secret, listed in bindings},
        {(alias, owner): gateway for alias, owner, gateway in aliases},
    )


def _query(
    config: ClientConfig,
    subject: OwnersSubject,
    head: struct.Struct,
    name: str = "",
    after: tuple[int, int] = (0, 0),
    *,
    check: Callable[[], None] = lambda: None,
    **options: Any,
) -> tuple[tuple[Any, ...], memoryview]:
    require_real_time("query a real recorder", "read the simulated venue's funds with `funds()`")
    owner = owner_name("owner", name).decode()
    request = OwnersRequest(
        user=config.user, subject=subject, owner=owner, generation=after[0], revision=after[1], **UNSIGNED
    )
    query = RecorderQuery(config, f"the {subject.name.lower()}", [Form(request, SCHEMA_VERSION_MIN)], **options)
    payload = query.result(check).payload
    return head.unpack_from(payload), memoryview(payload)[head.size :]
