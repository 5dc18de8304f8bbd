"""The other members' claims on this member's journal, so that truncation keeps what they have not stored yet."""

from pathlib import Path

from seriatim.journal.storage.claims import Claim


def claim_for(journal: Path, peer: int) -> Claim:
    """Open a peer's claim, creating it if there is none. Raises OSError."""
    return Claim(journal, f"member-{peer}")


class PeerClaims:
    """One claim per peer, named `member-N`. A claim's file is locked only while its peer is connected. An unlocked
    claim lapses when the disk is nearly full, and the operator can release it. It returns only when that peer
    connects, which may then have to catch up from a snapshot.
    """

    def __init__(self, journal: Path) -> None:
        self._journal = journal
        self._held: dict[int, Claim] = {}

    def update(self, peer: int, *, is_connected: bool, checkpointed: int) -> None:
        """Record that a peer has the blocks through `checkpointed` in its segments. Raises OSError."""
        claim = self._held.get(peer)
        if claim is not None and not (is_connected and claim.path.exists()):
            self._held.pop(peer).close()
        if is_connected:
            if peer not in self._held:
                self._held[peer] = claim_for(self._journal, peer)
            if checkpointed > self._held[peer].index:
                self._held[peer].advance(checkpointed)
