"""Fixtures for clusters of real processes."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from seriatim.venue.supervisor.cluster import SupervisedCluster
from tests.cluster.cluster_help import STABLE_TIMEOUT_MS, new_cluster


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[SupervisedCluster]:
    """Three running members, one of which is the leader."""
    with new_cluster(tmp_path) as running:
        yield running


@pytest.fixture
def stable_cluster(tmp_path: Path) -> Iterator[SupervisedCluster]:
    """Like `cluster`, with a long election timeout so that the leader does not change."""
    with new_cluster(tmp_path, election_timeout_ms=STABLE_TIMEOUT_MS) as running:
        yield running
