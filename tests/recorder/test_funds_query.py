"""A recorder serves current funds, and each user only those that it may see."""

import asyncio
from collections.abc import Iterator
from dataclasses import replace
from decimal import Decimal
from pathlib import Path

import pytest

from seriatim.auth.users import User
from seriatim.client import AsyncClient, Client, Link, _funds, administer
from seriatim.client._funds import query_funds
from seriatim.client._statement import query_statement
from seriatim.config import IPC, ClientConfig
from seriatim.engine import Asset, Balance, Deposit, Funds, SetFees, Withdraw, tenant_owner
from seriatim.errors import Disconnected, FollowRefused, NoRecorder
from seriatim.recorder.replay import session
from seriatim.schemas import FollowEnd, Roles
from tests.venue import ThreadedVenue
from tests.waiting import TIMEOUT_S

ROLES = {
    "ann": Roles.TRADE,
    "bob": Roles.TRADE,
    "bank": Roles.TREASURY,
    "audit": Roles.OBSERVE,
    "gateway": Roles.GATEWAY | Roles.TRADE | Roles.ADMINISTER,
}
TENANT = tenant_owner("firm", "gateway")
OWNERS = "", "ann", "bob", TENANT
AMOUNT = Decimal("12345678901234.000000000000000001")


def as_user(config: ClientConfig, user: str) -> ClientConfig:
    return replace(config, user=user, key=user.encode())


def owners(funds: Funds) -> set[str | None]:
    return {each.owner for each in (*funds.balances, *funds.fees, *funds.withdrawals)} | set(funds.owners)


@pytest.fixture
def venue(tmp_path: Path, aeron_dir: str) -> Iterator[ClientConfig]:
    """The operator's settings for a venue in which each of `OWNERS` has a wallet, rates and a withdrawal."""
    users = tuple(User(name, name.encode(), roles) for name, roles in ROLES.items())
    config = ClientConfig(aeron_dir=aeron_dir, key=b"venue", recorder=IPC, timeout_s=TIMEOUT_S)
    with ThreadedVenue(tmp_path, aeron_dir, key=b"venue", users=users), Client(config) as operator:
        administer(operator, Asset("ETH", 18))
        for number, owner in enumerate(OWNERS, 1):
            administer(operator, Deposit("in", number, owner, "ETH", AMOUNT))
            administer(operator, Withdraw("out", number, owner, "ETH", 1))
            administer(operator, SetFees(0, "0.001", owner=owner))
        yield config


def test_a_trader_sees_only_its_own_funds(venue: ClientConfig):
    with Client(config := as_user(venue, "ann")) as ann:
        assert ann.balances() == (Balance("ann", 0, "ETH", AMOUNT, Decimal(1)),)
        assert (owners(funds := ann.funds()), funds.sources) == ({"ann"}, ())
    assert owners(query_funds(config, tenant="firm")) == set()
    for other in ({"session": 1}, {"session": 99}, {"on_behalf_of": "bob"}, {"tenant": "two\nlines"}):
        with pytest.raises(FollowRefused) as refused:
            query_funds(config, asks_node=False, **other)
        assert refused.value.reason is FollowEnd.NOT_ALLOWED
    assert [entry.number for entry in query_statement(config).entries] == [1 + OWNERS.index("ann")]
    assert query_statement(config, tenant="firm").entries == []
    with pytest.raises(FollowRefused):
        query_statement(config, on_behalf_of="bob")


@pytest.mark.system
def test_a_gateway_sees_the_funds_of_the_owner_that_it_acts_for(venue: ClientConfig):
    config = as_user(venue, "gateway")
    assert owners(query_funds(config, tenant="firm")) == {TENANT}
    assert owners(query_funds(config, on_behalf_of="bob")) == {"bob"}
    with Link(config) as link:
        assert owners(link.session(on_behalf_of="bob").funds()) == {"bob"}
        firm = link.session(tenant="firm")
        assert owners(firm.funds()) == {TENANT}
    with Client(venue, session=firm.session) as operator:
        assert [each.owner for each in operator.balances()] == [TENANT]
        assert operator.funds().owners[TENANT] == ("gateway", "firm")
    with pytest.raises(FollowRefused):
        query_funds(config, on_behalf_of="venue fees")


@pytest.mark.system
def test_the_venues_staff_sees_all_funds_in_however_many_chunks(venue: ClientConfig, monkeypatch: pytest.MonkeyPatch):
    async def read(user: str) -> Funds:
        async with AsyncClient(as_user(venue, user)) as client:
            assert await client.balances() == ()
            return await client.funds()

    everything = query_funds(venue, all_owners=True)
    assert {each.owner for each in everything.balances} == {*OWNERS, "venue fees", "venue external"}
    monkeypatch.setattr(session, "PIECE_ROWS", 1)
    assert [asyncio.run(read(user)) for user in ("bank", "audit", "gateway")] == [everything] * 3


@pytest.mark.system
def test_a_missing_logon_or_recorder_is_an_error(tmp_path: Path, aeron_dir: str):
    config = ClientConfig(aeron_dir=aeron_dir)
    with pytest.raises(Disconnected, match="connect"):
        Client(config).balances()
    with ThreadedVenue(tmp_path, aeron_dir, is_recorded=False), Client(config) as client, pytest.raises(NoRecorder):
        client.balances()


@pytest.mark.system
def test_an_older_recorder_is_an_error(venue: ClientConfig, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(_funds, "SCHEMA_VERSION_MIN", 1_000)
    with pytest.raises(FollowRefused, match="upgrade") as refused:
        query_funds(venue)
    assert refused.value.reason is FollowEnd.UNSUPPORTED_VERSION


@pytest.mark.system
@pytest.mark.parametrize("durability", ["fsync", "relaxed"])
def test_balances_include_another_sessions_acknowledged_deposit(tmp_path: Path, aeron_dir: str, durability: str):
    config = ClientConfig(aeron_dir=aeron_dir, recorder=IPC, timeout_s=TIMEOUT_S)
    with (
        ThreadedVenue(tmp_path, aeron_dir, node={"durability": durability}),
        Client(config) as bank,
        Client(config) as client,
    ):
        administer(bank, Asset("USD", 0))
        for number in range(1, 50):
            administer(bank, Deposit("bank", number, "", "USD", 1))
            assert client.balances()[0].total == number  # a new connection would give the journal time
