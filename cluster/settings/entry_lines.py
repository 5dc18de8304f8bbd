"""Lays the JSON of settings out in lines, so that only changed lines are encoded and decoded again.

The first line has the *core*: all that does not grow with the API keys and FIX clients. Each other entry has its own.
"""

import json
import re
import threading
from typing import Any

from seriatim._common.deltas import changes_between, with_changes
from seriatim.auth._credentials import FINGERPRINT_BYTES
from seriatim.cluster.settings.table import Settings

OWN_LINE = re.compile(rf"(api-key|fix-client|password|reach|revision)/|revoked/.{{{2 * FINGERPRINT_BYTES}}}\Z")
SEPARATOR, CLOSING = ",\n", "\n}}"


def decode_core(first_line: str) -> Settings:
    """The settings in the first line. Raises ValueError or TypeError for JSON of another layout."""
    return Settings(**json.loads(first_line.rstrip(SEPARATOR) + CLOSING))


class EntryLines:
    """The codec of one file. It remembers the last content. Thread-safe."""

    def __init__(self) -> None:
        self._settings, self._core, self._lines = Settings(), dict[str, Any](), dict[str, str]()
        self._lock = threading.Lock()

    def encode(self, settings: Settings) -> str:
        """The JSON of `settings.as_json()`."""
        with self._lock:
            changes = changes_between(self._settings.entries, settings.entries).items()
            lines = {
                it: None if each is None else json.dumps({it: each})[1:-1] for it, each in changes if OWN_LINE.match(it)
            }
            self._core = with_changes(self._core, {name: value for name, value in changes if name not in lines})
            self._settings, self._lines = settings, with_changes(self._lines, lines)
            head = json.dumps({"revision": settings.revision, "key": settings.key, "entries": self._core})[:-2]
            return f"{head}{',' * bool(self._core and self._lines)}\n{SEPARATOR.join(self._lines.values())}{CLOSING}"

    def decode(self, text: str) -> Settings:
        """The inverse of `encode`. Raises like `decode_core`."""
        head, _, body = text.partition("\n")
        if not body.endswith(CLOSING):
            raise ValueError("the entries have no lines of their own")
        core, fresh = decode_core(head), dict.fromkeys(filter(None, body.removesuffix(CLOSING).split(SEPARATOR)), True)
        with self._lock:
            gone = {name: None for name, line in self._lines.items() if not fresh.pop(line, False)}
            entries = json.loads(f"{{{','.join(fresh)}}}")
            self._lines = with_changes(self._lines, gone | dict(zip(entries, fresh, strict=True)))
            changes, self._core = gone | changes_between(self._core, core.entries) | entries, dict(core.entries)
            self._settings = self._settings.changed(changes, revision=core.revision, key=core.key)
            return self._settings
