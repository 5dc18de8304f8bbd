"""Errors of the engine's Python API. An invalid command is not an error: it produces a `Rejected` event."""

from seriatim._common.base_error import SeriatimError


class EngineError(SeriatimError):
    """Base class of the engine's errors."""


class FieldOutOfRangeError(EngineError, ValueError):
    """A value does not fit its command field or argument. Nothing was executed."""

    def __init__(self, field: str, value: object, takes: str) -> None:
        super().__init__(f"invalid value {value!r} for {field!r}: expected {takes}")
        self.field = field
        self.value = value


class InstrumentLookupError(EngineError, LookupError):
    """No instrument has this symbol or id, or several have."""


class ArrayError(EngineError, ValueError):
    """An array has the wrong dtype, shape or flags. Nothing was executed."""


class SnapshotError(EngineError, ValueError):
    """The bytes are not a valid engine snapshot. The message gives the section and offset."""


class EngineFault(EngineError, RuntimeError):
    """The native engine has panicked and refuses all further calls. Rebuild it by replaying the commands, and report
    the message as a bug.
    """
