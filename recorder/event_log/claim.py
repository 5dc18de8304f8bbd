"""A reader's claim on an event log, which holds back the log's truncation. See `journal.storage.claims`."""

from contextlib import suppress
from pathlib import Path

from seriatim._common.closeable import Closeable
from seriatim._common.log import Log
from seriatim.journal.storage.claims import Claim, claim_name

log = Log("seriatim.follow")


class LogClaim(Closeable):
    """Keeps the part of the event log in `folder` that a reader still needs. A context manager.

    `who` names the reader and is part of a file name. `location`, such as a database's address, distinguishes readers
    with the same name. A new claim holds the whole log. It stays in effect after `close`, until an operator releases it
    or the disk is nearly full.

    If the directory is not writable or another process has the same claim, this logs a warning and has no effect.
    """

    def __init__(self, folder: Path | str, who: str, location: str = "") -> None:
        self.name = claim_name(who, location) if location else who
        """The name that `seriatim top` shows and `seriatim journal truncate --release` takes."""
        self._claim: Claim | None = None
        try:
            self._claim = Claim(Path(folder), self.name)
        except OSError as error:
            log.warning("no claim on the event log, which may be truncated before it is read", error=str(error))

    def advance(self, seq: int) -> None:
        """Record that the reader needs `seq` and everything after it. The claim may move backwards."""
        if self._claim is not None and self._claim.index != seq - 1:
            with suppress(OSError):  # on a full disk the previous position stays in effect
                self._claim.advance(seq - 1)

    def close(self) -> None:
        """Unlock the claim, which stays in effect. Idempotent."""
        if self._claim is not None:
            self._claim.close()
            self._claim = None
