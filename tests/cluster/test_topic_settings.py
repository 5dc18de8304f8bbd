"""The lists of topics in a users file, and in a cluster's settings."""

from dataclasses import replace
from pathlib import Path

import pytest

from seriatim import Client, ClientConfig, subscribe
from seriatim._reload.change import Change
from seriatim.auth.keys import write_key
from seriatim.auth.users import User, read_users
from seriatim.cluster.admin.operations import transfer
from seriatim.cluster.settings.commands import plan_command
from seriatim.cluster.settings.held import node_values
from seriatim.cluster.settings.planner import Baseline
from seriatim.cluster.settings.proposal import Proposal
from seriatim.cluster.settings.table import Settings
from seriatim.cluster.settings.users.entries import check_topics_held, with_users
from seriatim.config import NodeConfig
from seriatim.errors import CommandRejected, ConfigError, FollowRefused
from seriatim.schemas import Roles
from tests.cluster.cluster_help import new_cluster
from tests.command_line import output_of
from tests.waiting import TIMEOUT_S

NODE = NodeConfig(journal=Path("journal"), key=b"operator")
ANN = User("ann", b"a", Roles.TOPICS | Roles.TRADE, read_topics=["a", "b"])


def change(**table: list[str]) -> Change:
    return Change("change", "users", "ann", table={name.replace("_", "-"): each for name, each in table.items()})


def read(settings: Settings, baseline: Baseline, user: User) -> tuple[Settings, Baseline]:
    outcome = Proposal(node_values(replace(NODE, users=(user,))), "member 1", baseline).plan(settings)
    return settings.changed(outcome.changes), outcome.baseline


def ann_of(settings: Settings) -> User:
    return replace(with_users(NODE, settings.section("user")).users[0], accounts=(), self_trade_groups=())


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"roles": Roles.PUBLISH}, "without the role `topics`"),
        ({"read_topics": "news"}, "must be a list"),
        ({"reply_topics": [""]}, "1 to 64 bytes"),
        ({"reply_topics": [7]}, "has 7"),
        ({"publish_topics": ["a*b"]}, "must come last"),
        ({"read_topics": list(map(str, range(257)))}, "limit is 256"),
    ],
)
def test_an_invalid_list_is_refused(fields: dict, message: str):
    with pytest.raises(ConfigError, match=message):
        replace(ANN, **fields)


def test_lists_have_a_total_limit_and_need_logic_version_9():
    full = replace(ANN, read_topics=list(map(str, range(256))))
    with pytest.raises(ConfigError, match="limit is 8,192"):
        replace(NODE, users=tuple(replace(full, name=str(it), key=b"%d" % it) for it in range(33)))
    with pytest.raises(ConfigError, match="at least 9"):
        replace(NODE, users=(ANN,), logic_version=8)
    settings, _ = read(Settings(1), Baseline(is_first=True), ANN)
    check_topics_held(settings, plan_command(change(read_topics=["a"]), settings), 8)
    with pytest.raises(ConfigError, match="cluster upgrade"):
        check_topics_held(settings, plan_command(change(read_topics=["c"]), settings), 8)


@pytest.mark.parametrize(
    ("edit", "result"),
    [({"read_topics": ["a"]}, {"read_topics": ["a", "c"]}), ({"roles": Roles.TRADE, "read_topics": []},) * 2],
)
def test_a_withdrawal_in_a_file_wins_over_a_command(edit: dict, result: dict):
    settings, baseline = read(Settings(1), Baseline(is_first=True), ANN)
    settings = settings.changed(plan_command(change(read_topics=["a", "b", "c"]), settings))
    assert ann_of(read(settings, baseline, replace(ANN, **edit))[0]) == replace(ANN, **result)


def test_a_command_that_withdraws_the_role_deletes_the_lists_also_from_a_file(tmp_path: Path):
    settings, _ = read(Settings(1), Baseline(is_first=True), ANN)
    settings = settings.changed(plan_command(change(roles=["trade"]), settings))
    assert ann_of(settings) == User("ann", b"a", Roles.TRADE)
    with pytest.raises(ConfigError, match="without the role"):
        plan_command(change(read_topics=["a"]), settings)
    write_key(tmp_path / "ann.key")
    (file := tmp_path / "users.toml").write_text(
        '[ann]\nkey-file = "ann.key"\nroles = ["topics"]\nread-topics = ["a"]\n'
    )
    assert read_users(file)[0].read_topics == ("a",)
    file.write_bytes(change(roles=["trade"]).writes(file)[file])
    assert read_users(file)[0].read_topics == ()


@pytest.mark.system
def test_a_logon_has_exactly_the_commanded_rights_under_every_leader(tmp_path: Path):
    with new_cluster(tmp_path, with_recorders=True) as cluster:

        def admin(line: str) -> str:
            return output_of("admin", *line.split(), "--cluster", cluster.file)

        admin(f"user add ann {tmp_path}/ann.key --role topics --publish-topic kept.* --publish-topic lost")
        members = tuple(member.ingress[0] for member in cluster.members)
        config = ClientConfig(aeron_dir=cluster.leader().aeron_dir, user="ann", key_file=tmp_path / "ann.key")
        with Client(replace(config, members=members, reconnect_s=TIMEOUT_S, timeout_s=TIMEOUT_S)) as ann:
            ann.publish("lost", b"")
            admin("user change ann --publish-topic kept.* --read-topic kept.a")
            for member in cluster.members:
                transfer(cluster.config, member.id, timeout_s=TIMEOUT_S)
                ann.publish("kept.a", b"")
                with pytest.raises(CommandRejected):
                    ann.publish("lost", b"")
        assert "kept.a" in admin("settings show")
        config = replace(config, aeron_dir=cluster.members[0].aeron_dir, recorder=cluster.config.member(1).recorder)
        with cluster.recorders("--key-file", str(cluster.key_file))[1], subscribe("kept.a", config=config) as messages:
            assert messages.receive(TIMEOUT_S).user == "ann"
            admin("user change ann --read-topic none")
            with pytest.raises(FollowRefused):
                list(iter(lambda: messages.receive(TIMEOUT_S), None))
