"""Reports the halts that an interrupted change of the listing has left.

An instrument that gets new sizes and a new fee cap is halted between those commands. After a crash an operator may
have halted it too, which the engine does not show, so only an operator resumes it.
"""

import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress

from seriatim.cluster.settings.differences import Difference
from seriatim.cluster.settings.listing import Listed
from seriatim.cluster.settings.store import SettingsStore
from seriatim.engine import Command, SetHalt

NOTE = "venue-halts"
HALTED = "an interrupted change has left it halted; resume it with `seriatim admin halt --resume`"


def halted_by(commands: Mapping[str, Sequence[Command]]) -> set[str]:
    """The entries whose commands include a halt."""
    return {name for name, steps in commands.items() if any(isinstance(each, SetHalt) for each in steps)}


class HaltNote:
    """The entries that a venue file's changes may have left halted. Thread-safe."""

    def __init__(self, store: SettingsStore) -> None:
        self._store, self._lock = store, threading.Lock()
        self._names: set[str] = {*(store.load(NOTE) or ())}

    @contextmanager
    def sending(self, commands: Mapping[str, Sequence[Command]]) -> Iterator[None]:
        """Note the halts among these commands, until the context ends without an error."""
        halted = halted_by(commands)
        with self._lock:
            self._set(self._names | halted)
            yield
            self._set(self._names - halted)

    def differences(self, read_listing: Callable[[], Listed]) -> list[Difference]:
        """One for each instrument that is still halted. Raises the errors of `read_listing`."""
        if not self._names:
            return []
        with self._lock:
            listed = read_listing()
            self._set({name for name in self._names if listed.ids.get(name) in listed.halted})
            return [Difference(name, "pending", HALTED) for name in sorted(self._names)]

    def _set(self, names: set[str]) -> None:
        if names != self._names:
            self._names = names
            with suppress(OSError):  # on a full disk they are only in memory
                self._store.save(NOTE, sorted(names))
