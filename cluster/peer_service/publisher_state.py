"""Finds the snapshots of a member's co-located publisher. The peer service offers them to the other publishers."""

from contextlib import suppress
from pathlib import Path

from seriatim.journal import JournalError
from seriatim.journal.format.layout import scan, snapshot_path
from seriatim.journal.storage.claims import readers


def publisher_snapshots(journal: Path) -> dict[int, Path]:
    """The snapshots of a publisher that reads this journal, by last block. A running publisher is preferred."""
    with suppress(JournalError, OSError):
        publishers = [reader for reader in readers(journal) if reader.claimed.who == "publisher"]
        for publisher in sorted(publishers, key=lambda reader: not reader.is_alive):
            if (folder := Path(publisher.claimed.log)).is_dir():
                return {index: snapshot_path(folder, index) for index in scan(folder).snapshots}
    return {}


def publisher_snapshot_path(journal: Path, index: int) -> Path:
    """The path of the publisher's snapshot after block `index`. Raises FileNotFoundError."""
    if (path := publisher_snapshots(journal).get(index)) is None:
        raise FileNotFoundError(f"the publisher has no snapshot after block {index}")
    return path
