"""The settings files of a venue's processes: the operator's own, or generated from the tables of the venue file.

A generated file lies beside the venue file, so that relative paths keep their meaning. It holds the settings that were
last accepted, so that a process can restart while the venue file is invalid.
"""

import os
import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

import tomli_w

from seriatim._common.deltas import DerivedTable
from seriatim._common.log import Log
from seriatim._common.text_files import read_text
from seriatim._common.validation import read_toml, typed_tables
from seriatim._reload.apply import write_files
from seriatim._reload.change import GATEWAY_TABLES
from seriatim.auth.keys import read_key, write_key
from seriatim.auth.users import check_users, read_users
from seriatim.cluster.admin.init import CLUSTER_FILE, OPERATOR_KEY_FILE
from seriatim.cluster.config import load_cluster
from seriatim.cluster.settings.store import GENERATED_PREFIX
from seriatim.errors import ConfigError
from seriatim.gateways.fix import settings as fix_settings
from seriatim.gateways.grpc import settings as grpc_settings
from seriatim.gateways.http import settings as http_settings
from seriatim.gateways.http.keys import Scope, hash_of, new_secret
from seriatim.gateways.tls import LoadedTls
from seriatim.venue.file import VENUE_FILE, VenueFile

log = Log("seriatim.up")

KEY_FILE, CONFIG_FILE, FIX_FILE = "http.key", "http.toml", "fix.toml"
GATEWAYS = {"http": http_settings, "fix": fix_settings, "grpc": grpc_settings}
CLOSED_FIX = {"client": {"NOBODY": {"disabled": True}}}
"""A FIX gateway without any client would admit every local program."""
HEADER = f"# Generated from {VENUE_FILE}. Edit that file instead.\n"


@dataclass(frozen=True, slots=True)
class SettingsFiles:
    """The files by purpose: `http` and `fix`, and optionally `key`, `users` and `grpc`."""

    paths: dict[str, Path]
    generated: dict[str, tuple[Mapping[str, Any], str]] = field(default_factory=dict)
    """The table and the closing comment of each generated file."""
    configs: dict[str, Any] = field(default_factory=dict)
    """The parsed settings of each generated file."""
    is_host: bool = False
    """True on a host of a cluster, whose gateways' files are generated also without a venue file."""

    def write(self, adjust: Callable[[str, Mapping[str, Any]], Mapping[str, Any]] = lambda _, table: table) -> None:
        """Replace the generated files. `adjust` gets the purpose and the table of each."""
        for purpose, (table, comment) in self.generated.items():
            text = _text_of(purpose, adjust(purpose, table)) + comment
            _write_candidate(self.paths[purpose], text).replace(self.paths[purpose])


def _credential_text(name: str, typed: tuple[Any, ...]) -> str:
    table, parent, *_ = typed
    return tomli_w.dumps({parent: {name: table}})


_texts = {
    (purpose, is_checked): DerivedTable(_credential_text) for purpose in GATEWAY_TABLES for is_checked in (False, True)
}


def _text_of(purpose: str, table: Mapping[str, Any], *, is_checked: bool = True) -> str:
    """The text of a generated file, or of its candidate. Only changed credentials are encoded again."""
    if purpose in GATEWAY_TABLES and table.get(parent := GATEWAY_TABLES[purpose][0]):
        with suppress(ConfigError):  # the gateway's reader reports it
            texts = _texts[purpose, is_checked](typed_tables(table, parent, parent)).values()
            return "\n".join([HEADER + tomli_w.dumps({it: each for it, each in table.items() if it != parent}), *texts])
    return HEADER + tomli_w.dumps(table)


def plain_files(directory: Path) -> SettingsFiles:
    """The files of a venue that has neither users nor a venue file."""
    key = {"key": file} if (file := directory / OPERATOR_KEY_FILE).exists() else {}
    return SettingsFiles({"http": directory / CONFIG_FILE, "fix": directory / FIX_FILE, **key})


def create_keys(directory: Path, venue: VenueFile, users_file: Path | None) -> None:
    """Create the operator's key if there are users, and the first API key unless the venue file lists keys."""
    if (users_file or "user" in venue.embedded) and not (directory / OPERATOR_KEY_FILE).exists():
        read_users(users_file)  # a mistyped option must not leave a key behind
        write_key(directory / OPERATOR_KEY_FILE)
    if not venue.exists:
        api_key(directory)
    elif "key" not in venue.embedded.get("http", {}):
        _create_secret(directory)


def api_key(directory: Path) -> str:
    """Return the venue's HTTP API key. A new venue gets a key, and an http.toml that lists it."""
    secret, config = _create_secret(directory), directory / CONFIG_FILE
    if not config.exists():
        config.write_text(venue_table(directory) + tomli_w.dumps({"key": _first_key(secret)}))
    return secret


def read_secret(directory: Path) -> str | None:
    """Return the first API key, if the venue has one."""
    file = directory / KEY_FILE
    return (file.read_text().strip() or None) if file.exists() else None


def _create_secret(directory: Path) -> str:
    if (secret := read_secret(directory)) is None:
        secret = new_secret()
        _write_candidate(directory / KEY_FILE, f"{secret}\n").replace(directory / KEY_FILE)
    return secret


def _first_key(secret: str) -> dict[str, Any]:
    return {"first": {"hash": hash_of(secret), "scopes": [scope.value for scope in Scope if scope != Scope.READ]}}


def venue_table(directory: Path) -> str:
    """The table that connects a gateway to the venue in its directory; empty if it needs none."""
    return f"{tomli_w.dumps({'venue': table})}\n" if (table := _connection(directory)) else ""


def connect_gateways(directory: Path) -> None:
    """Add the cluster and its key to the gateways' own files, after a single node has grown. Raises ConfigError."""
    paths = plain_files(directory).paths
    for path in filter(Path.exists, (paths["http"], paths["fix"])):
        text, table = read_text(path), read_toml(path, dict).get("venue")
        lines = tomli_w.dumps({key: name for key, name in _connection(directory).items() if key not in (table or {})})
        text += "\n[venue]\n" if table is None else ""
        write_files(path, {path: re.sub(r"(?m)^\[venue\].*\n", rf"\g<0>{lines}", text, count=1).encode()})


def _connection(directory: Path) -> dict[str, str]:
    files = {"cluster": CLUSTER_FILE, "key-file": OPERATOR_KEY_FILE}
    return {key: name for key, name in files.items() if (directory / name).exists()}


def settings_files(
    directory: Path, venue: VenueFile, users_file: Path | None, aeron_dir: str, *, is_host: bool = False
) -> SettingsFiles:
    """Choose the files, and check those that `write` will generate. Raises ConfigError."""
    files, source = replace(plain_files(directory), is_host=is_host), directory / VENUE_FILE

    def generate(purpose: str, name: str, table: Mapping[str, Any], read: Callable[[Path], Any]) -> None:
        path = directory / f"{GENERATED_PREFIX}.{purpose}.toml"
        comment = _supersession(directory, venue.embedded.get(name, {})) if purpose == "http" else ""
        files.paths[purpose], files.generated[purpose] = path, (table, comment)
        candidate = _write_candidate(path, _text_of(purpose, table, is_checked=False))
        try:
            files.configs[purpose] = read(candidate)
        except ConfigError as error:
            cause = str(error).removeprefix(f"{candidate}: ").replace("the file has", "the table has")
            raise ConfigError(f"{source}: in [{name}]: {cause}") from None
        finally:
            candidate.unlink()

    if users_file is not None:
        if "user" in venue.embedded:
            raise ConfigError(f"both --users and {source} list users; keep them in one place")
        files.paths["users"] = users_file
    elif venue.exists and "key" in files.paths:
        key = read_key(files.paths["key"])
        generate("users", "user", venue.embedded.get("user", {}), lambda path: check_users(read_users(path), key))
    elif "user" in venue.embedded:
        raise ConfigError(f"{source}: the first user needs a restart, because the venue runs without keys")
    for name in GATEWAYS:
        has_own_file = name in files.paths and files.paths[name].exists()
        if has_own_file and name in venue.embedded:
            raise ConfigError(f"both {files.paths[name]} and [{name}] in {source} describe a gateway; remove one")
        if name in venue.embedded or ((venue.exists or is_host) and name in files.paths and not has_own_file):
            given = venue.embedded.get(name, {}) if venue.exists else _last_credentials(directory, name)
            table = gateway_table(directory, name, {**CLOSED_FIX, **given} if is_host and name == "fix" else given)
            generate(name, name, table, lambda path, name=name: _read_gateway(name, path, aeron_dir))
    _check_encryption(source, venue, files, aeron_dir)
    _warn_of_unlisted_users(venue)
    return files


def _last_credentials(directory: Path, gateway: str) -> dict[str, Any]:
    """The keys or clients of a venue file that is now missing. Those that are not shared need them to stay valid."""
    path, secret = directory / f".venue.{gateway}.toml", read_secret(directory)
    last: dict[str, Any] = read_toml(path, dict) if path.exists() else {}
    if not (secret and _supersession(directory, {})):
        last.get("key", {}).pop("first", None)
    return {name: last[name] for name in ("key", "client") if last.get(name)}


def _check_encryption(source: Path, venue: VenueFile, files: SettingsFiles, aeron_dir: str) -> None:
    """Raise ConfigError if a cluster would refuse its own gateways or sinks, which reach it over UDP."""
    strict = {name for name, options in venue.options.items() if "--require-tls" in options}
    if not strict or not (file := source.with_name(CLUSTER_FILE)).exists() or load_cluster(file).require_tls:
        return
    plain: list[str] = []
    for name in sorted(GATEWAYS.keys() & files.paths.keys()):
        config = files.configs.get(name) or GATEWAYS[name].read_config(files.paths[name], aeron_dir)
        if config.venue.tls_ca is None:
            plain.append(f"[{name}.venue]" if name in files.generated else f"[venue] in {files.paths[name]}")
    for name, options in venue.sinks.items():
        if "recorder" in strict and not any(option.startswith("--tls-ca-file=") for option in options):
            plain.append(f"[sink.{name}]")
    for name, entry in venue.services.items():
        if "node" in strict and not any(option.startswith("--tls-ca-file=") for option in entry.options):
            plain.append(f"[service.{name}]")
    if plain:
        raise ConfigError(
            f"{source}: require-tls also applies to a cluster's own gateways and sinks; add tls-ca-file to "
            + ", ".join(plain)
        )


def _warn_of_unlisted_users(venue: VenueFile) -> None:
    """Warn of gateway users without a table. They are allowed, but a misspelt name would escape a user's limits."""
    users = venue.embedded.get("user")
    for gateway, kind in (("http", "key"), ("fix", "client")):
        for name, table in venue.embedded.get(gateway, {}).get(kind, {}).items():
            if users and (user := table.get("user")) and user not in users:
                log.warning("a user has no table; check the spelling", user=user, named_in=f"[{gateway}.{kind}.{name}]")


def gateway_table(directory: Path, name: str, given: Mapping[str, Any]) -> dict[str, Any]:
    """Add the connection and the first API key. Values of the wrong type are left for the gateway's reader."""
    table, connection = dict(given), _connection(directory)
    if name == "grpc":
        connection.pop("key-file", None)  # gRPC clients log on with their own keys
    if isinstance(own := table.get("venue", {}), dict):
        table["venue"] = connection | own
    keys, secret = table.get("key", {}), read_secret(directory)
    if name == "http" and secret and isinstance(keys, dict) and not _supersession(directory, given):
        table["key"] = _first_key(secret) | keys
    return table


def _supersession(directory: Path, given: Mapping[str, Any]) -> str:
    """Return a comment for the generated file if a table has ever had the first API key's name or hash; otherwise "".
    It keeps that key from returning, with all scopes, when the table is rotated, renamed or removed.
    """
    keys, secret, generated = given.get("key", {}), read_secret(directory), directory / ".venue.http.toml"
    if not secret or not isinstance(keys, dict):
        return ""
    comment = f"# The key in {KEY_FILE} is valid only if a table lists it: {hash_of(secret)}\n"
    was_listed = generated.exists() and comment in generated.read_text("utf-8")
    return comment if was_listed or "first" in keys or hash_of(secret) in str(keys).lower() else ""


def _read_gateway(name: str, path: Path, aeron_dir: str) -> Any:
    config = GATEWAYS[name].read_config(path, aeron_dir)
    if config.tls is not None:
        LoadedTls(config.tls)
    return config


def _write_candidate(path: Path, text: str) -> Path:
    """Write the next version of a file beside it, readable only by its owner."""
    candidate = path.with_name(f"{path.name}.new")
    with open(os.open(candidate, os.O_CREAT | os.O_WRONLY | os.O_TRUNC, 0o600), "w", encoding="utf-8") as file:
        file.write(text)
    return candidate
