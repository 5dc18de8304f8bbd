"""Reads the tables `[service.NAME]` of a venue file."""

from dataclasses import dataclass
from pathlib import Path
from typing import Any

import click

from seriatim._common.validation import check_keys, path_in
from seriatim.auth.users import check_user_name
from seriatim.errors import ConfigError
from seriatim.venue.options import arguments_of

KEYS = "class", "replicas", "user", "key-file", "tls-ca-file", "snapshots", "snapshot-interval"
SNAPSHOTS = "service-snapshots"
REPLICAS_MAX = 9
"""Each copy is a process that executes the whole log, so more is a typing error."""


@dataclass(frozen=True, slots=True)
class ServiceEntry:
    """The arguments of `seriatim service`, and the number of copies; None for one per node on this machine."""

    target: str
    options: tuple[str, ...]
    replicas: int | None


def read_service(name: str, table: dict[str, Any], users: Any, folder: Path, command: click.Command) -> ServiceEntry:
    """Check a table without importing its class. `users` holds the tables `[user.NAME]`. Raises ConfigError."""
    what = f"[service.{name}]"
    check_keys(table, KEYS, what)
    settings: dict[str, Any] = {"name": name, "snapshots": SNAPSHOTS, **table}
    source, _, class_name = str(settings.pop("class", "")).rpartition(":")
    if not (source and source.isprintable() and class_name.isidentifier()):
        raise ConfigError(f'{what} needs class = "file.py:Class" or "module:Class"')
    if source.endswith(".py"):
        source = str(path_in(folder, f"{what}: class", source))
    replicas = settings.pop("replicas", None)
    if replicas is not None and (type(replicas) is not int or not 1 <= replicas <= REPLICAS_MAX):
        raise ConfigError(f"{what}: replicas must be a whole number from 1 to {REPLICAS_MAX}")
    check_user_name(user := settings.get("user", ""))
    if user and "key-file" not in settings:
        if not isinstance(users.get(user), dict) or "key-file" not in users[user]:
            raise ConfigError(f"{what} needs the key-file of its user, or a table [user.{user}] that has one")
        settings["key-file"] = users[user]["key-file"]
    return ServiceEntry(f"{source}:{class_name}", arguments_of(command, settings, what, folder), replicas)
