"""Remembers who has held each owner of a node's or a gateway's credentials.

A restore takes back the log, but not the settings files. This record stays with those files, so it can still tell a
rotated secret from that of a stranger under a reused name. Without it, the engine goes by the log alone.
"""

import json
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import NamedTuple

from seriatim._common.atomic_files import SECRET, write_file
from seriatim._common.deltas import changes_between
from seriatim._common.log import Log
from seriatim._common.throttled_log import ThrottledLog
from seriatim.auth._credentials import digest_of

log = Log("seriatim.auth")

FORMAT_VERSION = 1
SECRETS_KEPT = 16
IS_SUCCESSOR, REUSES_MAX, ID_BYTES, HASH_BYTES = 0x80, 0x7F, 7, 8
"""The layout of a `SecretDigest`; see `engine/src/venue/credentials.rs`."""


class Secret(NamedTuple):
    """The secret that leads to an owner."""

    text: str
    salt: str = ""
    """Without it, the log confirms no guess of the secret."""
    reuses: int = 0
    """How often the venue's settings have added the name after a removal, which this process may have missed."""


class _Held(NamedTuple):
    fingerprint: str
    holder: int
    """0 for an owner's first holder."""
    id: str
    """Shared by the secrets that are known to be rotations of one another."""


@dataclass
class _History:
    secrets: list[_Held] = field(default_factory=list)
    """In the order of their last listing."""
    is_listed: bool = False
    reuses: int = 0


class Holders:
    """Stored in `ANCHOR-holders.json`; without an anchor it lasts for one run. A process that can miss a removal while
    it runs must not claim that it `sees_rotations`.
    """

    def __init__(self, anchor: Path | None, *, sees_rotations: bool = True) -> None:
        self._file = anchor and Path(f"{anchor}-holders.json")
        self._sees_rotations, self._is_changed = sees_rotations, False
        self._histories: dict[str, _History] = {}
        self._listed: Mapping[str, Secret] = {}
        self._failures = ThrottledLog("seriatim.auth")
        self.gateway = 0
        """The id under which the log has this gateway's clients."""
        try:
            if self._file and self._file.exists():
                self._read(self._file)
        except (OSError, ValueError, LookupError, TypeError, AttributeError) as error:
            log.warning(
                "the record of reused names is ignored; restore or delete it", file=str(self._file), error=str(error)
            )
            self._file, self._histories = None, {}

    def _read(self, file: Path) -> None:
        stored = json.loads(file.read_bytes())
        if stored["format"] != FORMAT_VERSION:
            raise ValueError("a later release has written it")
        for owner, (secrets, is_listed, reuses) in stored["owners"].items():
            held = [_Held(str(each), int(holder), bytes.fromhex(id_).hex()) for each, holder, id_ in secrets]
            if any(len(each.id) != 2 * ID_BYTES for each in held):
                raise ValueError(f"the entry of {owner} is damaged")
            self._histories[owner] = _History(held, bool(is_listed and held), int(reuses))
        self.gateway = int(stored["gateway"])

    def update(self, listed: Mapping[str, Secret], *, is_complete: bool = True) -> None:
        """Note the secret of each owner. Unless the list `is_complete`, only owners of this run count as removed."""
        for owner in (self._histories if is_complete else self._listed).keys() - listed.keys():
            self._is_changed |= self._histories[owner].is_listed
            self._histories[owner].is_listed = False
        known = cache(lambda: {each.fingerprint for history in self._histories.values() for each in history.secrets})
        for owner, secret in changes_between(self._listed, listed).items():
            if secret is not None:
                self._add(owner, secret, known)
        self._listed = listed

    def _add(self, owner: str, secret: Secret, known: Callable[[], set[str]]) -> None:
        before, fingerprint = self._histories.get(owner), _fingerprint(secret)
        earlier = before.secrets if before else []
        if (held := next((each for each in earlier if each.fingerprint == fingerprint), None)) is None:
            held = _Held(fingerprint, 0, _hash(secret.salt, owner, fingerprint)[:ID_BYTES].hex())
            # Another owner's secret is no rotation either: a restore can undo the renaming of an API key.
            if before and (not before.is_listed or secret.reuses > before.reuses or fingerprint in known()):
                held = held._replace(holder=1 + max((each.holder for each in earlier), default=0))
            elif before and owner in self._listed and self._sees_rotations:
                held = earlier[-1]._replace(fingerprint=fingerprint)
            elif before:  # the record may be an old copy, so it vouches for no change between two runs
                held = held._replace(holder=earlier[-1].holder)
        secrets = [*(each for each in earlier if each != held), held][-SECRETS_KEPT:]
        self._histories[owner] = _History(secrets, is_listed=True, reuses=secret.reuses)
        self._is_changed |= self._histories[owner] != before

    def add_departed(self, owners: Iterable[str]) -> None:
        """Note owners whose holders had left before this record began."""
        for owner in set(owners) - self._histories.keys():
            self._histories[owner], self._is_changed = _History(), True

    def forget_departed(self, owner: str) -> None:
        """Undo `add_departed`, for an owner whose holder has returned."""
        if self._histories.get(owner) == _History():
            del self._histories[owner]

    def forget_predecessors(self, owner: str) -> None:
        """Make a listed owner's holder its first one."""
        history = self._histories[owner]
        history.secrets, self._is_changed = [history.secrets[-1]._replace(holder=0)], True

    def would_return(self, owner: str, secret: Secret) -> bool:
        """True if this secret has held an owner that is not listed now."""
        history = self._histories.get(owner, _History())
        return not history.is_listed and any(each.fingerprint == _fingerprint(secret) for each in history.secrets)

    def is_successor(self, owner: str) -> bool:
        """True if a listed owner has had another holder before."""
        return owner in self._listed and self._histories[owner].secrets[-1].holder > 0

    def digest(self, owner: str) -> bytes:
        """The `SecretDigest` of a listed owner."""
        return self._digest(owner, self._histories[owner].secrets[-1])

    def digests_of_others(self, owner: str, logged: bytes = b"") -> list[bytes]:
        """Those of its other holders. They include `logged` if that is one of theirs, with whatever salt."""
        *earlier, last = self._histories[owner].secrets
        others, logged_id = [each for each in earlier if each.holder != last.holder], holder_id(logged)
        own = (self._digest(owner, each) for each in (*earlier, last) if others and each.holder == last.holder)
        if any(logged.endswith(each[-HASH_BYTES:]) for each in own):
            logged_id = ""  # another gateway has seen a rotation where this one saw a revocation
        return [logged if each.id == logged_id else self._digest(owner, each) for each in others]

    def _digest(self, owner: str, held: _Held) -> bytes:
        _, salt, reuses = self._listed[owner]
        first = min(reuses, REUSES_MAX) | (IS_SUCCESSOR if held.holder else 0)
        return bytes([first]) + bytes.fromhex(held.id) + _hash(salt, owner, held.fingerprint)

    def set_gateway(self, gateway: int) -> None:
        """Note a new value of `gateway`."""
        self._is_changed |= gateway != self.gateway and bool(self._histories)
        self.gateway = gateway

    def save(self) -> None:
        """Write the record if it has changed. A failure is only logged, because settings may be read-only."""
        if self._file is None or not self._is_changed:
            return
        owners = {owner: (each.secrets, each.is_listed, each.reuses) for owner, each in self._histories.items()}
        try:
            write_file(
                self._file, json.dumps({"format": FORMAT_VERSION, "gateway": self.gateway, "owners": owners}), SECRET
            )
            self._is_changed = False
        except OSError as error:
            self._failures.warning(
                "the record of reused names lasts only for this run; let this process write it",
                file=str(self._file),
                error=error.strerror,
            )


def holder_id(digest: bytes) -> str:
    """The holder's id in a `SecretDigest`."""
    return digest[1 : 1 + ID_BYTES].hex()


def with_reuses_of(present: bytes, digest: bytes) -> bytes:
    """A `SecretDigest` with the count of reuses of the `present` one."""
    return present[:1] + digest[1:]


def _fingerprint(secret: Secret) -> str:
    return digest_of("held", secret.text)[:16].hex()


def _hash(salt: str, owner: str, fingerprint: str) -> bytes:
    return digest_of("secret", salt, owner, fingerprint)[:HASH_BYTES]
