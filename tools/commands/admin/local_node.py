"""Reaches the settings of the single node on this machine, through its processes."""

import re
from collections.abc import Iterator, Sequence
from pathlib import Path

from seriatim._reload.apply import Outcome, apply, reload_process
from seriatim._reload.change import Change, UnknownName
from seriatim._transport.control import LocalProcess
from seriatim.auth._credentials import client_fingerprint
from seriatim.cluster.settings.commands import TARGETS, entry_name, plan_command
from seriatim.cluster.settings.differences import kind_of, title
from seriatim.cluster.settings.planner import SECRETS, Value, differing_fields
from seriatim.cluster.settings.store import is_generated, venue_store
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError
from seriatim.venue.settings.declared import Declared
from seriatim.venue.settings.single_node import NodeLog, as_toml


class LocalNode:
    """A kind of credential is either in the venue's stored settings, or in a file of its own. Raises ConfigError."""

    def __init__(self, processes: Sequence[LocalProcess], aeron_dir: str, key_file: Path | None = None) -> None:
        self._processes = processes
        self._supervisor = next((each for each in processes if each.kind == "up"), None)
        if not (node := next((each for each in processes if "journal" in each.files), None)):
            raise ConfigError(
                f"no node of this release is running under this system account with the media driver {aeron_dir}; "
                "start it, or add --aeron-dir or --cluster"
            )
        operator = ClientConfig(aeron_dir=aeron_dir, key_file=key_file or node.files.get("key"))
        file = self._supervisor and Path(self._supervisor.files["venue"])
        store = (
            venue_store(file.parent)
            if file and (file.exists() or any(stores(processes, it) for it in TARGETS.values()))
            else None
        )
        self.log = NodeLog(lambda: operator, Path(node.files["journal"]), store)

    def read_own_entries(self) -> None:
        """Ask the processes for the entries that they do not take from the stored settings."""
        entries: dict[str, Value] = {}
        for process in self._processes:
            file, after = process.files.get(process.kind), ""
            if process.kind == "node" or (process.kind in TARGETS.values() and not is_generated(Path(file or ""))):
                while page := process.request("entries", after=after):
                    entries, after = entries | page, max(page)
        self.log.own = {it: each for it, each in entries.items() if not (kind_of(it) == "user" and self.stores(it))}

    def stores(self, name: str) -> bool:
        """True if an entry belongs to the stored settings."""
        return stores(self._processes, TARGETS.get(kind_of(name), ""))

    def commit(self, change: Change) -> Iterator[Outcome]:
        """Carry out a command about a stored credential."""
        before = self.log.stored().revision

        def plan(settings: Settings) -> Changes:
            if change.target != "users" and change.action != "add" and entry_name(change) not in settings.entries:
                raise UnknownName(f"the venue has no {change.name!r}; see `seriatim admin settings show`")
            password = {f"password/{client_fingerprint(change.name, change.secret.encode())}": change.secret}
            return plan_command(change, settings) | (password if change.target == "fix" and change.secret else {})

        self.log.update(plan)
        if self.log.store and self.log.stored().revision != before:
            yield Outcome(str(self.log.store.folder), "changed")
        yield from self.follow()
        yield from (each for each in apply(change, self._processes) if each.result == "changed")

    def follow(self) -> Iterator[Outcome]:
        """Wait until the processes have the stored settings."""
        if self._supervisor and self.log.store:
            yield reload_process(self._supervisor, "follow")

    def check_editable(self, names: Sequence[str], file: Declared) -> None:
        """Raise ConfigError unless each of these entries is stored, or in a file."""
        for name in (name for name in names if not self.stores(name)):
            kind, secrets = kind_of(name), file.access[name].get(SECRETS, ())
            if kind == "user" and not all(re.fullmatch(b"[ -~]+", bytes.fromhex(each)) for each in secrets):
                raise ConfigError(f"the key of {title(name)} is not text; list it in the node's users file, and reload")
            if kind == "option":
                raise ConfigError(f"a single node takes {name.partition('/')[2]} at its start; restart it")
            if not any(TARGETS[kind] in each.files for each in self._processes):
                raise ConfigError(f"no running process has a file that could list a {kind}; restart it with one")

    def edit_own_file(self, name: str, file: Declared) -> Iterator[Outcome]:
        """Give an entry its value from `file`, in the file of its kind."""
        (kind, _, own_name), value, old = name.partition("/"), file.access[name], self.log.own.get(name)
        wanted = as_toml(value)
        table = {it: wanted.get(it) for it in differing_fields(as_toml(old or {}), wanted) if it != SECRETS}
        texts = file.secrets | file.passwords
        first, *newer = (bytes.fromhex(it).decode() if kind == "user" else texts[it] for it in reversed(value[SECRETS]))
        changes = [Change("change" if old else "add", TARGETS[kind], own_name, first, table)] * bool(table or not old)
        if not old or old[SECRETS] != value[SECRETS]:
            changes += [Change("rotate", TARGETS[kind], own_name, first)] * bool(old)
            changes += (Change("rotate", TARGETS[kind], own_name, each, keeps_old=True) for each in newer)
        for change in changes:
            yield from apply(change, self._processes)


def stores(processes: Sequence[LocalProcess], target: str) -> bool:
    """True if `seriatim up` generates the file that is a command's target."""
    return any(f"generated {target}" in each.files for each in processes)
