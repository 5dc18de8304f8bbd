"""A follower's saved position is checked against the log after restarts and restores, and on another journal."""

import asyncio
import json
import shutil
from collections.abc import Iterator
from contextlib import ExitStack
from itertools import islice
from pathlib import Path
from typing import Any

import pytest

import seriatim
from seriatim.client import Client
from seriatim.config import IPC, ClientConfig, RecorderConfig
from seriatim.errors import ConfigError, FollowRefused, LogRewound, PositionGone
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.bounds import journal_end
from seriatim.recorder import Recorder
from seriatim.recorder.builder.live_node import HashSample, LiveNode
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.event_log.position import check_position
from seriatim.recorder.follow import Follower, LogPosition
from seriatim.schemas import FollowEnd
from tests.bus.bus_help import counters, external_driver, instrument, order
from tests.recorder.recorder_help import remove_segments, take_until
from tests.venue import RecorderThread, ThreadedVenue
from tests.waiting import TIMEOUT_S, wait_for

LOCAL: dict[str, dict[str, str]] = {
    "commands": {"content": "order", "journal": "journal"},
    "events of the log": {"content": "events", "log": "log"},
    "events of a replica": {"content": "events", "journal": "journal"},
}
SOURCES = {**LOCAL, "remote commands": {"content": "order"}, "remote events": {"content": "events"}}
NEVER = 10**9


@pytest.fixture(scope="module")
def driver() -> Iterator[str]:
    with external_driver() as aeron_dir:
        yield aeron_dir


def trade(folder: Path, driver: str, first_id: int, count: int) -> None:
    """Run a node for one epoch, with `count` orders."""
    with (
        ThreadedVenue(folder, driver, is_recorded=False),
        Client(ClientConfig(aeron_dir=driver, timeout_s=TIMEOUT_S)) as client,
    ):
        client.call(instrument())
        for cl_ord_id in range(first_id, first_id + count):
            client.call(order(cl_ord_id))


@pytest.fixture(scope="module")
def histories(tmp_path_factory: pytest.TempPathFactory, driver: str) -> tuple[Path, int]:
    """Three journals that share their first epoch, and the seq at which they diverge. `lost` continues the original.
    `restored` continues a backup. `by hand` continues a plain copy, and so has the same epoch numbers as `lost`.
    """
    folder = tmp_path_factory.mktemp("histories")
    journal = folder / "lost" / "journal"
    trade(folder / "lost", driver, 1, 5)
    first_lost_seq = journal_end(journal) + 1
    for name in ("restored", "by hand"):
        (folder / name).mkdir()
    backup(journal, folder / "restored" / "journal")
    shutil.copytree(journal, folder / "by hand" / "journal")
    for name, count in (("lost", 20), ("restored", 2), ("by hand", 40)):
        trade(folder / name, driver, 100, count)
    return folder, first_lost_seq


def recorder_config(folder: Path, driver: str) -> RecorderConfig:
    return RecorderConfig(journal=folder / "journal", log=folder / "log", aeron_dir=driver)


def record(folder: Path, driver: str) -> None:
    with Recorder(recorder_config(folder, driver)) as recorder:
        recorder.catch_up()


def arguments(folder: Path, driver: str, source: str) -> dict[str, Any]:
    local = {name: value if name == "content" else folder / value for name, value in SOURCES[source].items()}
    return local if source in LOCAL else {**local, "channel": IPC, "aeron_dir": driver, "timeout_s": 30.0}


def rewound_to(follower: Follower) -> int:
    with pytest.raises(LogRewound, match="follow from seq") as rewound:
        take_until(follower, NEVER)
    return rewound.value.seq


@pytest.mark.system
@pytest.mark.parametrize("restored", ["restored", "by hand"])
def test_a_follower_ahead_of_a_restore_learns_where_the_histories_diverge(
    histories: tuple[Path, int], tmp_path: Path, driver: str, restored: str
):
    folder, first_lost_seq = histories
    journal = Path(shutil.copytree(folder / "lost" / "journal", tmp_path / "journal"))
    wait_for(lambda: not counters(driver))  # the last node was on another history

    def follow(source: str, **position: Any) -> Follower:
        return stack.enter_context(seriatim.follow(**arguments(tmp_path, driver, source), **position))

    with ExitStack() as stack:
        with RecorderThread(recorder_config(tmp_path, driver)):
            ahead, behind = ({source: follow(source) for source in SOURCES} for _ in range(2))
            common = {source: (next(follower.objects()), follower.position)[1] for source, follower in behind.items()}
            for follower in ahead.values():
                take_until(follower, journal_end(journal))
        journal.rename(tmp_path / "away")
        assert ahead["commands"].poll() is None
        shutil.copytree(folder / restored / "journal", journal)
        record(tmp_path, driver)
        end_seq = journal_end(journal)
        with ThreadedVenue(tmp_path, driver):
            for source, follower in ahead.items():
                assert rewound_to(follower) == rewound_to(follower) == first_lost_seq, source
                with pytest.raises(LogRewound) as rewound:
                    follow(source, after=LogPosition(*json.loads(json.dumps(follower.position))))
                assert rewound.value.seq == first_lost_seq, source
                assert take_until(follow(source, after=common[source]), end_seq)["seq"][-1] > first_lost_seq


def test_a_follower_within_the_backup_continues_and_one_at_a_future_position_waits(
    histories: tuple[Path, int], tmp_path: Path, driver: str
):
    folder, first_lost_seq = histories
    journal = Path(shutil.copytree(folder / "lost" / "journal", tmp_path / "journal"))
    with seriatim.follow(journal=journal) as within, seriatim.follow(journal=journal) as beyond:
        assert take_until(within, first_lost_seq - 1)["seq"][-1] == within.next_seq - 1
        take_until(beyond, journal_end(journal))
        shutil.rmtree(journal)
        shutil.copytree(folder / "restored" / "journal", journal)
        assert take_until(within, journal_end(journal))["epoch"].min() > 2
        future = LogPosition("", NEVER, 2**32 - 2, 2**62)
        with seriatim.follow(journal=journal, after=future) as waiting:
            assert waiting.poll() is None
        remove_segments(journal, kept=1)
        with pytest.raises(PositionGone, match="log's history"):
            beyond.poll()
    record(folder / "restored", driver)
    with EventLog(folder / "restored" / "log") as log:
        assert not check_position(log, future)


def test_a_recorder_ignores_the_lingering_hash_of_a_node_that_was_killed_before_a_restore(
    histories: tuple[Path, int], tmp_path: Path, driver: str, monkeypatch: pytest.MonkeyPatch
):
    journal = Path(shutil.copytree(histories[0] / "restored" / "journal", tmp_path / "journal"))
    lost = HashSample(journal_end(journal) + 1, 0)
    monkeypatch.setattr(LiveNode, "hash_sample", lost)
    with Recorder(recorder_config(tmp_path, driver)) as recorder:
        trade(tmp_path, driver, 200, 1)
        recorder.catch_up()
        assert recorder.state.seq > lost.seq


@pytest.mark.system
def test_a_saved_position_continues_with_the_next_object_and_only_on_its_journal(copied: Path, driver: str):
    async def position_in_asyncio(settings: dict[str, Any]) -> LogPosition | None:
        async with seriatim.follow_async(**settings) as follower:
            for _ in range(200):
                await anext(follower.objects())
            return follower.position

    with RecorderThread(recorder_config(copied, driver)):
        for source in SOURCES:
            settings = arguments(copied, driver, source)
            with seriatim.follow(**settings) as follower:
                assert follower.position is None
                read = [(item, follower.position) for item in islice(follower.objects(), 200)]
            assert asyncio.run(position_in_asyncio(settings)) == read[-1][1]
            within_command = max(range(199), key=lambda slot: getattr(read[slot + 1][0], "index", 0))
            position = read[within_command][1]
            assert position is not None
            with seriatim.follow(**settings, after=position) as follower:
                assert follower.position == position
                next(follower.objects())
                assert follower.position == read[within_command + 1][1]
            with pytest.raises(FollowRefused) as refused:
                seriatim.follow(**settings, after=position._replace(journal_id="ab" * 16))
            assert refused.value.reason == FollowEnd.OTHER_JOURNAL
            with pytest.raises(ConfigError, match="omit from_seq"):
                seriatim.follow(5, **settings, after=position)


@pytest.mark.system
@pytest.mark.parametrize("source", ["journal", "config"])
def test_the_first_position_of_a_subscription_from_now_is_tied_to_its_history(
    histories: tuple[Path, int], tmp_path: Path, driver: str, source: str
):
    folder, first_lost_seq = histories
    wait_for(lambda: not counters(driver))
    lost, other = (Path(shutil.copytree(folder / name, tmp_path / name)) for name in ("lost", "restored"))
    settings = {"journal": lost / "journal", "config": ClientConfig(aeron_dir=driver, timeout_s=TIMEOUT_S)}
    with ThreadedVenue(lost, driver), seriatim.subscribe(start="now", **{source: settings[source]}) as subscription:
        position = subscription.position
    seriatim.subscribe(start=position, journal=lost / "journal").close()
    with pytest.raises(LogRewound) as rewound:
        seriatim.subscribe(start=position, journal=other / "journal")
    assert rewound.value.seq == first_lost_seq
    wait_for(lambda: not counters(driver))
    trade(tmp_path / "unrelated", driver, 1, 1)
    with pytest.raises(FollowRefused) as refused:
        seriatim.subscribe(start=position, journal=tmp_path / "unrelated" / "journal")
    assert refused.value.reason == FollowEnd.OTHER_JOURNAL
