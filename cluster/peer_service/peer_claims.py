"""Retention claims that stop this member from truncating blocks that other members and standbys still need."""

import threading
import time
from pathlib import Path

from seriatim.journal.format.layout import claim_path
from seriatim.journal.storage.claims import Claim

STANDBY_SILENCE_S = 5.0
"""Time without a request after which a standby counts as disconnected."""


def claim_for(journal: Path, peer: int, kind: str = "member") -> Claim:
    """Open a peer's claim, creating it if there is none. Raises OSError."""
    return Claim(journal, f"{kind}-{peer}")


class PeerClaims:
    """One claim per peer, named `member-N`. A claim's file is locked only while its peer is connected. An unlocked
    claim lapses when the disk is nearly full, and the operator can release it. It is recreated only when the peer
    reconnects, and the peer may then have to catch up from a snapshot.
    """

    def __init__(self, journal: Path, kind: str = "member") -> None:
        self._journal, self._kind = journal, kind
        self._held: dict[int, Claim] = {}
        self._released: set[int] = set()

    def release_removed(self, members: set[int], last_id: int) -> None:
        """Delete the claims of removed members: ids 1 to `last_id` that are not in `members`. Raises OSError."""
        self.release(set(range(1, last_id + 1)) - members)

    def release(self, removed: set[int]) -> None:
        """Delete the claims of these peers for good. Raises OSError."""
        for peer in removed - self._released:
            self.update(peer, is_connected=False, checkpointed=0)
            claim_path(self._journal, f"{self._kind}-{peer}").unlink(missing_ok=True)
        self._released = removed

    def update(self, peer: int, *, is_connected: bool, checkpointed: int) -> None:
        """Record that a peer has the blocks through `checkpointed` in its segments. Raises OSError."""
        claim = self._held.get(peer)
        if claim is not None and not (is_connected and claim.path.exists()):
            self._held.pop(peer).close()
        if is_connected and peer not in self._released:
            if peer not in self._held:
                self._held[peer] = claim_for(self._journal, peer, self._kind)
            if checkpointed > self._held[peer].index:
                self._held[peer].advance(checkpointed)


class StandbyClaims:
    """The claims `standby-N`, which standbys keep by sending renewals. Thread-safe."""

    def __init__(self, journal: Path) -> None:
        self._claims = PeerClaims(journal, "standby")
        self._renewed_at: dict[int, float] = {}
        self._lock = threading.Lock()

    def renew(self, standby: int, index: int) -> None:
        """Record that a standby has the blocks through `index`. Raises OSError."""
        with self._lock:
            self._renewed_at[standby] = time.monotonic()
            self._claims.update(standby, is_connected=True, checkpointed=index)

    def release(self, removed: list[int]) -> None:
        """Delete the claims of removed standbys. Raises OSError."""
        with self._lock:
            self._claims.release(set(removed))

    def unlock_silent(self) -> None:
        """Unlock the claims that were not renewed, so that they can lapse or be released."""
        with self._lock:
            for standby, renewed_at in list(self._renewed_at.items()):
                if time.monotonic() - renewed_at > STANDBY_SILENCE_S:
                    del self._renewed_at[standby]
                    self._claims.update(standby, is_connected=False, checkpointed=0)
