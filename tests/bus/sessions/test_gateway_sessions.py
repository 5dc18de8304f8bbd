"""Sessions for gateway users: lookup by name, and logon on behalf of another user."""

from dataclasses import replace
from pathlib import Path

import pytest

from seriatim.auth.users import User
from seriatim.client import Client, Link
from seriatim.config import ClientConfig, NodeConfig
from seriatim.engine import EventKind
from seriatim.errors import ConfigError, LogonRefused
from seriatim.schemas import RefusalReason, RejectReason, Roles
from seriatim.sequencer.node import Node
from tests.bus.bus_help import instrument, order, small_config
from tests.waiting import wait_for

KEYS = {"": b"venue", "desk": b"desk's", "fix": b"gateway's", "control": b"control's"}
USERS = (
    User("desk", KEYS["desk"], Roles.TRADE | Roles.ADMINISTER),
    User("fix", KEYS["fix"], Roles.TRADE | Roles.GATEWAY),
    User("control", KEYS["control"], Roles.ADMINISTER),
)


@pytest.fixture
def config(tmp_path: Path, aeron_dir: str) -> NodeConfig:
    return small_config(tmp_path / "journal", aeron_dir, key=KEYS[""], users=USERS)


def as_user(config: NodeConfig, user: str) -> ClientConfig:
    return ClientConfig(aeron_dir=config.aeron_dir, user=user, key=KEYS[user])


def test_session_names_survive_restarts_and_are_scoped_per_user(config: NodeConfig):
    with Node(config):
        with Client(as_user(config, "desk"), name="Zürich 1") as first, Client(as_user(config, "desk")) as other:
            first.call(instrument())
            assert first.call(order(1))["kind"].tolist() == [EventKind.ACCEPTED]
            session, number = first.session, first.next_number
            assert other.session != session
        with Client(as_user(config, "fix"), name="Zürich 1") as other_users_client:
            assert other_users_client.session != session
    with Node(config), Link(as_user(config, "desk")) as link:
        resumed = link.session(name="Zürich 1")
        assert (resumed.session, resumed.next_number) == (session, number)
        assert resumed.call(order(1))["reason"].tolist() == [RejectReason.DUPLICATE_CL_ORD_ID], "its order is live"


def test_a_gateway_logs_on_on_behalf_of_the_sessions_owner(config: NodeConfig):
    fix = as_user(config, "fix")
    with Node(config):
        with Client(as_user(config, "desk"), name="desk 1") as desk:
            desk.call(instrument())
            session = desk.session
        with Client(fix, name="desk 1", on_behalf_of="desk") as gateway:
            assert gateway.session == session
            assert gateway.call(instrument(2))["reason"].tolist() == [RejectReason.NOT_ALLOWED], "it may only trade"
            assert gateway.call(order(1))["kind"].tolist() == [EventKind.ACCEPTED]
        with Client(fix, on_behalf_of="somebody") as new_session:
            assert new_session.call(order(1))["kind"].tolist() == [EventKind.ACCEPTED]
        for logon_config, target_user in ((as_user(config, "desk"), "fix"), (fix, "control")):
            with pytest.raises(LogonRefused, match="role `gateway`") as error:
                Client(logon_config, on_behalf_of=target_user).connect()
            assert error.value.reason == RefusalReason.NOT_FOR_OTHERS


def test_a_yielding_logon_does_not_take_over_a_session_in_use(config: NodeConfig):
    desk = as_user(config, "desk")
    with Node(config):
        with Client(desk, name="one") as first:
            with pytest.raises(LogonRefused) as error:
                Client(desk, name="one", yields=True).connect()
            assert error.value.reason == RefusalReason.SESSION_IN_USE
            assert first.call(instrument())["kind"].tolist() == [EventKind.INSTRUMENT_DEFINED]
            session = first.session
        with Client(desk, name="one", yields=True) as second:
            assert second.session == session


@pytest.mark.parametrize("name", ["two\nlines", "x" * 65, "ü" * 33, "\0", "\ud800", 7])
def test_an_invalid_name_is_refused_at_once(name: object):
    with pytest.raises(ConfigError, match="valid session name"):
        Client(name=name)
    with pytest.raises(ConfigError, match="valid user name"):
        Client(on_behalf_of="a b")


def test_older_logic_versions_refuse_session_names(config: NodeConfig):
    with Node(replace(config, logic_version=5)), pytest.raises(LogonRefused, match="version"):
        Client(as_user(config, "desk"), name="one").connect()


def test_a_reload_replaces_listed_users_only_but_not_the_session_expiry(config: NodeConfig):
    fix = as_user(config, "fix")
    with Node(config) as node:
        with Client(fix, on_behalf_of="new") as listed, Client(fix, on_behalf_of="somebody") as unlisted:
            node.reload(replace(config, listed_users_only=True, users=(*USERS, User("new", b"new key", Roles.TRADE))))
            with pytest.raises(LogonRefused):
                wait_for(lambda: len(unlisted.poll()))
            listed.call(order(1))
        with pytest.raises(ConfigError, match=r"expiry.* needs a restart"):
            node.reload(replace(config, session_expiry_ns=1))
        with pytest.raises(LogonRefused) as error:
            Client(fix, on_behalf_of="somebody").connect()
        assert error.value.reason == RefusalReason.USER_NOT_LISTED
        node.reload(config)
        with Client(fix, on_behalf_of="somebody") as unlisted:
            unlisted.call(order(1))
