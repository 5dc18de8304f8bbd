"""The part of the settings that one gateway gets."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Self

from seriatim._common.deltas import DerivedTable, changes_between, with_changes
from seriatim.auth._credentials import credential, issued_fingerprint
from seriatim.cluster.settings.differences import Difference, compare
from seriatim.cluster.settings.gateways.entries import Entry, credential_value, per_kind
from seriatim.cluster.settings.planner import SECRETS, Value, Version
from seriatim.cluster.settings.sealing import tag_key
from seriatim.cluster.settings.table import Settings

POLL_S = 5.0
"""Longest wait of a gateway's poll. It bounds the time for which a gateway follows a member that is cut off."""
LARGE_TABLES = "issued", "pins"


@dataclass(frozen=True, slots=True, repr=False)
class GatewayView:
    """It has no password, and nothing of the secrets in other gateways' files."""

    kind: str
    revision: int = field(default=0, compare=False)
    issued: dict[str, dict[str, Any]] = field(default_factory=dict[str, dict[str, Any]])
    """The `secret`, `table` and any `reuses` of each name that the gateway is to serve as the cluster has it."""
    refused: dict[str, str] = field(default_factory=dict[str, str])
    """The gateway's revoked credentials in hex, each with its name."""
    pins: dict[str, int] = field(default_factory=dict[str, int])
    tag_key: str = ""
    """The key of the digests that the gateway stores in the log."""
    rotated: list[str] = field(default_factory=list[str])
    """The pinned names whose secrets now come from gateways' files."""

    def as_json(self) -> dict[str, Any]:
        """The arguments of the constructor, without `rotated`, which a gateway of release 0.4.0 would reject."""
        return {name: getattr(self, name) for name in self.__slots__ if name != "rotated"}

    def since(self, base: Self) -> dict[str, Any]:
        """Like `as_json`, with only the changes of the large tables."""
        return self.as_json() | {it: changes_between(getattr(base, it), getattr(self, it)) for it in LARGE_TABLES}

    def completed(self, fields: Mapping[str, Any]) -> dict[str, Any]:
        """The `as_json` of the view that has these fields `since` this one."""
        return {**fields, **{it: with_changes(getattr(self, it), fields[it]) for it in LARGE_TABLES}}

    def refuses(self, name: str, fingerprint: str) -> bool:
        """True if this credential is revoked."""
        return credential(self.kind, name, fingerprint).hex() in self.refused

    def outdated(self) -> set[str]:
        """The names that may have been rotated rather than removed, if this gateway has no valid secret for them."""
        return {*self.rotated, *(it for it in self.refused.values() if it in self.issued or it not in self.pins)}

    def valid_issued(self) -> dict[str, dict[str, Any]]:
        """`issued`, without those that the node has refused since."""
        secrets = {name: self.issued[name]["secret"] for name in self.refused.values() if name in self.issued}
        refused = (name for name, each in secrets.items() if self.refuses(name, issued_fingerprint(self.kind, each)))
        return with_changes(self.issued, dict.fromkeys(refused))

    def differences(self, file: Mapping[str, Value]) -> list[Difference]:
        """The credentials of a gateway's file that it does not serve as the file has them."""
        refused = (
            name for name in self.refused.values() if name in file and self.refuses(name, file[name][SECRETS][0])
        )
        served: dict[str, Value | None] = dict.fromkeys(refused)
        issued = _served({name: (self.kind, each, file.get(name)) for name, each in self.issued.items()})
        taken = {value[SECRETS][0] for value in issued.values()}
        served |= {name: None for name, value in file.items() if value[SECRETS][0] in taken}  # by another name
        served |= {name: value for name, value in issued.items() if name in file}
        names = {name: f"{self.kind}/{name}" for name, value in served.items() if value != file[name]}
        return compare({names[it]: file[it] for it in names}, {names[it]: Version(served[it]) for it in names})


@DerivedTable
def _served(_: str, sources: tuple[str, dict[str, Any], Value | None]) -> Value:
    kind, issued, listed = sources
    own = {name: each for name, each in (listed or {}).items() if name != SECRETS}
    return credential_value(issued_fingerprint(kind, issued["secret"]), own | (issued["table"] or {}))


@per_kind
def _rows(name: str, entry: Entry) -> tuple[str, Entry, dict[str, Any]]:
    return name.partition("/")[2], entry, {"secret": entry.secret, "table": entry.table}


def view_of(settings: Settings, kind: str, listed: dict[str, str]) -> GatewayView:
    """The view of a gateway whose file has these names and fingerprints."""
    rows, revoked = _rows(settings, kind).values(), settings.section("revoked")
    issued = {name: each for name, entry, each in rows if entry.secret and (entry.table is not None or name in listed)}
    for full_name, count in settings.section("reuses").items():
        if full_name.startswith(f"{kind}/") and (name := full_name.partition("/")[2]) in issued:
            issued[name] = issued[name] | {"reuses": count}
    pins = {name: entry.pinned_at for name, entry, _ in rows if entry.pinned_at}
    displaced = [
        it for it, entry, _ in rows if entry.pinned_at and it in listed and listed[it] not in entry.fingerprints
    ]
    names = *displaced, *(name for name, fingerprint in listed.items() if fingerprint in revoked)
    refused = {credential(kind, name, listed[name]).hex(): name for name in names}
    rotated = sorted(name for name, entry, _ in rows if entry.pinned_at and entry.fingerprints and not entry.secret)
    return GatewayView(kind, settings.revision, issued, refused, pins, tag_key(settings, kind), rotated)
