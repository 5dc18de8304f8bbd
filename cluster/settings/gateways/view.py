"""The part of the settings that one gateway gets."""

import hmac
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from seriatim.auth._credentials import credential, issued_fingerprint
from seriatim.cluster.settings.differences import Difference, compare
from seriatim.cluster.settings.gateways.entries import credential_value, entries_of, is_refused
from seriatim.cluster.settings.planner import SECRETS, Value, Version
from seriatim.cluster.settings.sealing import keys_of
from seriatim.cluster.settings.table import Settings

POLL_S = 5.0
"""Longest wait of a gateway's poll. It bounds the time for which a gateway follows a member that is cut off."""


@dataclass(frozen=True, slots=True, repr=False)
class GatewayView:
    """It has no password, and nothing of the secrets in other gateways' files."""

    kind: str
    revision: int = field(default=0, compare=False)
    issued: dict[str, dict[str, Any]] = field(default_factory=dict[str, dict[str, Any]])
    """The `secret` and `table` of each name that the gateway is to serve as the cluster has it."""
    refused: dict[str, str] = field(default_factory=dict[str, str])
    """The gateway's revoked credentials in hex, each with its name."""
    pins: dict[str, int] = field(default_factory=dict[str, int])
    tag_key: str = ""
    """The key of the digests that the gateway stores in the log."""

    def as_json(self) -> dict[str, Any]:
        """The arguments of the constructor."""
        return {name: getattr(self, name) for name in self.__slots__}

    def refuses(self, name: str, fingerprint: str) -> bool:
        """True if this credential is revoked."""
        return credential(self.kind, name, fingerprint).hex() in self.refused

    def valid_issued(self) -> dict[str, dict[str, Any]]:
        """`issued`, without those that the node has refused since."""
        return {
            name: each
            for name, each in self.issued.items()
            if not self.refuses(name, issued_fingerprint(self.kind, each["secret"]))
        }

    def differences(self, file: Mapping[str, Value]) -> list[Difference]:
        """The credentials of a gateway's file that it does not serve as the file has them."""
        refused = (
            name for name in self.refused.values() if name in file and self.refuses(name, file[name][SECRETS][0])
        )
        served: dict[str, Value | None] = dict.fromkeys(refused)
        taken = {issued_fingerprint(self.kind, each["secret"]) for each in self.issued.values()}
        served |= {name: None for name, value in file.items() if value[SECRETS][0] in taken}  # by another name
        for name in self.issued.keys() & file.keys():
            own, issued = {it: each for it, each in file[name].items() if it != SECRETS}, self.issued[name]
            served[name] = credential_value(
                issued_fingerprint(self.kind, issued["secret"]), own | (issued["table"] or {})
            )
        names = {name: f"{self.kind}/{name}" for name in served}
        return compare({names[it]: file[it] for it in names}, {names[it]: Version(served[it]) for it in names})


def view_of(settings: Settings, kind: str, listed: dict[str, str]) -> GatewayView:
    """The view of a gateway whose file has these names and fingerprints."""
    entries = entries_of(settings, kind)
    issued = {
        name: {"secret": entry.secret, "table": entry.table}
        for name, entry in sorted(entries.items())
        if entry.secret and (entry.table is not None or name in listed)
    }
    refused = {
        credential(kind, name, fingerprint).hex(): name
        for name, fingerprint in listed.items()
        if is_refused(settings, entries.get(name), fingerprint)
    }
    pins = {name: entry.pinned_at for name, entry in entries.items() if entry.pinned_at}
    first_key = keys_of(settings)[0]  # the tags in the log outlast a rotation
    tag_key = hmac.digest(bytes.fromhex(first_key), f"{kind} tags".encode(), "sha256").hex() if first_key else ""
    return GatewayView(kind, settings.revision, issued, refused, pins, tag_key)
