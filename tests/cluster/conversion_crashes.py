"""Kills `cluster init --from`, `create` or `recover` before each of its changes to the disk, and runs it again.

    python -m tests.cluster.conversion_crashes init|create|recover DIR [--every N]

For `recover`, DIR has a cluster file and one survivor; otherwise a single node's `journal` and no key. DIR is
not changed. With `--every`, only each Nth step is tried.
"""

import argparse
import itertools
import os
import shutil
import sys
import tempfile
import traceback
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

from seriatim._common.log import Log
from seriatim.auth.keys import read_key
from seriatim.cluster.admin.addresses import AddressPlan
from seriatim.cluster.admin.from_journal import create_from_journal, has_journal_to_continue, init_from_journal
from seriatim.cluster.admin.generation import replayed_instruments
from seriatim.cluster.admin.recovery import recover_cluster
from seriatim.cluster.certificates import issue, tls_context
from seriatim.cluster.config import ClusterConfig, load_cluster
from seriatim.cluster.hosts.create import FirstHost, unused_tokens
from seriatim.cluster.hosts.directory import find_host
from seriatim.cluster.hosts.setup import HostOptions
from seriatim.cluster.identity import check_identity
from seriatim.cluster.settings.store import SettingsStore
from seriatim.errors import ConfigError, MemberUnfit
from seriatim.journal import JournalReader, Meta, verify
from seriatim.journal.conversion import whole_log_end
from seriatim.journal.member import MEMBER_WAL_BYTES_MIN
from seriatim.journal.storage.bounds import journal_end

PLAN = AddressPlan(hosts=["127.0.0.1"])
CRASH_EXIT_CODE = 77
DISK_AUDIT_EVENTS = {"os.rename", "os.link", "os.remove", "os.mkdir", "os.rmdir"}


def crash_before(step: int) -> None:
    """Make this process exit without any cleanup just before its `step`-th change to the disk."""
    steps = itertools.count(1)

    def count() -> None:
        if next(steps) == step:
            os._exit(CRASH_EXIT_CODE)

    def counting(function: Callable[..., Any]) -> Callable[..., Any]:
        return lambda *arguments, **options: count() or function(*arguments, **options)

    sys.addaudithook(lambda event, _: count() if event in DISK_AUDIT_EVENTS else None)
    os.fsync, Meta._put_all = counting(os.fsync), counting(Meta._put_all)


def in_child(action: Callable[[], object]) -> int:
    """Return the exit code of a child that runs `action`. This process starts no threads, so it can fork."""
    if not (pid := os.fork()):
        try:
            action()
        except BaseException:
            traceback.print_exc()
            os._exit(1)
        os._exit(0)
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


class Case:
    """One crash trial: a copy of the directory, and its journal's end position before the command runs."""

    def __init__(self, folder: Path, command: str) -> None:
        self.is_host, is_recovery = command == "create", command == "recover"
        self.file, self.is_recovery = folder / "cluster.toml", is_recovery
        self.old = load_cluster(self.file) if is_recovery else None
        self.journal = next(path.parent for path in folder.glob("**/journal/meta.lmdb"))
        self.end, self.committed_seq = whole_log_end(self.journal), journal_end(self.journal)
        self.users = SettingsStore(self.journal).read().section("user")

    def run(self) -> None:
        if self.is_host:
            assert has_journal_to_continue(self.file.parent)
            create_from_journal(
                self.file.parent, FirstHost(options=HostOptions(host="127.0.0.1")), MEMBER_WAL_BYTES_MIN
            )
            return
        if not self.is_recovery:
            init_from_journal(self.file.parent, self.journal, PLAN, wal_bytes=MEMBER_WAL_BYTES_MIN)
            return
        result = recover_cluster(self.file, PLAN, wal_bytes=MEMBER_WAL_BYTES_MIN)
        assert (result["last_seq"], result["halted_before"]) == (self.end.next_seq - 1, []), result

    def finish(self) -> None:
        if not self.file.exists() or load_cluster(self.file) == self.old:
            self._check_old_member()
            self.run()
        self._check(load_cluster(self.file))

    def _check_old_member(self) -> None:
        """If the survivor can still start in the old cluster, assert that its log and commit point are unchanged."""
        for own in (member for member in (self.old.members if self.old else ()) if member.journal == self.journal):
            with suppress(ConfigError, MemberUnfit):
                check_identity(self.journal, self.old, own.id)
                assert (whole_log_end(self.journal), journal_end(self.journal)) == (self.end, self.committed_seq)

    def _check(self, cluster: ClusterConfig) -> None:
        assert cluster.members[0].journal == self.journal
        store = SettingsStore(self.journal)
        assert not store.read().revision
        assert all(store.load("seed")["entries"][f"user/{name}"] == user for name, user in self.users.items())
        assert not self.users or read_key(self.file.with_name("operator.key")).hex() == self.users[""]["keys"][0]
        assert verify(self.journal).is_intact
        for member in cluster.members:
            check_identity(member.journal, cluster, member.id)
            tls_context(member.certificate, member.key, cluster.ca, is_server=True)
        if self.is_host:
            assert len(unused_tokens(find_host(self.file.parent))) == 2
        else:
            issue(cluster.cluster_id, 99, cluster.ca, self.file.with_name("ca.key"))
        with JournalReader(self.journal) as reader:
            assert self.end.hash in [block.hash() for block in reader]
        state, instruments = replayed_instruments(self.journal, read_key(self.file.with_name("operator.key")))
        assert (state.generation > 1) == self.is_recovery
        assert {instrument.under_halt is not None for instrument in instruments} == {self.is_recovery}


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("command", choices=["init", "create", "recover"])
    parser.add_argument("folder", type=Path)
    parser.add_argument("--every", type=int, default=1)
    options = parser.parse_args()
    Log.handler = staticmethod(lambda *_: None)
    for crashes, step in enumerate(itertools.count(options.every, options.every)):
        with tempfile.TemporaryDirectory(dir=options.folder.parent) as scratch:
            case = Case(shutil.copytree(options.folder, Path(scratch, "copy")), options.command)
            code = in_child(lambda: crash_before(step) or case.run())  # noqa: B023 - called at once
            assert code in (0, CRASH_EXIT_CODE), f"step {step}: exit code {code}"
            assert in_child(case.finish) == 0, f"after a crash before step {step}"
        if not code:
            print(f"{crashes} crashes")
            return


if __name__ == "__main__":
    main()
