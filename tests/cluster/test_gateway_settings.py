"""Commands and edits of gateways' files, as changes of the settings."""

import json
from dataclasses import asdict, replace

import pytest

from seriatim._reload.change import Change
from seriatim.auth._credentials import client_fingerprint, key_fingerprint
from seriatim.client._named_sessions import GatewaySession, NamedSession
from seriatim.cluster.settings.commands import plan_command
from seriatim.cluster.settings.gateways.own_file import OwnFile
from seriatim.cluster.settings.gateways.view import view_of
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.errors import ConfigError
from seriatim.gateways.fix.admission import Logon, NotAdmitted, admission
from seriatim.gateways.fix.cluster_clients import with_cluster_clients
from seriatim.gateways.fix.session_owners import SessionOwners
from seriatim.gateways.fix.settings import Counterparty, FixConfig
from seriatim.gateways.http.cluster_keys import ClusterKey, effective_keys
from seriatim.gateways.http.key_sessions import assign_sessions, tag_of
from seriatim.gateways.http.keys import ApiKey, hash_of
from seriatim.gateways.http.settings import HttpConfig


class Cluster:
    def __init__(self) -> None:
        self.settings = Settings(1, {"user/": {"keys": ["00"]}}, "11" * 32)

    def commit(self, changes: Changes) -> None:
        self.settings = replace(self.settings.changed(changes), revision=self.settings.revision + 1)

    def command(self, action: str, name: str, secret: str = "", **table: object) -> None:
        change = Change(action, "http", name, hash_of(secret), table)
        self.commit(plan_command(change, self.settings))
        assert plan_command(change, self.settings) == {}, "a command can be repeated"


class Gateway:
    """Its file maps names to secrets of one digit."""

    def __init__(self, cluster: Cluster, user: str = "", /, **keys: str) -> None:
        self.cluster, self.user, self.pins, self.listed = cluster, user, {}, None
        self.edit(**keys)

    def edit(self, restorable: str = "", /, **keys: str) -> None:
        config = HttpConfig(keys=[ApiKey(name=name, hash=hash_of(secret)) for name, secret in keys.items()])
        new = {key.name: key_fingerprint(key.hash) for key in config.keys}
        lost = [key_fingerprint(hash_of(secret)) for secret in restorable]
        edit = OwnFile("api-key", self.user, new if self.listed is None else self.listed, new, self.pins, lost)
        self.cluster.commit(edit.plan(self.cluster.settings).changes)
        assert edit.plan(self.cluster.settings).changes == {}, "a report can be repeated"
        self.config, self.listed = config, new

    def accepts(self) -> str:
        view = view_of(self.cluster.settings, "api-key", self.listed)
        self.pins, hashes = view.pins, {key.hash for key in effective_keys(self.config, view, is_cluster=True)}
        return "".join(secret for secret in "123456789" if hash_of(secret) in hashes)


@pytest.fixture
def cluster() -> Cluster:
    return Cluster()


def test_a_file_revokes_everywhere_and_grants_only_at_its_own_gateway(cluster: Cluster):
    one, two = Gateway(cluster, a="1", b="2", c="3"), Gateway(cluster, a="1", b="2", c="3")
    one.edit(a="4", renamed="3")
    assert (one.accepts(), two.accepts(), Gateway(cluster, other="2").accepts()) == ("34", "3", "")
    with pytest.raises(ConfigError, match="old copy"):
        one.edit(a="1", b="2", c="3")
    one.edit("12", a="4", b="2", renamed="3")
    assert two.accepts() == "23"


def test_no_reload_undoes_a_command(cluster: Cluster):
    (gateway := Gateway(cluster, a="1")).edit()
    cluster.command("remove", "a")
    with pytest.raises(ConfigError, match="old copy"):
        gateway.edit("1", a="1")
    assert gateway.accepts() == ""
    gateway.edit(a="2")
    assert gateway.accepts() == "2"


def test_a_command_reaches_keys_that_were_never_reported(cluster: Cluster):
    cluster.command("remove", "a")
    cluster.command("rotate", "b", "3")
    late = Gateway(cluster, a="1", b="2")
    assert (late.accepts(), Gateway(cluster, renamed="1").accepts()) == ("3", "")
    late.edit()
    assert Gateway(cluster, b="3").accepts() == ""


def test_only_a_withdrawal_overrides_a_command_that_its_gateway_has_missed(cluster: Cluster):
    stopped = Gateway(cluster, a="1", b="2")
    cluster.command("remove", "a")
    cluster.command("add", "b", "2")
    stopped.edit(a="3")
    assert stopped.accepts() == ""


@pytest.mark.parametrize(
    ("user", "edited", "scopes", "is_conflict"),
    [
        ("", ["read"], ["read"], False),
        ("", ["operate", "read"], ["read"], True),
        ("", ["operate", "read", "trade"], ["trade"], True),
        ("gateway", ["read"], ["trade"], True),
    ],
)
def test_an_own_file_only_withdraws_from_a_shared_key(cluster: Cluster, user, edited, scopes, is_conflict):
    listed = Gateway(cluster, user, a="1").listed
    cluster.command("add", "a", "1")
    tables = {"tables": {"a": {"scopes": edited}}, "old_tables": {"a": {"scopes": ["read", "trade"]}}}
    edit = OwnFile("api-key", user, listed, listed, {}, [], **tables)
    cluster.commit((outcome := edit.plan(cluster.settings)).changes)
    assert (bool(outcome.objections), edit.plan(cluster.settings).changes) == (is_conflict, {})
    served = {"secret": hash_of("1"), "table": {"user": "", "scopes": scopes}}
    assert view_of(cluster.settings, "api-key", {}).issued == {"a": served}


def test_a_gateway_user_cannot_override_the_keys_of_others(cluster: Cluster):
    cluster.command("add", "all", "1")
    one, two = Gateway(cluster, "one", a="2", b="5"), Gateway(cluster, "two", a="3", all="4")
    one.edit(a="2")
    assert two.accepts() == "13"
    two.edit(all="1")
    with pytest.raises(ConfigError, match="for all gateways"):
        two.edit()
    with pytest.raises(ConfigError, match="old copy"):
        two.edit("5", all="1", b="5")
    assert one.accepts() == "12"


@pytest.mark.parametrize(
    ("arguments", "table", "error"),
    [
        (("add", "a", "2"), {}, "exists with other settings"),
        (("add", "b", "1"), {}, "same secret"),
        (("add", "b" * 60, "2"), {}, "64 bytes"),
        (("add", "b", "2"), {"scopes": ["fly"]}, "scopes"),
        (("add", "b", "2"), {"user": "two words"}, "two words"),
        (("rotate", "gone", "2"), {}, "was removed"),
    ],
)
def test_a_command_that_a_gateway_could_not_serve_is_refused(cluster: Cluster, arguments, table, error):
    Gateway(cluster, a="1", gone="9").edit(a="1")
    with pytest.raises(ConfigError, match=error):
        cluster.command(*arguments, **table)


def test_a_fix_gateway_gets_no_password_and_nothing_of_other_files(cluster: Cluster):
    other = {"OTHER": client_fingerprint("OTHER", b"weak")}
    cluster.commit(OwnFile("fix-client", "", other, other, {}, []).plan(cluster.settings).changes)
    cluster.commit(plan_command(Change("add", "fix", "ACME", "open sesame"), cluster.settings))
    view = view_of(cluster.settings, "fix-client", {})
    assert "sesame" not in json.dumps(cluster.settings.entries)
    assert other["OTHER"] not in json.dumps(asdict(view))
    admit = admission(with_cluster_clients(FixConfig(), view, is_closed=True))
    assert admit(Logon({49: "ACME", 56: "SERIATIM", 554: "open sesame"}, "")) == ""
    with pytest.raises(NotAdmitted, match="password"):
        admit(Logon({49: "ACME", 56: "SERIATIM", 554: view.issued["ACME"]["secret"]}, ""))


def test_a_gateway_that_gets_another_user_revokes_no_client_of_the_former(cluster: Cluster):
    old, new = ({"OPEN": client_fingerprint("OPEN", b"", user)} for user in ("", "gateway"))
    cluster.commit(OwnFile("fix-client", "gateway", old, new, {}, []).plan(cluster.settings).changes)
    assert view_of(cluster.settings, "fix-client", old).refused == {}


def test_a_fix_gateway_recognises_its_tags_from_before_and_after_it_got_the_tag_key():
    owners = SessionOwners(FixConfig(counterparties=[Counterparty(comp_id="A")]), pytest.fail, has_custom_admit=False)
    session = GatewaySession._make([0] * len(GatewaySession._fields))._replace(name="A", owner="former")
    old, owners.tag_key = owners.tag("A", "former"), "k"
    tags = old, owners.tag("A", "former"), owners.tag("B", "former")
    assert old != tags[1]
    assert [owners.is_authentic(session._replace(client_tag=tag), "A") for tag in tags] == [True, True, False]


def test_a_renamed_key_finds_its_session_by_a_tag_from_before_tags_were_keyed():
    old = NamedSession(7, "http ann", tag_of(ApiKey(name="ann", hash=hash_of("1"))), has_orders=True)
    session = assign_sessions([ClusterKey(name="bea", hash=hash_of("1"), tag_key="k")], [old])[0]["http bea"]
    assert (session.name, session.is_tag_stale) == ("http ann", True)
    assert session.tag[8:] != old.client_tag[8:]
