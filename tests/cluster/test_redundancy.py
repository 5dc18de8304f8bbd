"""`seriatim doctor` warns of a cluster that survives no failure."""

import pytest

from seriatim.cluster.doctor.membership import check_redundancy


@pytest.mark.parametrize("fault", ["connected", "healthy"])
@pytest.mark.parametrize(("voters", "spare"), [(1, 0), (2, 0), (3, 1), (4, 1), (5, 2)])
def test_only_working_voters_count(voters: int, spare: int, fault: str):
    for failed in range(voters):
        peers = [{"id": n, "connected": True, "healthy": True, fault: n > failed + 1} for n in range(2, 8)]
        leader = {"id": 1, "state": "running", "healthy": True, "peers": peers}
        status = {"voters": [*range(1, voters + 1)], "leader": 1, "members": [leader]}
        assert check_redundancy(status, 7).result == ("ok" if failed < spare else "warning")


def test_a_stopped_cluster_counts_the_members_in_its_file():
    assert [check_redundancy({"voters": []}, listed).result for listed in (2, 3)] == ["warning", "ok"]
