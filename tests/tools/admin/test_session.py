"""Admin commands share one session, because a log can open only a limited number of sessions and keeps each forever."""

import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from seriatim.client import Client, administer
from seriatim.client._operator_session import operator_client
from seriatim.engine import EventKind, MassCancel, RiskScope, SetKillSwitch
from seriatim.errors import LogonRefused
from seriatim.schemas import RefusalReason
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import SMALL_SEGMENTS, counters, external_driver

pytestmark = pytest.mark.system

RELEASE = SetKillSwitch(RiskScope.ACCOUNT, 77, engaged=False)


@pytest.fixture
def venue(tmp_path: Path) -> Iterator[SupervisedNode]:
    with SupervisedNode(tmp_path / "journal", durability="relaxed", options=SMALL_SEGMENTS) as venue:
        yield venue


def execute(venue: SupervisedNode) -> int:
    """Send one command and return the session that it used."""
    with operator_client(venue.client_config()) as client:
        administer(client, RELEASE)
        return client.session


def session_file(venue: SupervisedNode) -> Path:
    """The session file that the last command saved."""
    [path] = Path(venue.aeron_dir).glob("seriatim-admin-*")
    return path


def test_many_commands_leave_one_session(venue: SupervisedNode):
    assert {execute(venue) for _ in range(50)} == {1}
    assert counters(venue.aeron_dir)["sessions"] == 1
    with Client(venue.client_config(), session=1) as client:
        assert (client.next_number, client.epoch) == (51, 51)


def test_two_commands_at_once_do_not_take_the_session_from_each_other(venue: SupervisedNode):
    with operator_client(venue.client_config()) as first, operator_client(venue.client_config()) as second:
        assert first.session != second.session
        for client in (second, first, second):
            administer(client, RELEASE)
        last = second.session
    assert execute(venue) in (first.session, last)


def test_a_session_resumed_by_another_client_is_not_taken_back(venue: SupervisedNode):
    with Client(venue.client_config(), session=execute(venue)) as other:
        assert execute(venue) != other.session
        assert other.call(MassCancel())["kind"].tolist() == [EventKind.MASS_CANCELLED]


def test_the_same_session_id_in_another_log_is_not_taken_over(tmp_path: Path):
    with external_driver() as driver:
        with SupervisedNode(tmp_path / "one", aeron_dir=driver, options=SMALL_SEGMENTS) as venue:
            assert execute(venue) == 1
            venue.stop()
        with SupervisedNode(tmp_path / "two", aeron_dir=driver, options=SMALL_SEGMENTS) as venue:
            with Client(venue.client_config()) as trader:
                assert (trader.session, execute(venue)) == (1, 2)
                assert trader.call(MassCancel())["kind"].tolist() == [EventKind.MASS_CANCELLED]
            assert execute(venue) == 2


def test_a_corrupt_session_file_is_rewritten(venue: SupervisedNode):
    execute(venue)
    contents = b"", b"{", b"[]", b'{"session": 0, "instance": 1}', b'{"session": "1"}', b"\xff"
    for new_session, content in enumerate(contents, 2):
        session_file(venue).write_bytes(content)
        assert (execute(venue), execute(venue)) == (new_session, new_session), content


def test_without_a_writable_session_file_each_command_opens_a_session(venue: SupervisedNode):
    execute(venue)
    path = session_file(venue)
    path.unlink()
    path.mkdir()
    assert (execute(venue), execute(venue)) == (2, 3)


def test_the_session_file_is_private(venue: SupervisedNode):
    execute(venue)
    assert os.stat(session_file(venue)).st_mode & 0o077 == 0


def test_a_stale_instance_cannot_take_over_a_session(venue: SupervisedNode):
    config = venue.client_config()
    with Client(config, instance=7) as client:
        session = client.session
    with Client(config, session=session, instance=7) as client:
        assert client.epoch == 2
    with Client(config, session=session) as other:
        with pytest.raises(LogonRefused) as refused:
            Client(config, session=session, instance=7).connect()
        assert refused.value.reason is RefusalReason.STALE_EPOCH
        assert other.epoch == 3
