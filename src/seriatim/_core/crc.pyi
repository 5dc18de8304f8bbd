from typing_extensions import Buffer

__all__ = ["crc32c"]

def crc32c(data: Buffer, previous: int = 0, /) -> int:
    """The CRC-32C of `data`. `previous` is the CRC of the preceding bytes."""
