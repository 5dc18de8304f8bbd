"""The faults that the model has found, each in a few steps."""

import pytest

from tests.cluster.settings_model.memory import MemoryCluster
from tests.cluster.settings_model.scenario import RIGHT, SECRET, Fact, Facts, Request, Scenario, Step, names_in

BEFORE_COMMIT, AFTER_COMMIT = 4, 5


def table(name: str, secret: str, *rights: str) -> Facts:
    return frozenset({Fact(name, SECRET, secret), *(Fact(name, RIGHT, each) for each in rights)})


def cluster_of(base: Facts, local: str = "") -> MemoryCluster:
    scenario = Scenario(0)
    scenario.base, scenario.names, scenario.local, scenario.newcomer = base, [*names_in(base)], local, None
    return MemoryCluster(scenario)


def reload(cluster: MemoryCluster, host: int, file: Facts, times_out_at: int = 0) -> Facts:
    cluster.run(Step(Request("reload", host, file), "timeout" if times_out_at else "", times_out_at), lambda _: None)
    return cluster.access().shared


@pytest.mark.parametrize("edit", [table("user/ann", "1", "observe"), frozenset()], ids=["another role", "a deletion"])
def test_an_edit_whose_response_was_lost_can_be_undone(edit: Facts):
    cluster = cluster_of(base := table("user/ann", "1", "trade"))
    assert reload(cluster, 0, edit, AFTER_COMMIT) == edit
    assert reload(cluster, 0, base) == base


def test_a_reload_whose_addition_has_timed_out_is_not_accepted():
    cluster = cluster_of(base := table("api-key/a", "1", "read"))
    reload(cluster, 0, base | table("api-key/b", "2", "read"), BEFORE_COMMIT)
    assert cluster.access().hosts[0] == base


def test_undoing_the_deletion_of_a_local_key_does_not_share_it():
    cluster = cluster_of(base := table("api-key/a", "1", "read"), "release 0.4.0")
    reload(cluster, 0, frozenset())
    assert not reload(cluster, 0, base)
    assert cluster.access().hosts[0] == base


def test_deleting_a_key_revokes_it_under_another_name_that_the_file_also_has():
    cluster = cluster_of(table("api-key/a", "1", "read"))
    reload(cluster, 0, table("api-key/b", "1", "read"))
    assert not reload(cluster, 1, table("api-key/b", "2", "read"))


def test_a_rename_in_a_stale_file_brings_back_no_scope():
    cluster = cluster_of(table("api-key/a", "1", "read", "trade"))
    reload(cluster, 0, table("api-key/a", "1", "read"))
    for _ in range(2):
        assert reload(cluster, 1, table("api-key/b", "1", "read", "trade")) == table("api-key/b", "1", "read")


def test_an_edit_that_waits_does_not_apply_to_a_new_entry_of_that_name():
    cluster = cluster_of(table("fix-client/A", "1", "enabled"))
    reload(cluster, 0, frozenset())
    reload(cluster, 1, disabled := table("fix-client/A", "1"))
    reload(cluster, 0, new := table("fix-client/A", "2", "enabled"))
    assert reload(cluster, 1, disabled) == new
