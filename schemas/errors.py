"""Errors of encoding and decoding."""

from seriatim._common.base_error import SeriatimError


class CodecError(SeriatimError, ValueError):
    """Malformed bytes, or a value that a message cannot hold.

    `message` and `field` are the Python names (`NewOrder`, `cl_ord_id`), and `offset` is in bytes from the start of the
    buffer. Each is None if it does not apply.
    """

    def __init__(
        self, reason: str, *, message: str | None = None, field: str | None = None, offset: int | None = None
    ) -> None:
        self.reason = reason
        self.message = message
        self.field = field
        self.offset = offset
        position = ".".join(part for part in (message, field) if part)
        location = f"{position} at byte {offset}" if position and offset is not None else position
        super().__init__(f"{location}: {reason}" if location else reason)


class TruncatedError(CodecError):
    """A header, block, group or var-data extends past the end of the buffer."""


class UnknownTemplateError(CodecError):
    """The header's template is not in the schema, or is not the one that the caller expected."""


class WrongSchemaError(CodecError):
    """The header carries the id of another schema."""


class BlockTooShortError(CodecError):
    """The blockLength is too small for the fields of the message's version."""


class BadValueError(CodecError):
    """A field has an invalid value, such as an unknown enum value or text in another encoding."""


class EncodeError(CodecError):
    """A value cannot be encoded: it is out of range, too long, missing, or equal to the field's null value."""
