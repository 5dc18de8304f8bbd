"""The `ACCT` section: the numbers of named accounts."""

from seriatim.engine.accounts import candidates
from seriatim.engine.reference.snapshot.packing import SectionReader, pack
from seriatim.engine.state.timetable import name_of

ENTRY = "I16s32s"


def write(names: dict[tuple[str, bytes], int]) -> bytes:
    """Serialise the numbers, which are given by owner and digest."""
    entries = {(number, owner.encode("latin-1")): digest for (owner, digest), number in names.items()}
    return pack("I", len(entries)) + b"".join(pack(ENTRY, *key, digest) for key, digest in sorted(entries.items()))


def read(reader: SectionReader) -> dict[tuple[str, bytes], int]:
    """The inverse of `write`."""
    names = {}
    for _ in range(*reader.take("I")):
        number, owner, digest = reader.take(ENTRY)
        reader.check(number in candidates(digest), "an account number that its name cannot have")
        names[name_of(owner), digest] = number
    return names
