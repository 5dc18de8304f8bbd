"""The directory beside a journal in which a member or standby keeps the secrets that the journal must not have."""

import json
import os
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import Any

from seriatim._common.atomic_files import SECRET, write_file
from seriatim.cluster.settings.entry_lines import EntryLines, decode_core
from seriatim.cluster.settings.sealing import key_id, keys_of
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.errors import ConfigError
from seriatim.journal.format.layout import sync_parent

FORMAT_VERSION = 1
HEAD = f'{{"format": {FORMAT_VERSION}, "value": '
GENERATED_PREFIX = ".venue"
"""`seriatim up` writes the files with this prefix, beside the venue file."""


def is_generated(file: Path | None) -> bool:
    """True for a copy of a venue file's tables. `seriatim up` proposes their edits, not the process that reads it."""
    return file is not None and file.name.startswith(f"{GENERATED_PREFIX}.")


class SettingsStore:
    """The files in `JOURNAL-settings`. Each is replaced atomically and durably; a write raises OSError."""

    def __init__(self, journal: Path) -> None:
        self.folder = Path(f"{os.path.realpath(journal)}-settings")
        self._cached: tuple[object, Settings] = None, Settings()
        self._codec = EntryLines()
        self._written = self._core = self._cached

    def read(self) -> Settings:
        """The newest settings that have reached this machine. It costs a `stat` unless they have changed."""
        with suppress(OSError, TypeError):
            if (identity := self._identity()) != self._cached[0]:
                written = self._written
                self._cached = written if identity == written[0] else (identity, self._read_current())
        return self._cached[1]

    def read_core(self) -> Settings:
        """Like `read`, but the entries about API keys and FIX clients, and all revisions of entries, may be missing."""
        with suppress(OSError, TypeError):
            if (identity := self._identity()) != self._core[0]:
                self._core = identity, self._read_first_line()
        return self._core[1]

    def write(self, settings: Settings) -> None:
        """Store the settings and their keys."""
        for key in filter(None, keys_of(settings)):
            self.add_key(key)
        self._write("current", self._codec.encode(settings))
        self._written = self._identity(), settings

    def _identity(self) -> object:
        status = self._path("current").stat()
        return status.st_ino, status.st_mtime_ns, status.st_size

    def _read_first_line(self) -> Settings:
        with suppress(ValueError, TypeError), self._path("current").open("rb") as file:
            if (line := file.readline().decode()).startswith(HEAD) and line.endswith("\n"):
                return decode_core(line.removeprefix(HEAD))
        return Settings(**self.load("current"))

    def _read_current(self) -> Settings:
        with suppress(ValueError, TypeError):
            if (text := self._path("current").read_bytes().decode()).startswith(HEAD) and text.endswith("}"):
                return self._codec.decode(text[len(HEAD) : -1])
        return Settings(**self.load("current"))

    def key(self, wanted_id: str) -> str | None:
        """The key with this id, if it is here."""
        with suppress(TypeError, ValueError):
            if key_id(key := self.load(f"key-{wanted_id}")) == wanted_id:
                return key
        return None

    def add_key(self, key: str) -> None:
        """Store a key. Earlier ones stay, for the backups that need them."""
        if self.key(key_id(key)) is None:
            self.save(f"key-{key_id(key)}", key)

    def seed(self, entries: Changes, replaces_revision: int = 0) -> None:
        """Give a new cluster's only voter the entries with which it begins. They supersede the settings that its
        journal has from an earlier cluster, through `replaces_revision`.
        """
        self.save("seed", {"entries": entries, "replaces_revision": replaces_revision})
        self.save("current", Settings().as_json())

    def drop_notes(self, kept: Collection[str]) -> None:
        """Delete all files but the keys and those that are `kept`. The next `save` makes that durable."""
        for path in self.folder.glob("*.json"):
            if path.stem not in kept and not path.stem.startswith("key-"):
                path.unlink()

    def load(self, name: str) -> Any:
        """The value of a file; None if it is missing or damaged. Raises ConfigError for that of a later release."""
        try:
            content = json.loads(self._path(name).read_bytes())
            if content["format"] > FORMAT_VERSION:
                raise ConfigError(f"{self._path(name)} was written by a later release; install that release")
            return content["value"]
        except (OSError, ValueError, LookupError, TypeError):
            return None

    def check_intact(self, name: str, consequence: str) -> None:
        """Raise ConfigError if a file exists, but is damaged."""
        if self._path(name).exists() and self.load(name) is None:
            raise ConfigError(
                f"{self._path(name)} cannot be read. Stop the venue, and restore or delete it: {consequence}"
            )

    def save(self, name: str, value: Any) -> None:
        """Write a file that only this system account can read."""
        self._write(name, json.dumps(value, check_circular=False))

    def _write(self, name: str, value: str) -> None:
        if not self.folder.exists():
            self.folder.mkdir(0o700, exist_ok=True)
            sync_parent(self.folder)
        write_file(self._path(name), f"{HEAD}{value}}}", SECRET)

    def delete(self, name: str) -> None:
        """Delete a file, if it exists."""
        with suppress(FileNotFoundError):
            self._path(name).unlink()
            sync_parent(self._path(name))

    def _path(self, name: str) -> Path:
        return self.folder / f"{name}.json"


def venue_store(folder: Path) -> SettingsStore:
    """The store of a venue that runs whole in one directory."""
    return SettingsStore(folder / GENERATED_PREFIX)


def read_single_node(store: SettingsStore) -> Settings:
    """A single node's settings. Raises ConfigError if they are damaged, because no peer has a copy."""
    settings = store.read() if (store.folder / "current.json").exists() else Settings(1)
    if not settings.revision:
        store.check_intact("current", "then only the venue file counts, so first remove what commands have revoked")
    return settings
