"""The error messages of C functions."""

from seriatim._native import ffi, lib


def error_message() -> str:
    """The error message of this thread's last failed native call."""
    message = ffi.string(lib.seriatim_error_message())
    assert isinstance(message, bytes)
    return message.decode()
