"""Fixtures for clusters of real processes."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from seriatim.tools.supervisor.cluster import SupervisedCluster
from tests.cluster.cluster_help import new_cluster


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[SupervisedCluster]:
    """Three running members, one of which is the leader."""
    with new_cluster(tmp_path) as running:
        yield running
