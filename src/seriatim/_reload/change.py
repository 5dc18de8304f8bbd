"""An operator's change, and the files that it writes. Repeating a change has no further effect."""

import tomllib
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Literal
from urllib.parse import quote

from seriatim._common.text_files import read_text
from seriatim._common.toml_runs import FoldedText
from seriatim._common.validation import path_in, read_toml
from seriatim._reload.toml_edit import with_replaced, with_string, with_table, without_table
from seriatim.auth._topics import TOPIC_LISTS
from seriatim.auth.keys import read_key, retiring_file
from seriatim.errors import ConfigError

Action = Literal["reload", "add", "change", "rotate", "revoke-old", "remove"]
Writes = dict[Path, bytes | None]
"""The new content of files, in the order in which they must be written. None removes a file."""

GATEWAY_TABLES = {"http": ("key", "hash"), "fix": ("client", "password")}
"""For a gateway's file: the table of its entries, and the setting that holds an entry's secret."""
REMOVED_CLIENT = {"disabled": True}
"""The table that remains of the last FIX client, because a file without clients admits any local program."""


class UnknownName(ConfigError):
    """The file has no entry with this name."""


@dataclass(frozen=True, slots=True)
class Change:
    """A change to one entry of a settings file, or just a reload."""

    action: Action
    target: str
    """The file: `users`, `key` (the operator's), `http` or `fix`. For a reload: `servers` or `gateways`."""
    name: str = ""
    secret: str = field(default="", repr=False)
    """The new key, password, or hash of an API key."""
    table: dict[str, Any] = field(default_factory=dict[str, Any])
    """The other settings of a new entry. For a `change`, those to replace; None removes one."""
    keeps_old: bool = False
    """True if a rotated key stays valid until `revoke-old`."""

    def writes(self, file: Path) -> Writes:
        """Plan the change of the target's `file`. Raises ConfigError, OSError."""
        if self.target == "key":
            return self.key_writes(file)
        parent = GATEWAY_TABLES[self.target][:1] if self.target in GATEWAY_TABLES else ()
        folded, entries = self.read_entries(file)
        if not isinstance(entries, dict) or not isinstance(entries.get(self.name, {}), dict):
            raise ConfigError("the entries must be tables; fix the file")
        if self.name not in entries and self.action != "add":
            raise UnknownName(f"there is no entry {self.name!r}")
        text = folded.text
        if self.action == "change":
            table = {name: each for name, each in (entries[self.name] | self.table).items() if each is not None}
            if "topics" not in self.table.get("roles", ["topics"]):  # the role takes its lists with it
                table = {name: each for name, each in table.items() if name in self.table or name not in TOPIC_LISTS}
            return {file: folded.unfold(with_replaced(text, [*parent, self.name], table)).encode()}
        if self.target == "users":
            return self._user_writes(file, folded.unfold(text), entries.get(self.name))
        return {file: folded.unfold(self._gateway_text(text, entries)).encode()}

    def read_entries(self, file: Path) -> tuple[FoldedText, Any]:
        """The text of the target's `file` and its entries, of which others may be folded. Raises ConfigError."""
        try:
            folded = FoldedText(read_text(file), self.name)
            document = tomllib.loads(folded.text)
        except (OSError, tomllib.TOMLDecodeError) as error:
            read_toml(file, dict)  # its error names the line
            raise ConfigError(f"{file} has changed while it was read; try again") from error
        return folded, document.get(GATEWAY_TABLES[self.target][0], {}) if self.target in GATEWAY_TABLES else document

    def _user_writes(self, file: Path, text: str, entry: dict[str, Any] | None) -> Writes:
        own_name = f"keys/{quote(self.name, safe='')}.key"
        own_file, table = file.parent / own_name, {"key-file": own_name, **self.table}
        if self.action == "add":
            if own_file.exists() and read_key(own_file) != self.secret.encode():
                raise ConfigError(f"{own_file} holds another key; rotate the key, or remove that file if it is unused")
            edited = self._with_entry(text, [self.name], table, entry)
            return {retiring_file(own_file): None, own_file: f"{self.secret}\n".encode(), file: edited.encode()}
        key_file = path_in(file.parent, "key-file", (entry or {}).get("key-file"))
        if self.action != "remove":
            return self.key_writes(key_file)
        edited = without_table(text, [self.name])
        own_keys = dict.fromkeys((own_file, retiring_file(own_file)) if key_file == own_file else ())
        return {file: edited.encode() if edited.strip() else b"# The venue's users.\n", **own_keys}

    def key_writes(self, file: Path) -> Writes:
        """Plan a rotation of the key in `file`, or its end. Raises ConfigError, OSError."""
        retiring, content = retiring_file(file), f"{self.secret}\n".encode()
        if self.action == "revoke-old":
            return {retiring: None}
        if not self.keeps_old:
            return {file: content, retiring: None}
        if read_key(file) == self.secret.encode():
            return {}
        if retiring.exists() and read_key(retiring) != read_key(file):
            raise ConfigError(f"the old key in {retiring} is still accepted; end that rotation first, with revoke-old")
        return {retiring: file.read_bytes(), file: content}

    def _gateway_text(self, text: str, entries: dict[str, Any]) -> str:
        parent, secret_key = GATEWAY_TABLES[self.target]
        path = parent, self.name
        if self.action == "add":
            if (entry := entries.get(self.name)) == REMOVED_CLIENT:
                text, entry = without_table(text, path), None
            return self._with_entry(text, path, {secret_key: self.secret, **self.table}, entry)
        if self.action == "rotate":
            return with_string(text, path, secret_key, self.secret)
        if self.target == "fix" and len(entries) == 1:
            return with_table(without_table(text, path), path, REMOVED_CLIENT)
        return without_table(text, path)

    def _with_entry(self, text: str, path: Sequence[str], table: dict[str, Any], entry: dict[str, Any] | None) -> str:
        if entry not in (None, table):
            raise ConfigError(f"{self.name!r} exists with other settings; rotate its secret, or edit the file")
        return text if entry else with_table(text, path, table)
