"""A cluster on this machine, each member in a supervised child process."""

import shutil
import signal
import subprocess
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Self

from seriatim.auth.keys import read_key
from seriatim.cluster.config import MemberConfig, load_cluster
from seriatim.cluster.init import OPERATOR_KEY_FILE
from seriatim.errors import ConfigError, NoAnswer
from seriatim.metrics.counters import counts
from seriatim.tools.supervisor.process import READY_TIMEOUT_S, SERIATIM, STOP_TIMEOUT_S, SupervisedProcess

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
        if member.aeron_dir is None:
            raise ConfigError(f"member {member.id} in {cluster_file} has no aeron-dir, which it needs on one machine")
        self.id, self.journal, self.aeron_dir, self.ingress = (
            member.id,
            member.journal,
            member.aeron_dir,
            member.ingress,
        )
        arguments = ["node", "--cluster", str(cluster_file), "--member", str(member.id), *options]
        super().__init__(arguments, "node started", environment, program=program)

    def counters(self) -> dict[str, int]:
        """The member's counters without labels; empty unless it is running."""
        running = counts(self.aeron_dir) if self.is_running else []
        return {count.name: count.value for count in running if count.who == "node" and not count.labels}

    def pause(self) -> None:
        """Freeze the process with SIGSTOP."""
        assert self.process is not None
        self.process.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        """Continue after `pause`."""
        assert self.process is not None
        self.process.send_signal(signal.SIGCONT)

    def close(self) -> None:
        """Kill the member if it is running, and remove the directory that its driver leaves then."""
        was_started = self.process is not None
        super().close()
        if was_started:
            shutil.rmtree(self.aeron_dir, ignore_errors=True)


class SupervisedCluster:
    """All members of the cluster in a file that `init_cluster` created. Entering the context starts them and waits for
    a leader; leaving kills them. `options` are passed to each `seriatim node`.
    """

    def __init__(self, file: Path, options: Sequence[str] = (), environment: Mapping[str, str] | None = None) -> None:
        self.file, self.config = file, load_cluster(file)
        self.key_file = file.parent / OPERATOR_KEY_FILE
        self.key = read_key(self.key_file)
        options = ("--key-file", str(self.key_file), *options)
        self.members = [SupervisedMember(file, member, options, environment) for member in self.config.members]

    def start(self) -> None:
        """Start the members that are not running, and wait until each has recovered. Raises NodeFailed."""
        stopped = [member for member in self.members if not member.is_running]
        for member in stopped:
            member.spawn()
        for member in stopped:
            if not member.wait_ready(READY_TIMEOUT_S):
                raise NoAnswer(f"member {member.id} did not start: {member.last_log_line()}")

    def leader(self, timeout_s: float = 60.0, *, after_term: int = 0) -> SupervisedMember:
        """Wait until a member serves clients in the newest term, which is later than `after_term`, and return it.
        Raises NoAnswer on timeout.
        """
        deadline = time.monotonic() + timeout_s
        while time.monotonic() < deadline:
            states = [(member.counters(), member) for member in self.members]
            newest_term = max(counters.get("term", 0) for counters, _ in states)
            for counters, member in states:
                if counters.get("is leader") and counters["term"] == newest_term > after_term:
                    return member
            time.sleep(POLL_S)
        logs = "\n".join(f"member {member.id}:\n{member.log_tail()}" for member in self.members)
        raise NoAnswer(f"the cluster elected no leader within {timeout_s} s\n{logs}")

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
