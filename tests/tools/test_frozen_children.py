"""`seriatim up` restarts each kind of child that freezes, and none that is only paused with it or waits for a disk."""

import ctypes
import json
import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import pytest

from seriatim import ClientConfig
from seriatim._common.ports import free_ports
from seriatim.venue.runtime.heartbeat import DRIVER, DRIVER_COMM, MAIN, PARKS_S
from seriatim.venue.supervisor.thread_states import thread_state
from tests.cluster.hosts import Hosts, request, trade
from tests.services.venue_files import TALLY, tally, write_venue
from tests.tidy.repository import text, written
from tests.venue import Up
from tests.waiting import TIMEOUT_S, wait_for

LIMIT_S = 5
LONGER_S = 3 * LIMIT_S
"""A process that is frozen for this long is restarted."""
SITE = f"""
import ctypes, signal, sys, threading
from seriatim.venue.runtime import heartbeat
from seriatim.venue.supervisor import freezes
freezes.BLOCKED_S, heartbeat.PARKS_S["service"] = {LIMIT_S}, 2
libc = ctypes.CDLL(None)
libc.signal(signal.SIGUSR1, libc.pause)
def name_thread(*_):
    libc.prctl(15, threading.current_thread().name.encode())
    sys.settrace(None)
threading.settrace(name_thread)
"""
"""Shortens the limit, shows Python's thread names in /proc, and has SIGUSR1 block the thread that gets it."""
VENUE = f'{TALLY}[instrument.OAK]\ntick-size = 0.01\nlot-size = 1\n[sink.files]\nkind = "parquet"\nto = "tables"\n'
COMMANDS = {
    "driver": "driver\0",
    "node": "node\0",
    "recorder": "recorder\0",
    "http": "gateway\0http\0",
    "fix": "gateway\0fix\0",
    "metrics": "metrics\0",
    "sink files": "sink\0",
    "service tally 1": "service\0",
}


@pytest.fixture
def site(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    """Every new interpreter runs `SITE`."""
    (folder := tmp_path_factory.mktemp("site")).joinpath("sitecustomize.py").write_text(SITE)
    monkeypatch.setenv("PYTHONPATH", str(folder), prepend=os.pathsep if "PYTHONPATH" in os.environ else None)


class Watched:
    """The children and the log of a running `seriatim up`."""

    def __init__(self, venue: Up, key: str) -> None:
        self.pid, self.log, self.aeron_dir = venue.process.pid, venue.log, venue.aeron_dir
        self.port, self.key = venue.ports["http"], key

    def children(self) -> dict[int, str]:
        """The command line of each child."""
        found = {}
        for pid in Path(f"/proc/{self.pid}/task/{self.pid}/children").read_text().split():
            with suppress(OSError):
                found[int(pid)] = Path(f"/proc/{pid}/cmdline").read_text()
        return found

    def child(self, words: str) -> int:
        """The first child whose command line has these words."""
        return wait_for(lambda: next((pid for pid, line in self.children().items() if words in line), None))

    def component(self, name: str) -> int:
        return self.child(f"\0seriatim\0{COMMANDS[name]}")

    def events(self) -> list[dict[str, Any]]:
        return [json.loads(line) for line in self.log.read_text().split("\n")[:-1]]

    def freezes(self) -> list[tuple[str, str]]:
        """The component and the reason of each freeze so far."""
        return [(each["component"], each["reason"]) for each in self.events() if "is frozen" in each["event"]]

    @contextmanager
    def restarting(self, reasons: dict[str, str]) -> Iterator[None]:
        """Expect that just these components are found frozen, each for a reason with these words."""
        before = len(self.freezes())
        yield
        wait_for(lambda: len(self.freezes()) >= before + len(reasons))
        found = dict(self.freezes()[before:])
        assert found.keys() == reasons.keys()
        assert all(words in found[name] for name, words in reasons.items()), found


@contextmanager
def up(folder: Path, log: Path, *options: str) -> Iterator[Watched]:
    try:
        with Up(folder, *options, log=log) as venue:
            yield Watched(venue, venue.locations["key"])
            announcement = venue.output
            venue.stop()
            assert venue.output.splitlines() == announcement.splitlines()[:1]
    finally:
        print(log.read_text()[-10_000:])


def block_thread(pid: int, name: str) -> None:
    """Block the first thread of this name for ever, at a moment when it is parked and so holds no lock."""
    comm = DRIVER_COMM.decode() if name == DRIVER else f"{name[:15]}\n"

    def parked() -> int | None:
        with suppress(OSError):
            tasks = (int(each.name) for each in Path(f"/proc/{pid}/task").iterdir())
            named = (each for each in tasks if Path(f"/proc/{pid}/task/{each}/comm").read_text() == comm)
            thread_id = pid if name == MAIN else next(named, None)
            return thread_id if thread_id and thread_state(pid, thread_id).state == "S" else None

    assert ctypes.CDLL(None).tgkill(pid, wait_for(parked), signal.SIGUSR1) == 0


def volume(venue: Watched) -> Callable[[], str]:
    return lambda: (request(venue.port, "/instruments/OAK/statistics", venue.key)[1] or {}).get("volume")


def test_each_watched_thread_exists_in_the_product():
    source = "".join(
        text(name) for name in written(".py") if not name.startswith(("tests/", "venue/runtime/heartbeat"))
    )
    names = {name.removesuffix("_0") for name in PARKS_S} - {MAIN, DRIVER}
    assert [name for name in names if f'"{name}"' not in source and f'("{name[9:]}", ' not in source] == []


@pytest.mark.system
@pytest.mark.timeout(400)
@pytest.mark.usefixtures("site")
def test_each_child_of_a_single_node_is_restarted_when_it_freezes_and_nothing_is_lost(tmp_path: Path):
    pytest.importorskip("pyarrow")
    write_venue(tmp_path, VENUE)
    threads = {"node": "seriatim-agent", "recorder": "follower_0", "http": MAIN, "fix": "seriatim-fix"}
    threads |= {"metrics": "seriatim-metrics", "sink files": MAIN, "service tally 1": "service"}
    rounds = threads, dict.fromkeys(threads, "stopped"), {"recorder": "publisher_0"}, {"driver": DRIVER}
    with up(tmp_path, tmp_path / "up.log", f"--metrics=127.0.0.1:{free_ports(1)[0]}") as venue:
        config = ClientConfig(aeron_dir=venue.aeron_dir, timeout_s=TIMEOUT_S)
        for done, faults in enumerate((*rounds, {})):
            trade(venue.port, venue.key)
            wait_for(lambda done=done: volume(venue)() == str(done + 1))
            assert tally(config)[1] == done + 1
            pids = {venue.component(name): fault for name, fault in faults.items()}
            with venue.restarting(faults):
                for pid, fault in pids.items():
                    os.kill(pid, signal.SIGSTOP) if fault == "stopped" else block_thread(pid, fault)
            wait_for(lambda pids=pids: pids.keys().isdisjoint(venue.children()))
        stacks = [each["event"] for each in venue.events() if each.get("component") == "node"]
        assert any(line.endswith("in _run_agent") for line in stacks)


@pytest.mark.system
@pytest.mark.timeout(400)
@pytest.mark.usefixtures("site")
def test_a_local_cluster_restarts_its_frozen_members(tmp_path: Path):
    with up(tmp_path / "venue", tmp_path / "up.log", "--nodes=3") as venue:
        trade(venue.port, venue.key)
        first, second = venue.child("--member\0001\0"), venue.child("--member\0002\0")
        with venue.restarting({"member 1": "stopped", "member 2": "seriatim-agent"}):
            os.kill(first, signal.SIGSTOP)
            block_thread(second, "seriatim-agent")
        trade(venue.port, venue.key)
        wait_for(lambda: volume(venue)() == "2")
        assert len(venue.freezes()) == 2


@pytest.mark.system
@pytest.mark.usefixtures("site")
def test_a_host_restarts_its_frozen_member(tmp_path: Path):
    with Hosts(tmp_path) as hosts:
        host = hosts.create()
        venue = Watched(host, hosts.api_key)
        trade(venue.port, venue.key)
        with venue.restarting({"member 1": "stopped"}):
            os.kill(venue.component("node"), signal.SIGSTOP)
        trade(venue.port, venue.key)
        wait_for(lambda: volume(venue)() == "2")


@pytest.mark.system
@pytest.mark.usefixtures("site")
def test_a_pause_of_all_processes_or_of_the_supervisor_restarts_nothing(tmp_path: Path):
    with up(tmp_path / "venue", tmp_path / "up.log") as venue:
        children = venue.children()
        for paused in [venue.pid, *children], [venue.pid]:
            trade(venue.port, venue.key)
            for pid in paused:
                os.kill(pid, signal.SIGSTOP)
            time.sleep(LONGER_S)
            for pid in paused:
                os.kill(pid, signal.SIGCONT)
        trade(venue.port, venue.key)
        assert (venue.freezes(), venue.children()) == ([], children)


@pytest.mark.system
@pytest.mark.usefixtures("site")
def test_a_stalled_disk_restarts_nothing(tmp_path: Path):
    (disk := tmp_path / "disk").mkdir()
    for command in ("mkfs.ext4", "-q", tmp_path / "image", "4G"), ("mount", "-o", "loop", tmp_path / "image", disk):
        if os.geteuid() or subprocess.run(command, check=False).returncode:
            pytest.skip("needs root, and a loop device")
    try:
        with up(disk / "venue", tmp_path / "up.log") as venue:
            trade(venue.port, venue.key)
            children = venue.children()
            subprocess.run(["fsfreeze", "--freeze", disk], check=True)
            try:
                time.sleep(LONGER_S + LIMIT_S)
            finally:
                subprocess.run(["fsfreeze", "--unfreeze", disk], check=True)
            trade(venue.port, venue.key)
            assert (venue.freezes(), venue.children()) == ([], children)
    finally:
        subprocess.run(["umount", "--lazy", disk], check=True)
