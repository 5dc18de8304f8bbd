"""Reads the users, API keys, FIX clients and options of the settings as the planner's entries."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from seriatim.auth._credentials import KINDS
from seriatim.cluster.settings.differences import LOCAL, Difference, compare, kind_of, public
from seriatim.cluster.settings.gateways import entries as gateways
from seriatim.cluster.settings.options import option_values, options_of
from seriatim.cluster.settings.planner import SECRETS, Value, Version
from seriatim.cluster.settings.revisions import revision_of, version_of
from seriatim.cluster.settings.table import Settings
from seriatim.cluster.settings.users import entries as users
from seriatim.config import NodeConfig

GATEWAY_KINDS = tuple(KINDS.values())
ACCESS_KINDS = "user", *GATEWAY_KINDS, "option"
OPERATOR_ENTRY, FIRST_KEY_ENTRY = f"user/{users.OPERATOR}", "api-key/admin"
"""A cluster begins with these, whose secrets are in files of their own."""


def node_values(config: NodeConfig) -> dict[str, Value]:
    """The entries for a node's own users and options."""
    own = {f"user/{name}": users.value_of(entry) for name, entry in users.entries_of(config).items()}
    return own | option_values(options_of(config))


def held_entry(settings: Settings, name: str) -> Version:
    """One entry."""
    kind, stored = kind_of(name), settings.entries.get(name)
    if stored is not None and kind != "option":
        stored = users.value_of(stored) if kind == "user" else gateways.value_of(gateways.Entry(**stored))
    return version_of(settings, name, stored)


def held_entries(settings: Settings, kinds: Sequence[str] = ACCESS_KINDS) -> dict[str, Version]:
    """The entries of these kinds, including the removed ones."""
    removed = [f"user/{name}" for name in settings.section("removed")] if "user" in kinds else []
    return held_among(settings, [*(name for kind in kinds for name in settings.of_kind(kind)), *removed])


def held_among(settings: Settings, names: Iterable[str]) -> dict[str, Version]:
    """Those of these entries that the log has or has had."""

    def is_known(name: str) -> bool:
        return name in settings.entries or (
            kind_of(name) == "user" and name.replace("user", "removed", 1) in settings.entries
        )

    return {name: held_entry(settings, name) for name in filter(is_known, names)}


def differences(
    file: Mapping[str, Value], settings: Settings, kinds: Sequence[str], omitted: Sequence[str] = ()
) -> list[Difference]:
    """Compare the settings with a file that is meant to have all entries of these `kinds`, and lacks the `omitted`."""
    values = {
        name: each
        for kind in GATEWAY_KINDS
        if kind in kinds
        for name, each in gateways.values_of(settings, kind).items()
    }
    unlisted = {name: Version(each) for name, each in values.items() if name not in file}
    file = {it: each for it, each in file.items() if (each != values.get(it) or LOCAL in each) and it not in omitted}
    log = (
        unlisted | held_entries(settings, [it for it in kinds if it not in GATEWAY_KINDS]) | held_among(settings, file)
    )
    for name in {OPERATOR_ENTRY, FIRST_KEY_ENTRY}.difference(file):
        log.pop(name, None)
    for name, value in file.items():
        held = (log[name].value if name in log else None) or {}
        if kind_of(name) == "option" and value and name not in log:
            log[name] = Version(value | {LOCAL: True})
        elif LOCAL in held:
            known = [each | {LOCAL: True} for each in gateways.places_of(settings, name).values()]
            nearest = known[0] if known and value | {LOCAL: True} not in known else value | {LOCAL: True}
            secrets = value[SECRETS] if value[SECRETS][0] in held[SECRETS] else held[SECRETS]
            log[name] = Version(nearest | {SECRETS: secrets})
    return compare(file, log, kinds)


def rows(log: Mapping[str, Version], settings: Settings) -> list[dict[str, Any]]:
    """The rows of `settings show`. A credential that is not shared has one for each place."""
    shown: list[dict[str, Any]] = []
    for name, version in sorted(log.items()):
        if version.value is None:
            continue
        kind, _, own_name = name.partition("/")
        row = {"kind": kind, "name": own_name, "revision": revision_of(version), "author": version.author or None}
        places: Mapping[Any, Value] = {None: version.value}
        if LOCAL in version.value:
            places = gateways.places_of(settings, name) or {"the gateways whose files list it": {}}
        shown += (row | {"settings": public(value), "only_at": place} for place, value in places.items())
    return shown
