"""The statement that a seal signs, and the text of a seal's file."""

import base64
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path

from seriatim._core.seal import MerkleTree
from seriatim.dataset.seal.keys import PublicKey, SigningKey, read_small_text
from seriatim.errors import ConfigError

TITLE, VERSION = "seriatim seal", 1
PARTS_MAX = 64
"""Maximum number of subtrees in a seal: enough to locate a change, while keeping the file at a few KiB."""


@dataclass(frozen=True, slots=True)
class Statement:
    """Everything that determines the replay of a range of blocks. Hashes are in hexadecimal."""

    journal_id: str
    blocks: range
    seqs: range
    part_roots: tuple[str, ...]
    """The Merkle root of each of `parts(blocks)`."""
    schemas: Mapping[int, str]
    """The hash of each schema version."""
    skips: Mapping[int, int]
    """The CRC of each skipped command, by seq."""
    snapshot: tuple[int, str] | None
    """For a truncated journal: the last block and the hash of the snapshot that a replay starts from."""
    sealed_at: str
    key_fingerprint: str

    @property
    def root(self) -> str:
        """The Merkle root of all blocks."""
        tree = MerkleTree()
        for root in self.part_roots:
            tree.add_subtree(bytes.fromhex(root))
        return tree.root().hex()

    def text(self) -> str:
        return _text(
            f"{TITLE} {VERSION}",
            f"journal {self.journal_id}",
            f"blocks {self.blocks.start} {self.blocks.stop - 1}",
            f"seqs {self.seqs.start} {self.seqs.stop - 1}",
            f"root {self.root}",
            *(f"part {part.start} {root}" for part, root in zip(parts(self.blocks), self.part_roots, strict=True)),
            *(f"schema {version} {digest}" for version, digest in self.schemas.items()),
            *(f"skip {seq} {crc:08x}" for seq, crc in self.skips.items()),
            *([] if self.snapshot is None else [f"snapshot {self.snapshot[0]} {self.snapshot[1]}"]),
            f"sealed {self.sealed_at}",
            f"key {self.key_fingerprint}",
        )

    def signed(self, key: SigningKey) -> str:
        """The text of the seal."""
        return self.text() + _text(f"signature {base64.b64encode(key.sign(self.text().encode())).decode()}")


def parts(blocks: range) -> list[range]:
    """Divide blocks into the subtrees that a seal lists. Their size is the least power of 2 that suffices."""
    size = 1 << ((len(blocks) - 1) // PARTS_MAX).bit_length()
    return [blocks[start : start + size] for start in range(0, len(blocks), size)]


def read_seal(path: Path, key: PublicKey) -> Statement | str:
    """Return a seal's statement, or an error message if `key` did not sign it. Raises ConfigError if the file is not a
    seal of a known version, and OSError.
    """
    lines = [line.strip() for line in read_small_text(path).strip().splitlines()]
    if not lines or not lines[0].startswith(f"{TITLE} "):
        raise ConfigError(f"{path} is not a seal; `seriatim journal seal` writes one")
    if lines[0] != f"{TITLE} {VERSION}":
        raise ConfigError(f"{path} begins with {lines[0]!r}; this version of Seriatim reads seals of version {VERSION}")
    name, _, encoded = lines.pop().partition(" ")
    try:
        signature = base64.b64decode(encoded, validate=True) if name == "signature" else b""
    except ValueError:
        signature = b""
    if key.has_signed(_text(*lines).encode(), signature):
        return _parse(lines, path)
    if f"key {key.fingerprint}" in lines or name != "signature":
        return f"the signature does not match: {path} was changed or cut short after it was signed"
    return f"{path} was not signed with this public key, whose fingerprint is {key.fingerprint}"


def _parse(lines: list[str], path: Path) -> Statement:
    def rows(name: str) -> list[list[str]]:
        return [fields[1:] for fields in map(str.split, lines) if fields[:1] == [name]]

    try:
        statement = Statement(
            journal_id=rows("journal")[0][0],
            blocks=_inclusive(rows("blocks")[0]),
            seqs=_inclusive(rows("seqs")[0]),
            part_roots=tuple(root for _, root in rows("part")),
            schemas={int(version): digest for version, digest in rows("schema")},
            skips={int(seq): int(crc, 16) for seq, crc in rows("skip")},
            snapshot=next(((int(index), digest) for index, digest in rows("snapshot")), None),
            sealed_at=rows("sealed")[0][0],
            key_fingerprint=rows("key")[0][0],
        )
        if statement.blocks and statement.text() == _text(*lines):  # this also checks the root, and finds unknown lines
            return statement
    except (ValueError, IndexError, OverflowError):
        pass
    raise ConfigError(f"{path} has a valid signature, but its statement is malformed; ask its signer for a new seal")


def _inclusive(bounds: Iterable[str]) -> range:
    first, last = map(int, bounds)
    return range(first, last + 1)


def _text(*lines: str) -> str:
    return "".join(f"{line}\n" for line in lines)
