"""The exceptions of the Aeron bindings, which carry Aeron's own messages."""

from seriatim._common.base_error import SeriatimError
from seriatim.aeron._library import ffi, lib


class AeronError(SeriatimError):
    """Base class of all Aeron errors. ``code`` is Aeron's error code or errno, or None for errors of the bindings."""

    def __init__(self, message: str, code: int | None = None) -> None:
        super().__init__(message)
        self.code = code


class ConfigurationError(AeronError, ValueError):
    """A setting or argument that Aeron would refuse, found before Aeron sees it."""


class ClosedError(AeronError):
    """The object, or its client, was closed."""


class ForkedError(ClosedError):
    """The object was created before ``os.fork``; the child must open its own."""


class BusyError(AeronError):
    """The subscription is already being polled, by another thread or further up the stack."""


class DriverActiveError(AeronError):
    """A media driver is running in this directory."""


class DriverDeniedError(AeronError):
    """This user may not write to the media driver's directory."""


class DriverTimeoutError(AeronError):
    """There is no media driver, or it has stopped responding."""


class ClientTimeoutError(AeronError):
    """The driver has timed this client out and closed its resources."""


class ConductorServiceTimeoutError(AeronError):
    """The client's conductor did no work for longer than the liveness timeout.

    A pause of a second or more does not count. If the driver ran meanwhile, it reports `ClientTimeoutError` instead.
    """


class BufferFullError(AeronError):
    """The command buffer to the conductor or to the driver is full."""


class IllegalStateError(AeronError):
    """The client has stopped after an error and must be closed."""


class RegistrationError(AeronError):
    """The driver refused a publication, subscription, counter or destination."""


class InvalidChannelError(RegistrationError):
    """The driver could not use the channel URI."""


class ChannelEndpointError(RegistrationError):
    """A socket could not be opened: the address is in use or not local."""


class UnknownHostError(RegistrationError):
    """A host name in the channel could not be resolved."""


class NotSupportedError(RegistrationError):
    """The driver does not support the request."""


class TemporarilyUnavailableError(RegistrationError):
    """The driver was still closing the channel's previous user when the timeout passed."""


class StorageSpaceError(RegistrationError):
    """The driver's directory has no space for the log buffers."""


class ImageRejectedError(AeronError):
    """A subscriber rejected the image."""


class PublicationRevokedError(AeronError):
    """The publication was revoked."""


class MaxPositionExceededError(AeronError):
    """The publication has reached the end of its position space and must be replaced."""


class MessageTooLongError(AeronError, ValueError):
    """The message is longer than the publication or the batch allows."""


class ClaimLostError(AeronError):
    """A claim was held for so long that the driver unblocked it; its message was not sent."""


class NotOfferedError(AeronError):
    """A refused claim was used. The claim's ``result`` has the reason for the refusal."""


_BY_CODE: dict[int, type[AeronError]] = {
    1: InvalidChannelError,
    2: RegistrationError,
    3: RegistrationError,
    4: ChannelEndpointError,
    5: RegistrationError,
    6: RegistrationError,
    7: RegistrationError,
    8: NotSupportedError,
    9: UnknownHostError,
    10: TemporarilyUnavailableError,
    11: RegistrationError,
    12: StorageSpaceError,
    13: ImageRejectedError,
    14: PublicationRevokedError,
    1000: DriverTimeoutError,
    1001: ClientTimeoutError,
    1002: ConductorServiceTimeoutError,
    1003: BufferFullError,
    1004: BufferFullError,
    1005: IllegalStateError,
    1006: IllegalStateError,
}
FATAL = (DriverTimeoutError, ClientTimeoutError, ConductorServiceTimeoutError, IllegalStateError)


def error_of(code: int, text: str, context: str = "") -> AeronError:
    """The exception for one of Aeron's codes (1 to 14 from the driver, 1000 to 1006 from the client)."""
    message = f"{context}: {text.strip()}" if context else text.strip()
    return _BY_CODE.get(code, AeronError)(message, code)


def last_error(context: str) -> AeronError:
    """The exception for the last failure of a C call in this thread."""
    code: int = lib.aeron_errcode()
    text: str = ffi.string(lib.aeron_errmsg()).decode(errors="replace")
    return error_of(-code, text, context) if code < 0 else AeronError(f"{context}: {text.strip()}", code)


def check(result: int, context: str) -> int:
    """Return a C call's result, or raise its error."""
    if result < 0:
        raise last_error(context)
    return result
