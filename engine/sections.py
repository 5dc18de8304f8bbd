"""The argument that 0.3.0 and 0.4.0 required of `seriatim.sequencer.settings.session_settings`."""


class Sections(bytes):
    """A snapshot's bytes. `magic` is ignored, because whatever reads them checks it."""

    def __new__(cls, snapshot: bytes | memoryview, magic: bytes) -> "Sections":  # noqa: ARG004
        return super().__new__(cls, snapshot)
