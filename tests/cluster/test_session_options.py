"""Running members replace `listed_users_only`, `session_expiry_ns` and the limits of idempotency keys."""

from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import pytest

from seriatim.auth.users import User
from seriatim.client import Client
from seriatim.cluster.clients import client_config
from seriatim.cluster.member import ClusterMember
from seriatim.cluster.settings.store import SettingsStore
from seriatim.errors import LogonRefused
from seriatim.metrics.counters import counts, node_counts
from seriatim.schemas import RefusalReason, Roles
from tests.bus.bus_help import order, small_config
from tests.cluster.cluster_help import new_cluster
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

GATEWAY = User("gateway", b"g" * 32, Roles.TRADE | Roles.GATEWAY)


def test_the_options_apply_without_a_restart_and_under_the_next_leader(tmp_path: Path, aeron_dir: str):
    cluster = new_cluster(tmp_path)
    gateway = client_config(
        cluster.config, aeron_dir=aeron_dir, user=GATEWAY.name, key=GATEWAY.key, timeout_s=TIMEOUT_S
    )
    members: dict[ClusterMember, ExitStack] = {}

    def install(**options: object) -> None:
        member = next(iter(members))
        member.reload(replace(member.config, **options))

    def counters(name: str) -> list[int]:
        return [node_counts(member.config.aeron_dir)[name] for member in members]

    def key_tables() -> list[list[int]]:
        """The entries and the capacity on each member."""
        all_counts = [sorted(counts(member.config.aeron_dir), key=lambda each: each.value) for member in members]
        return [[each.value for each in it if each.labels == {"table": "idempotency_keys"}] for it in all_counts]

    with ExitStack() as stack:
        for files in cluster.members:
            config = small_config(
                files.journal, files.aeron_dir, ingress=files.ingress[:1], key=cluster.key, users=(GATEWAY,)
            )
            member = ClusterMember(replace(config, own_driver=True), cluster.config, files.id)
            members[member] = stack.enter_context(ExitStack())
            members[member].enter_context(member)
        listed = stack.enter_context(Client(gateway, name="never expires"))
        wait_for(
            lambda: all(not SettingsStore(member.config.journal).load("member-files")["is_first"] for member in members)
        )
        with Client(gateway, on_behalf_of="somebody") as unlisted:
            install(listed_users_only=True)
            with pytest.raises(LogonRefused):
                wait_for(lambda: len(unlisted.poll()))
        wait_for(lambda: counters("sessions") == [2, 2, 2])
        install(listed_users_only=True, session_expiry_ns=1_000_000_000)
        wait_for(lambda: len(listed.call(order(1))) and counters("sessions") == [1, 1, 1])
        install(idempotency_keys=100)
        listed.call(order(3), key="kept")
        wait_for(lambda: key_tables() == [[1, 100]] * 3)

        wait_for(lambda: 1 in counters("is leader"))
        members.pop(list(members)[counters("is leader").index(1)]).close()
        listed.call(order(2))
        with pytest.raises(LogonRefused) as error:
            Client(gateway, on_behalf_of="somebody").connect()
        assert error.value.reason == RefusalReason.USER_NOT_LISTED
