"""The settings of a single node with a venue file.

They lie beside that file, not in the journal: so no journal has a secret, and a restore revives no credential.
`seriatim up` generates its processes' files from them.
"""

import hashlib
from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from seriatim._common.atomic_files import SECRET, write_file
from seriatim._common.deltas import DerivedTable
from seriatim._reload.apply import locked
from seriatim._reload.change import REMOVED_CLIENT
from seriatim.auth.keys import retiring_file
from seriatim.cluster.peer_service.protocol import Fields
from seriatim.cluster.settings.calls import CALLS, POSITIONS
from seriatim.cluster.settings.differences import REPORTED_MAX, title
from seriatim.cluster.settings.gateways.entries import Entry, per_kind
from seriatim.cluster.settings.held import ACCESS_KINDS, OPERATOR_ENTRY, held_among, held_entries
from seriatim.cluster.settings.planner import (
    ABSENT,
    APPLY,
    COMMAND,
    SECRETS,
    Baseline,
    Value,
    Version,
    differing_fields,
    grants,
    without_defaults,
)
from seriatim.cluster.settings.proposal import Proposal
from seriatim.cluster.settings.store import SettingsStore, read_single_node
from seriatim.cluster.settings.table import Plan, Settings
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError, NoAnswer
from seriatim.gateways.fix.cluster_clients import consistent
from seriatim.metrics.counters import node_counts
from seriatim.venue.file import VENUE_FILE
from seriatim.venue.settings.declared import Declared
from seriatim.venue.settings.venue_log import VenueLog
from seriatim.venue.settings_files import CLOSED_FIX


class NodeLog(VenueLog):
    """`store` is None for a node without a venue file. `own` has the entries that its processes take from elsewhere."""

    def __init__(
        self,
        operator: Callable[[], ClientConfig],
        journal: Path,
        store: SettingsStore | None,
        own: Mapping[str, Value] | None = None,
    ) -> None:
        super().__init__(operator, lambda: journal)
        self.store, self.own = store, own or {}

    def call(self, name: str, /, **fields: Any) -> Fields:
        """See `VenueLog`. There is no other host to wait for."""
        if name in CALLS:
            return CALLS[name](self.update, **fields)
        if not (counters := node_counts(self.operator().aeron_dir)):
            raise NoAnswer("instruments, fees and calendars need the node; try again when it is up")
        return {"is_granted": True} | {each: counters.get(each, 0) for each in POSITIONS}

    def stored(self) -> Settings:
        """The settings without `own`. Raises ConfigError."""
        return read_single_node(self.store) if self.store else Settings(1)

    def update(self, plan: Plan) -> Settings:
        """See `Update`. Raises OSError."""
        if self.store is None:
            return (settings := self._complete(self.stored())).changed(plan(settings))
        with locked(self.store.folder.parent):
            settings = self._complete(stored := self.stored())
            if changes := settings.differing(plan(settings)):
                self.store.write(stored.changed(changes, revision=stored.revision + 1))
            return settings.changed(changes)

    def prepare(self, file: Declared, baseline: Baseline) -> Baseline:
        """Get ready for a reading, and return its baseline: if the settings were lost, the file's entries are new
        again. The kinds that have moved to files of their own are deleted. Raises ConfigError if that undoes a command.
        """
        stored, moved = self.stored(), [kind for kind in ACCESS_KINDS if kind not in file.kinds]
        held = held_entries(stored, moved).items()
        if undone := [title(name) for name, each in held if each.value != baseline.applied.get(name, ABSENT).value]:
            raise ConfigError(
                f"commands have changed {', '.join(undone[:REPORTED_MAX])}, which a file of their own would undo; move "
                "the tables back, make the venue file agree with `seriatim admin settings show`, and reload it first"
            )
        prefixes = tuple(
            f"{part}{kind}/" for part in ("", "revision/") for kind in moved + ["removed"] * ("user" in moved)
        )
        self.update(lambda _: dict.fromkeys(name for name in stored.entries if name.startswith(prefixes)))
        self.add_passwords(file.passwords)
        return baseline.only(
            lambda it: it in stored.entries or it in baseline.waiting or bool(held_among(stored, [it]))
        )

    def add_passwords(self, passwords: Mapping[str, str]) -> None:
        """Store FIX passwords by fingerprint, before a change that needs them. The revoked ones are deleted."""

        def plan(settings: Settings) -> dict[str, Any]:
            revoked = settings.section("password").keys() & settings.section("revoked")
            return {f"password/{it}": each for it, each in {**dict.fromkeys(revoked), **passwords}.items()}

        self.update(plan)

    def generated(self, purpose: str, table: Mapping[str, Any]) -> Mapping[str, Any]:
        """A generated file's table, with the stored credentials in place of the venue file's."""
        settings = self.stored()
        if purpose == "users":
            return self._users(settings)
        if purpose == "http":
            return {**table, "key": dict(filter(None, _key_tables(settings, "api-key").values()))}
        return {**table, "client": _clients(settings, table.get("client", {}))} if purpose == "fix" else table

    def delete_unused_keys(self, users_file: Path) -> None:
        """Delete the copies of keys that the generated file does not name."""
        text = users_file.read_text()
        for path in self.store.folder.glob("*.key*") if self.store else ():
            if path.name.partition(".")[0] not in text:
                path.unlink()

    def _complete(self, stored: Settings) -> Settings:
        key = self.operator().key
        own = Proposal({OPERATOR_ENTRY: {SECRETS: [key.hex()] if key else []}, **self.own}, APPLY, is_start=True)
        changes = own.plan(Settings(1)).changes
        return stored.changed({name: each for name, each in changes.items() if not name.startswith("revision/")})

    def _users(self, settings: Settings) -> dict[str, Any]:
        """The keys are copies, so that a key file counts only once a reload has accepted it."""
        assert self.store is not None
        tables: dict[str, Any] = {}
        for name, (value, *_) in held_entries(settings, ["user"]).items():
            if value:
                file = self.store.folder / f"{hashlib.sha256(str(value[SECRETS]).encode()).hexdigest()[:32]}.key"
                for path, key in zip((file, retiring_file(file)), value[SECRETS], strict=False):
                    if not path.exists() or path.read_bytes().hex() != key:
                        write_file(path, bytes.fromhex(key), SECRET)
                fields = {it: each for it, each in value.items() if it != SECRETS}
                tables[name.removeprefix("user/")] = {"key-file": f"{file.parent.name}/{file.name}", **fields}
        return tables


def check_no_command_is_lost(store: SettingsStore) -> None:
    """Without its venue file, a node admits the first API key and every local FIX client. Raises ConfigError."""
    if any(each.author in (COMMAND, APPLY) for each in held_entries(read_single_node(store)).values()):
        raise ConfigError(
            f"{store.folder.with_name(VENUE_FILE)} is missing, so a start would undo what commands have changed; "
            f"restore it, or delete {store.folder} to start without its users, API keys and FIX clients"
        )


def start_baseline(file: Mapping[str, Value], baseline: Baseline, settings: Settings) -> Baseline:
    """The baseline with which a start sets what its file says, but returns no access that a command has withdrawn."""
    applied = dict(baseline.applied)
    for name, (held, revisions, _) in held_entries(settings).items():
        is_same = held and name in file and held[SECRETS][0] == file[name][SECRETS][0]
        if held and is_same and name in applied and (base := applied[name].value):
            forced = [
                each
                for each in differing_fields(held, file[name])
                if each != SECRETS and not grants(each, file[name], held)
            ]
            value = without_defaults(base | {each: held.get(each) for each in forced})
            applied[name] = Version(value, {**applied[name].revisions, **{it: revisions.get(it, 0) for it in forced}})
    return replace(baseline, applied=applied)


def as_toml(fields: Mapping[str, Any]) -> dict[str, Any]:
    """The table of a gateway's file for a credential's settings."""
    table = {name.replace("_", "-"): each for name, each in fields.items() if each}
    return ({"drop-copy-of": []} if table.pop("read-only", False) else {}) | table


@per_kind
def _key_tables(name: str, entry: Entry) -> tuple[str, dict[str, Any]] | None:
    return (name.partition("/")[2], {"hash": entry.secret, **as_toml(entry.table)}) if entry.table else None


@DerivedTable
def _client_tables(_: str, sources: tuple[Mapping[str, Any], str, Mapping[str, Any]]) -> dict[str, Any]:
    fields, password, given = sources
    return as_toml({**fields, "password": password}) | {
        it: each for it, each in given.items() if it.endswith("dictionary")
    }


def _clients(settings: Settings, given: Mapping[str, Any]) -> dict[str, Any]:
    """Paths come from the file. A gateway whose last client is removed must not admit everybody."""
    entries = settings.section("fix-client")
    clients = consistent({name: each["table"] for name, each in entries.items() if each["table"]}).items()
    sources = {
        it: (each, settings.entries[f"password/{entries[it]['secret']}"], given.get(it, {})) for it, each in clients
    }
    if tables := {**dict.fromkeys(given, REMOVED_CLIENT), **_client_tables(sources)}:
        return tables
    is_closed = any(each.author == COMMAND for each in held_entries(settings, ["fix-client"]).values())
    return CLOSED_FIX["client"] if is_closed else {}
