from typing import final

from seriatim._core.waiter import Waiter

__all__ = ["Receiver"]

@final
class Receiver:
    """A reader of a directory's ring. Only `interrupt` may be called from another thread."""

    @staticmethod
    def open(folder: str) -> Receiver | None:
        """Return None unless a running writer has a ring that this process may read."""

    def receive(self, from_key: int, bytes_max: int) -> list[bytes] | None:
        """The consecutive messages from the first with at least this key, until they exceed `bytes_max`. Empty if there
        are none yet; None if only the files have the first.
        """

    def last_key(self) -> int: ...
    def is_closed(self) -> bool:
        """True if the writer has ended or was killed."""

    def wait(self, from_key: int, timeout_s: float) -> None:
        """Wait until the ring reaches this key or is closed, or for the finite timeout, an interrupt or a signal."""

    def interrupt(self) -> None:
        """End the current or the next `wait`."""

    def notify(self, waiter: Waiter) -> bool:
        """Wake `waiter` after each later message and at the ring's end. Idempotent. Return False if that failed."""
