"""Reads venue.toml, which describes a whole venue (docs/operations/venue-file.md)."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import click

from seriatim._common.validation import check_keys, named_tables, read_toml
from seriatim.cluster.settings.options import DEFAULTS
from seriatim.errors import ConfigError
from seriatim.venue.listing import Listing, read_listing
from seriatim.venue.options import arguments_of
from seriatim.venue.service_tables import ServiceEntry, read_service

VENUE_FILE = "venue.toml"
TOP_LEVEL = "nodes", "keep", "keep-days", "archive", "metrics", "back-pressure"
PROCESSES = "node", "recorder", "marketdata"
EMBEDDED = "user", "http", "fix", "grpc"
"""Tables that hold the content of another settings file."""
LISTED = "instrument", "calendar", "asset"
SUPPLIED = {"aeron-dir", "cluster", "member", "key-file", "user", "users", "external-driver", "once", "log"}
SUPPLIED |= {"json", "log-file", "with-parent", "parent-pid", "marketdata"}
"""Options that `seriatim up` sets for its processes, and that the file therefore cannot set."""

CommandLookup = Callable[[str], click.Command]
"""Returns the command whose options are the keys of a table; for `up`, those of the top level."""


@dataclass(frozen=True, slots=True)
class VenueFile:
    """The content of a venue file. Each embedded table is validated later, as a standalone settings file."""

    exists: bool = False
    top_level: Mapping[str, Any] = field(default_factory=dict)
    """Values of the parameters of `seriatim up`."""
    options: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """Further options of node, recorder and publisher, by command."""
    embedded: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    sinks: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The subcommand and options of each sink, by name."""
    listing: Listing = field(default_factory=Listing)
    services: Mapping[str, ServiceEntry] = field(default_factory=dict)
    shared_options: Mapping[str, Any] = field(default_factory=dict)
    """The keys of `[node]` that a cluster holds in its log."""


def read_venue_file(directory: Path, command_named: CommandLookup) -> VenueFile:
    """Read the file of the venue in a directory, if it has one. Raises ConfigError, which names the file."""
    path = directory / VENUE_FILE
    if path.exists() or path.is_symlink():
        return read_toml(path, lambda document: read_document(document, directory, command_named))
    for other in directory.glob("*"):
        if other.name.lower() in (VENUE_FILE, f"{VENUE_FILE}.txt"):
            raise ConfigError(f"{other} would be ignored; rename it to {VENUE_FILE}")
    return VenueFile()


def read_document(document: dict[str, Any], folder: Path, command_named: CommandLookup) -> VenueFile:
    """Read a parsed venue file. Raises ConfigError."""
    if not document:
        raise ConfigError("it has no settings; complete it, or remove it")
    check_keys(document, (*TOP_LEVEL, *PROCESSES, *EMBEDDED, "sink", "service", *LISTED), "the file")
    embedded = {name: document[name] for name in EMBEDDED if name in document}
    for name, table in embedded.items():
        if not isinstance(table, dict):
            raise ConfigError(f"{name} must be a table, written as [{'user.NAME' if name == 'user' else name}]")
    top_level = {key: document[key] for key in TOP_LEVEL if key in document}
    up = command_named("up")
    context = up.make_context("up", list(arguments_of(up, top_level, "the file", folder)))
    options = {
        name: arguments_of(command_named(name), document[name], f"[{name}]", folder, {*SUPPLIED, *TOP_LEVEL})
        for name in PROCESSES
        if name in document
    }
    sinks = {
        name: _read_sink(name, table, folder, command_named("sink")) for name, table in named_tables(document, "sink")
    }
    services = {
        name: read_service(name, table, embedded.get("user", {}), folder, command_named("service"))
        for name, table in named_tables(document, "service")
    }
    shared = {name: value for name, value in document.get("node", {}).items() if name in DEFAULTS}
    return VenueFile(True, context.params, options, embedded, sinks, read_listing(document), services, shared)


def _read_sink(name: str, table: dict[str, Any], folder: Path, sink: click.Command) -> tuple[str, ...]:
    assert isinstance(sink, click.Group)
    commands, kind = sink.commands, str(table.pop("kind", name))
    if kind not in commands:
        raise ConfigError(f"[sink.{name}] needs a kind: one of {', '.join(commands)}")
    return kind, *arguments_of(commands[kind], table, f"[sink.{name}]", folder, SUPPLIED)
