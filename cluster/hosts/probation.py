"""Keeps a wiped host from opening a second venue while its cluster still calls its address.

Anyone can make such calls, so they stop only a cluster on probation: from `cluster create` until a second host joins,
but at most for `PROBATION_NS` from its first start.
"""

import time
from contextlib import suppress

from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.listening import local_address
from seriatim.cluster.peer_service.listener import await_foreign_calls
from seriatim.cluster.peer_service.service import BIND_TIMEOUT_S
from seriatim.cluster.settings.addresses.entries import nodes_of
from seriatim.cluster.settings.store import SettingsStore
from seriatim.errors import ConfigError

PROBATION_NS = 3_600 * 10**9
"""Time for the other hosts to boot, or to learn the new IP address of this one's name."""
PROBATION_NOTE = "probation"
"""A note in the first host's settings store. It gains `until_ns` at the first start, and `calls` at a refusal."""


def second_venue_error(calls: str, last_step: str) -> ConfigError:
    """The refusal because of the described `calls`."""
    return ConfigError(
        f"{calls}, so this host would open a second venue. If it has lost its disk, run `seriatim cluster join` in an "
        "empty directory, with a new token; if the others are no majority, run `seriatim cluster recover` on one of "
        f"them. If that cluster is retired, stop its hosts and gateways, and {last_step}"
    )


class Probation:
    """The checks of a member. They raise ConfigError."""

    def __init__(self, cluster: ClusterConfig, member_id: int) -> None:
        self._cluster, self._own = cluster, cluster.member(member_id)
        self._store = SettingsStore(self._own.journal)

    def check_start(self) -> None:
        """Listen for another cluster, before the member can acknowledge anything."""
        if (note := self._store.load(PROBATION_NOTE)) is None:
            return
        if "calls" in note:
            raise self._error(note["calls"])
        if "until_ns" not in note:
            with suppress(OSError):  # a member also starts on a full disk
                self._store.save(PROBATION_NOTE, {"until_ns": time.time_ns() + PROBATION_NS})
        if self._applies():
            local = local_address(self._own.listen, self._own.peer)
            self.check(await_foreign_calls(local, self._cluster.cluster_id, BIND_TIMEOUT_S))

    def check(self, calls: str | None) -> None:
        """Refuse to run if there are calls. That is stored, because a pause of the callers must not open the venue."""
        if calls and self._applies():
            with suppress(OSError):
                self._store.save(PROBATION_NOTE, {"calls": calls})
            raise self._error(calls)

    def _applies(self) -> bool:
        note, now_ns = self._store.load(PROBATION_NOTE), time.time_ns()
        if note is None or now_ns > note.get("until_ns", now_ns):
            return False
        return len(self._cluster.nodes) == 1 and len(nodes_of(self._store.read_core())) <= 1

    def _error(self, calls: str) -> ConfigError:
        return second_venue_error(calls, f"delete {self._store.folder / PROBATION_NOTE}.json")
