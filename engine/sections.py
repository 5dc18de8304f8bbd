"""The argument that earlier releases required of `seriatim.sequencer.settings.session_settings`."""

from typing import Self


class Sections(bytes):
    """A snapshot's bytes. `magic` is ignored, because whatever reads them checks it."""

    def __new__(cls, snapshot: bytes | memoryview, magic: bytes) -> Self:  # noqa: ARG004
        return super().__new__(cls, snapshot)
