__all__ = ["is_locked", "lock", "remove_dead"]

def lock(path: str) -> int:
    """Take the lock of a driver's directory, until the returned descriptor is closed. Raises OSError."""

def is_locked(path: str) -> bool | None:
    """True if the driver's process exists; None for a driver that takes no lock, such as Aeron's own programs."""

def remove_dead(parent: str, prefix: str) -> None:
    """Remove this user's directories with this prefix whose drivers were killed, because they hold memory."""
