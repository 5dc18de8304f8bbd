"""Venues that the tests of a module share, and the FIX engines."""

from collections.abc import Iterator
from typing import Any

import pytest

from seriatim.engine import LOGIC_VERSION
from tests.gateways.deployment import Deployment, deployed
from tests.gateways.http_venue import HttpClient, http_venue


@pytest.fixture(scope="module")
def deployment(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Deployment]:
    """A venue with a FIX gateway."""
    with deployed(tmp_path_factory.mktemp("fix")) as deployment:
        yield deployment


@pytest.fixture(scope="module", params=["QuickFix", "QuickFixJ"])
def engine(request: pytest.FixtureRequest) -> Any:
    """Each FIX engine's `Firm` class in turn."""
    return getattr(pytest.importorskip("tests.gateways.firms"), request.param).prepared()


@pytest.fixture(scope="module")
def http(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Deployment]:
    """A venue with an HTTP gateway. An indirect parameter selects the logic version."""
    logic_version = getattr(request, "param", LOGIC_VERSION)
    with http_venue(tmp_path_factory.mktemp("http"), logic_version=logic_version) as (deployment, _):
        yield deployment


@pytest.fixture
def web(http: Deployment) -> Iterator[HttpClient]:
    """A client of the HTTP gateway. The book is emptied after each test."""
    web = HttpClient(http.gateway.port)
    yield web
    for who in ("alice", "bob"):
        web.request("DELETE", "/orders", who=who)
