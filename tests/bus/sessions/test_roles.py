"""Users, keys and roles: sessions belong to their users, and permissions are recorded in the log."""

from dataclasses import replace
from pathlib import Path

import pytest

from seriatim.auth.keys import write_key
from seriatim.auth.users import User, read_users
from seriatim.client import Client
from seriatim.config import ClientConfig, NodeConfig, RecorderConfig
from seriatim.engine import (
    EventKind,
    MassCancel,
    NewOrder,
    RiskScope,
    SelfTradePrevention,
    SetLimits,
    Side,
    TimeInForce,
)
from seriatim.errors import ConfigError, LogonRefused
from seriatim.schemas import AssignedKind, OptionalSide, RefusalReason, RejectReason, Roles
from seriatim.sequencer.node import Node
from seriatim.tools.commands.journal.state import journal_state
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import SMALL_SEGMENTS, instrument, order, small_config
from tests.refusals import has_reason

ACCOUNT, GROUP, IOC = AssignedKind.ACCOUNT, AssignedKind.SELF_TRADE_GROUP, TimeInForce.IMMEDIATE_OR_CANCEL
DESK = '[desk]\nkey-file = "desk.key"\nroles = ["trade"]\n'
KEYS = {"": b"venue", "desk": b"desk's", "floor": b"floor's", "control": b"control's", "desk-2": b"desk 2's"}
USERS = (
    User("desk", KEYS["desk"], Roles.TRADE),
    User("floor", KEYS["floor"], Roles.TRADE | Roles.ADMINISTER),
    User("control", KEYS["control"], Roles.ADMINISTER | Roles.OBSERVE),
)


@pytest.fixture
def config(tmp_path: Path, aeron_dir: str) -> NodeConfig:
    return small_config(tmp_path / "journal", aeron_dir, key=KEYS[""], users=USERS)


def client(config: NodeConfig, user: str, session: int = 0) -> Client:
    return Client(ClientConfig(aeron_dir=config.aeron_dir, user=user, key=KEYS[user]), session=session)


def response(client: Client, message: object) -> tuple[int, int]:
    """Send a command and return the kind and reject reason of its response."""
    event = client.call(message)[0]
    return event["kind"], event["reason"]


@pytest.mark.smoke
def test_roles_determine_permissions_and_a_replay_agrees(config: NodeConfig):
    denied = (EventKind.REJECTED, RejectReason.NOT_ALLOWED)
    node = Node(config)
    node.start()
    try:
        with client(config, "desk") as desk, client(config, "control") as control:
            assert response(desk, instrument()) == denied
            assert response(desk, order(1)) == (EventKind.REJECTED, RejectReason.UNKNOWN_INSTRUMENT)
            assert response(control, instrument())[0] == EventKind.INSTRUMENT_DEFINED
            assert response(control, order(1)) == denied
            assert response(control, MassCancel(None, OptionalSide.BOTH)) == denied
            assert response(desk, order(1))[0] == EventKind.ACCEPTED
        with client(config, "floor") as floor, client(config, "") as operator:
            for privileged in (floor, operator):
                assert response(privileged, instrument())[0] == EventKind.INSTRUMENT_DEFINED
                assert response(privileged, order(1))[0] == EventKind.ACCEPTED
    finally:
        state = node.stop()
    assert journal_state(config.journal, key=config.key)["state_hash"] == state.as_dict()["state_hash"]


def test_only_its_user_and_the_operator_can_log_on_to_a_session(config: NodeConfig):
    with Node(config):
        with client(config, "desk") as desk:
            session = desk.session
        with pytest.raises(LogonRefused) as refused:
            client(config, "floor", session).connect()
        assert refused.value.reason == RefusalReason.ANOTHER_USERS
    with Node(config):
        for user in ("desk", "", "desk"):
            with client(config, user, session) as resumed:
                assert resumed.session == session
        with pytest.raises(LogonRefused, check=has_reason(RefusalReason.ANOTHER_USERS)):
            client(config, "control", session).connect()


def test_accounts_and_self_trade_groups_are_isolated_per_user(config: NodeConfig):
    taker_terms = {"self_trade_prevention": SelfTradePrevention.CANCEL_OLDEST, "time_in_force": IOC}
    with Node(config), client(config, "floor") as floor, client(config, "desk") as desk:
        floor.call(instrument())
        floor.call(SetLimits(RiskScope.ACCOUNT, 7, messages_max=5, rate_interval_ns=3_600 * 10**9))
        for number in range(1, 6):
            assert response(desk, NewOrder(number, 1, Side.SELL, 1, 500, account=7))[0] == EventKind.ACCEPTED
        events = floor.call(NewOrder(1, 1, Side.BUY, 2, 500, account=7, **taker_terms))
        assert [EventKind(kind).name for kind in events["kind"]] == ["ACCEPTED_EXTENDED", "FILLED", "FILLED"]
        assert response(desk, NewOrder(6, 1, Side.SELL, 1, 500, account=7)) == (
            EventKind.REJECTED,
            RejectReason.RATE_EXCEEDED,
        )
    owned = replace(config, users=(replace(USERS[0], accounts=(range(5, 9),), self_trade_groups=(3,)), *USERS[1:]))
    node = Node(owned)
    node.start()
    try:
        with client(owned, "floor") as floor, client(owned, "") as operator, client(owned, "desk") as desk:
            for number, owned_field in enumerate(({"account": 8}, {"self_trade_group": 3}), start=10):
                command = NewOrder(number, 1, Side.BUY, 1, 500, **owned_field, **taker_terms)
                for other in (floor, operator):
                    assert response(other, command) == (EventKind.REJECTED, RejectReason.ANOTHER_USERS)
                assert response(desk, command)[0] == EventKind.ACCEPTED_EXTENDED
    finally:
        state = node.stop()
    assert journal_state(config.journal, key=config.key)["state_hash"] == state.as_dict()["state_hash"]


def test_older_logic_versions_refuse_account_ownership(config: NodeConfig):
    owned = (replace(USERS[0], accounts=(7,)),)
    with pytest.raises(ConfigError, match=r"'desk'.* accounts .*logic version 4"):
        replace(config, users=owned, logic_version=4)
    assert replace(config, users=owned, logic_version=5).users == owned


@pytest.mark.parametrize(("user", "key"), [("desk", "floor"), ("desk", ""), ("", "desk"), ("desk-2", "desk-2")])
def test_a_logon_needs_the_users_own_key(config: NodeConfig, user: str, key: str):
    with Node(config), pytest.raises(LogonRefused) as refused:
        Client(ClientConfig(aeron_dir=config.aeron_dir, user=user, key=KEYS[key])).connect()
    assert refused.value.reason == RefusalReason.LOGON_DENIED


USERS_FILE = """\
[desk]
key-file = "desk.key"
roles = ["trade"]

[control]
key-file = "control.key"
roles = ["observe"]
accounts = [7, "100-199", 8]
self-trade-groups = ["3 - 4"]
"""


@pytest.mark.parametrize("form", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("newline", ["\n", "\r\n", "\r"])
def test_users_are_read_from_a_file_beside_their_keys(tmp_path: Path, form: str, newline: str):
    for name in ("desk.key", "control.key"):
        write_key(tmp_path / name)
    (tmp_path / "users.toml").write_text(USERS_FILE, encoding=form, newline=newline)
    desk, control = read_users(tmp_path / "users.toml")
    assert (desk.name, desk.roles, control.name, control.roles) == ("desk", Roles.TRADE, "control", Roles.OBSERVE)
    assert desk.key + b"\n" == (tmp_path / "desk.key").read_bytes()
    assert repr(desk.key) not in repr(desk)
    assert (desk.owned(ACCOUNT), control.owned(ACCOUNT), control.owned(GROUP)) == ([], [(7, 8), (100, 199)], [(3, 4)])


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "lists no user"),
        ("[desk", "is not valid TOML"),
        ("desk = 1", "'desk'.* key-file and roles"),
        ('[desk]\nkey-file = "desk.key"', "needs key-file and roles"),
        ('[desk]\nkey-file = "desk.key"\nroles = ["trade"]\nshoe = 1', "nothing else"),
        ('[desk]\nkey-file = "none.key"\nroles = ["trade"]', "none.key"),
        ('[desk]\nkey-file = "desk.key"\nroles = ["king"]', "trade, administer, observe"),
        ('[desk]\nkey-file = "desk.key"\nroles = []', "has no role"),
        ('["a b"]\nkey-file = "desk.key"\nroles = ["trade"]', "valid user name"),
        (f'[{"x" * 17}]\nkey-file = "desk.key"\nroles = ["trade"]', "valid user name"),
        ('[""]\nkey-file = "desk.key"\nroles = ["trade"]', "has no name"),
        ('[desk]\nkey-file = 1\nroles = ["trade"]', "name of a file"),
        ('[desk]\nkey-file = ""\nroles = ["trade"]', "name of a file"),
        (f"{DESK}accounts = 7", "accounts.* 7.* list"),
        (f'{DESK}accounts = ["199-100"]', "numbers and ranges"),
        (f"{DESK}accounts = [0]", "accounts.* 0.* from 1"),
        (f"{DESK}self-trade-groups = [4294967296]", "4294967296.* 1 to 4294967295"),
    ],
)
def test_errors_in_a_users_file_are_reported(tmp_path: Path, text: str, message: str):
    write_key(tmp_path / "desk.key")
    (tmp_path / "users.toml").write_text(text)
    with pytest.raises(ConfigError, match=message) as error:
        read_users(tmp_path / "users.toml")
    assert "users.toml" in str(error.value)


def test_users_without_a_venue_key_or_with_duplicate_names_are_refused(tmp_path: Path):
    with pytest.raises(ConfigError, match=r"anybody .*operator"):
        NodeConfig(journal=tmp_path, users=USERS)
    with pytest.raises(ConfigError, match=r"two users .*name 'desk'"):
        NodeConfig(journal=tmp_path, key=b"venue", users=(*USERS, USERS[0]))


@pytest.mark.parametrize(
    ("field", "message"), [("accounts", "account 150 belongs"), ("self_trade_groups", "self-trade group 150 belongs")]
)
def test_an_account_or_group_assigned_to_two_users_is_refused(tmp_path: Path, field: str, message: str):
    first_user, second_user = (
        replace(user, **{field: numbers}) for user, numbers in zip(USERS, ([range(100, 200)], [150, 7]), strict=False)
    )
    with pytest.raises(ConfigError, match=f"{message} .*'desk' and 'floor'"):
        NodeConfig(journal=tmp_path, key=b"venue", users=(first_user, second_user))


def test_a_key_shared_by_two_users_or_with_the_venue_is_refused(tmp_path: Path):
    with pytest.raises(ConfigError, match=r"'desk'.* same key .*venue.*`seriatim keygen`"):
        NodeConfig(journal=tmp_path, key=KEYS["desk"], users=USERS)
    with pytest.raises(ConfigError, match=r"'clerk'.* same key .*'desk'"):
        RecorderConfig(
            journal=tmp_path / "j", log=tmp_path / "l", key=b"venue", users=(*USERS, replace(USERS[0], name="clerk"))
        )


@pytest.mark.system
def test_a_node_takes_its_users_from_the_command_line(journal: Path, tmp_path: Path):
    for name in ("venue.key", "desk.key", "control.key"):
        write_key(tmp_path / name)
    (tmp_path / "users.toml").write_text(USERS_FILE)
    options = ("--key-file", str(tmp_path / "venue.key"), "--users", str(tmp_path / "users.toml"))
    with (
        SupervisedNode(journal, options=(*SMALL_SEGMENTS, *options)) as venue,
        Client(venue.client_config(user="desk", key_file=tmp_path / "desk.key")) as desk,
    ):
        assert response(desk, instrument()) == (EventKind.REJECTED, RejectReason.NOT_ALLOWED)
