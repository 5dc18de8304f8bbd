"""A cluster on this machine, each member in a supervised child process."""

import shutil
import signal
import subprocess
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Self

from seriatim._common.limits import DRIVER_TIMEOUT_MS
from seriatim.aeron.liveness import is_dir_in_use
from seriatim.auth.keys import read_key
from seriatim.client import Client, administer
from seriatim.cluster.admin.init import OPERATOR_KEY_FILE
from seriatim.cluster.config import MemberConfig, load_cluster
from seriatim.cluster.listening import local_channel
from seriatim.config import IPC, KEEP_ALL, ClientConfig, RetentionPolicy
from seriatim.errors import NoAnswer, NodeFailed
from seriatim.metrics.counters import node_counts
from seriatim.venue.supervisor.driver import fresh_aeron_dir
from seriatim.venue.supervisor.helpers import freeze
from seriatim.venue.supervisor.process import SERIATIM, STOP_TIMEOUT_S, SupervisedProcess, start_together
from seriatim.venue.supervisor.retention import retention_arguments
from seriatim.venue.supervisor.services import run_publisher_in

POLL_S = 0.02


class SupervisedMember(SupervisedProcess):
    """`seriatim node --cluster` in a child process. `start` also restarts it."""

    def __init__(
        self,
        cluster_file: Path,
        member: MemberConfig,
        options: Sequence[str] = (),
        environment: Mapping[str, str] | None = None,
        *,
        program: Sequence[str] = SERIATIM,
    ) -> None:
        self.id, self.journal, self.ingress = member.id, member.journal, member.ingress
        self.aeron_dir = member.aeron_dir or fresh_aeron_dir()
        self.event_log = member.journal.with_name(f"{member.journal.name}-events")
        self.public_log = member.journal.with_name(f"{member.journal.name}-public")
        arguments = ["node", "--cluster", str(cluster_file), "--member", str(member.id), "--aeron-dir", self.aeron_dir]
        super().__init__((*arguments, *options), environment=environment, program=program)

    def counters(self) -> dict[str, int]:
        """The member's unlabelled counters; empty unless it is ready, because a killed process leaves stale ones."""
        return node_counts(self.aeron_dir) if self.is_ready else {}

    def pause(self) -> None:
        """Freeze the process with SIGSTOP."""
        assert self.process is not None
        freeze(self.process)

    def resume(self) -> None:
        """Continue after `pause`."""
        assert self.process is not None
        self.process.send_signal(signal.SIGCONT)

    def close(self) -> None:
        """Kill the member if it is running, and remove the directory that its media driver leaves behind."""
        super().close()
        # A driver that still runs there belongs to another process, and has kept this member from starting.
        if self.process is not None and not is_dir_in_use(self.aeron_dir, DRIVER_TIMEOUT_MS):
            shutil.rmtree(self.aeron_dir, ignore_errors=True)


class SupervisedCluster:
    """All members of the cluster in a file that `init_cluster` created. Entering the context starts them and waits for
    a leader; leaving kills them. `options` are passed to each `seriatim node`, and `retention` also to each recorder.
    """

    def __init__(
        self,
        file: Path,
        options: Sequence[str] = (),
        environment: Mapping[str, str] | None = None,
        *,
        retention: RetentionPolicy = KEEP_ALL,
    ) -> None:
        self.file, self.config = file, load_cluster(file)
        self.key_file = file.parent / OPERATOR_KEY_FILE
        self.key = read_key(self.key_file)
        options = ("--key-file", str(self.key_file), *options)
        self._retention = retention
        self.members = [
            SupervisedMember(
                file, member, (*options, *retention_arguments(retention, f"journal-{member.id}")), environment
            )
            for member in self.config.members
        ]

    def start(self) -> None:
        """Start the members that are not running, and wait until each has recovered. Raises NodeFailed."""
        start_together(member for member in self.members if not member.is_running)

    def current_leader(self, after_term: int = 0) -> SupervisedMember | None:
        """The member that serves clients in the newest term, if that term is after `after_term`; otherwise None."""
        states = [(member.counters(), member) for member in self.members]
        newest_term = max(counters.get("term", 0) for counters, _ in states)
        for counters, member in states:
            if counters.get("is leader") and counters["term"] == newest_term > after_term:
                return member
        return None

    def leader(self, timeout_s: float = 60.0, *, after_term: int = 0) -> SupervisedMember:
        """Wait until there is a `current_leader`, and return it. Raises NoAnswer on timeout."""
        deadline = time.monotonic() + timeout_s
        while time.monotonic() < deadline:
            if leader := self.current_leader(after_term):
                return leader
            time.sleep(POLL_S)
        raise NoAnswer(f"the cluster elected no leader within {timeout_s} s\n{self.log_tails()}")

    def await_caught_up(self, timeout_s: float = 120.0) -> float:
        """Wait until every member has reached the leader's current seq, and return the seconds that this took. Raises
        NoAnswer on timeout, and NodeFailed if a member has exited.
        """
        started_at, seq = time.monotonic(), 0
        while not seq:  # the leader may step down at any time
            seq = self.leader().counters().get("executed seq", 0)
        behind = self.members
        while behind := [member for member in behind if member.counters().get("executed seq", 0) < seq]:
            self.check_running()
            if time.monotonic() > started_at + timeout_s:
                raise NoAnswer(f"member {behind[0].id} did not reach seq {seq} in {timeout_s} s\n{self.log_tails()}")
            time.sleep(POLL_S)
        return time.monotonic() - started_at

    def check_running(self) -> None:
        """Raise NodeFailed if a member has exited, unless it was killed."""
        for member in self.members:
            if member.process is not None and not member.is_running and not member.was_killed:
                raise NodeFailed(f"member {member.id} has exited: {member.exit_reason()}\n{member.log_tail()}")

    def log_tails(self) -> str:
        """Each member's last log lines."""
        return "\n".join(f"member {member.id}:\n{member.log_tail()}" for member in self.members)

    def administer(self, *commands: Any) -> None:
        """Send operator commands to the leader, over its own media driver. Raises the errors of `administer`."""
        with Client(ClientConfig(aeron_dir=self.leader().aeron_dir, key=self.key, timeout_s=30.0)) as operator:
            for command in commands:
                administer(operator, command)

    def connection(self, aeron_dir: str) -> dict[str, Any]:
        """The arguments of `venue_config`, as strings, for an operator's client that uses the media driver in
        `aeron_dir`.
        """
        return {"cluster_file": str(self.file), "aeron_dir": aeron_dir, "key_file": str(self.key_file)}

    def recorders(self, *options: str, marketdata: Sequence[str] | None = None) -> dict[int, SupervisedProcess]:
        """Unstarted recorders by member id, for the members that have a recorder channel. With the options
        `marketdata`, each also runs the publisher if its member has a market data channel.
        """
        recorders = {}
        for member in self.members:
            if channel := self.config.member(member.id).recorder:
                arguments = ["recorder", str(member.journal), str(member.event_log), *options]
                arguments += ["--aeron-dir", member.aeron_dir, "--key-file", str(self.key_file)]
                arguments += ["--serve", IPC, "--serve", local_channel(self.config.member(member.id).listen, channel)]
                arguments += retention_arguments(self._retention, f"log-{member.id}")
                recorders[member.id] = SupervisedProcess(arguments)
                if marketdata is not None and self.config.member(member.id).market_channel:
                    run_publisher_in(recorders[member.id], self._publisher_options(member, marketdata))
        return recorders

    def publishers(self, *options: str) -> dict[int, SupervisedProcess]:
        """Unstarted publishers by member id, for the members that have a market data channel."""
        publishers = {}
        for member in self.members:
            if self.config.member(member.id).market_channel:
                arguments = ["marketdata", str(member.journal), *self._publisher_options(member, options)]
                arguments += ["--aeron-dir", member.aeron_dir, "--key-file", str(self.key_file)]
                publishers[member.id] = SupervisedProcess(arguments)
        return publishers

    def _publisher_options(self, member: SupervisedMember, options: Sequence[str]) -> tuple[str, ...]:
        return "--cluster", str(self.file), *options, *retention_arguments(self._retention, f"public-{member.id}")

    def stop(self) -> dict[int, dict[str, Any]]:
        """Stop the running members together, and return their final states by id. Raises NodeFailed."""
        running = [member for member in self.members if member.is_running]
        for member in running:
            assert member.process is not None
            member.process.terminate()
        for member in running:  # a second signal would kill a member that is already exiting
            assert member.process is not None
            with suppress(subprocess.TimeoutExpired):
                member.process.wait(STOP_TIMEOUT_S)
        return {member.id: member.stop() for member in running}

    def close(self) -> None:
        """Kill the members that are running."""
        for member in self.members:
            member.close()

    def __enter__(self) -> Self:
        try:
            self.start()
            self.leader()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
