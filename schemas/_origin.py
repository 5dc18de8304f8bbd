"""Separates a logged command from its `Origin`, which lies between the fixed fields and any variable-length ones."""

from seriatim.schemas.messages import MessageHeader, Origin

_HEADER_BYTES = MessageHeader.BLOCK_LENGTH
_ORIGIN_TEMPLATE = Origin.TEMPLATE_ID.to_bytes(2, "little")


def split_origin(body: bytes) -> tuple[bytes, bytes]:
    """Return the command as plain SBE, and its `Origin`, which is empty if there is none."""
    start = _HEADER_BYTES + int.from_bytes(body[:2], "little")
    if len(body) < start + _HEADER_BYTES or not body.startswith(_ORIGIN_TEMPLATE, start + 2):
        return body, b""
    end = start + _HEADER_BYTES + int.from_bytes(body[start : start + 2], "little")
    return body[:start] + body[end:], body[start:end]
