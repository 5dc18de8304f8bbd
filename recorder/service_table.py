"""The services that the log records (`sequencer/src/replica/services.rs`), as a recorder passes them on."""

import json
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

Callback = tuple[int, int]
"""One call of a callback: the seq of its input, and a digest that tells the calls for that seq apart."""
DENIED_OUTPUT = 1 << 49
"""The digest of a failure that is not a callback's: the service's user may not send an output. It cannot be skipped."""


class ServiceEntry(NamedTuple):
    """One service. A copy takes it only as advice on where to start: the records in the log decide."""

    name: str
    """The name under which it first ran, which its session and its snapshots keep."""
    user: str
    """Empty for the operator."""
    new_name: str = ""
    session: int = 0
    outputs: int = 0
    is_listed: bool = False
    """False if the log has only its session, as after a copy of release 0.4.0."""
    is_retired: bool = False
    holder: str = ""
    """The host and process of the copy that is logged on, once that has logged its start."""
    version: int = 0
    """0 until a copy has logged its start."""
    version_seq: int = 0
    """That version handles the inputs after this seq."""
    start_seq: int = 0
    from_seq: int = 0
    settled_seq: int = 0
    state_seq: int = 0
    """The seq of its newest snapshot in the log; 0 for none."""
    state_part_seq: int = 0
    """The seq of that snapshot's first part."""
    state_bytes: int = 0
    failure: tuple[Callback, str] | None = None
    """The callback before which it has stopped, and the error."""
    skips: tuple[Callback, ...] = ()
    stops: tuple[int, ...] = ()
    """The seqs of its snapshots that no mark has caused."""
    reserved: tuple[str, ...] = ()

    @property
    def takeover_seq(self) -> int:
        """The seq after which its version has taken over from another; 0 for a first version."""
        return self.version_seq if self.version > 1 else 0

    @property
    def needed_seq(self) -> int | None:
        """The first seq that a new copy reads, which retention must keep; None if no copy will."""
        return None if self.is_retired or not self.version else self.state_seq or self.from_seq


class ServiceTable(NamedTuple):
    """The services after the command `seq`."""

    seq: int = 0
    entries: tuple[ServiceEntry, ...] = ()
    is_partial: bool = False
    """True if it omits another user's service that has outputs."""

    @classmethod
    def of(cls, seq: int, entries: Iterable[Mapping[str, Any]]) -> "ServiceTable":
        """Convert the result of the native replica's `services`."""
        return cls(seq, tuple(map(_entry, entries)))

    def find(self, name: str, user: str) -> ServiceEntry | None:
        """The user's service that was renamed to `name`, or else the one that began under it."""
        own = [entry for entry in self.entries if entry.user == user]
        return next((it for it in own if it.new_name == name), None) or next(
            (it for it in own if it.name == name), None
        )

    def encode(self) -> bytes:
        """The table as JSON."""
        services = [entry._asdict() for entry in self.entries]
        return json.dumps({"seq": self.seq, "services": services, "is_partial": self.is_partial}).encode()

    @classmethod
    def decode(cls, data: bytes) -> "ServiceTable":
        """Reverse `encode`. Raises ValueError."""
        try:
            content = json.loads(data)
            return cls.of(content["seq"], content["services"])._replace(is_partial=content["is_partial"])
        except (TypeError, KeyError, AttributeError) as error:
            raise ValueError(f"not a table of services: {error!r}") from None


def _entry(fields: Mapping[str, Any]) -> ServiceEntry:
    entry = ServiceEntry(**{name: value for name, value in fields.items() if name in ServiceEntry._fields})
    failure = entry.failure and (_callback(entry.failure[0]), entry.failure[1])
    skips = tuple(map(_callback, entry.skips))
    return entry._replace(failure=failure, skips=skips, stops=tuple(entry.stops), reserved=tuple(entry.reserved))


def _callback(pair: Iterable[int]) -> Callback:
    seq, digest = pair
    return seq, digest
