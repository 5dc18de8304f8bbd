"""Base class of the objects that a client creates."""

from typing import Any

from seriatim._common.closeable import Closeable
from seriatim.aeron._gate import Gate


class ClientResource(Closeable):
    """A publication, subscription, image or counter, whose gate keeps it from being freed during a call. As a context
    manager it closes on exit.
    """

    _gate: Gate

    @property
    def pointer(self) -> Any:
        """Aeron's own pointer, for native code; valid until :meth:`close`."""
        with self._gate as resource:
            return resource

    @property
    def gate(self) -> Any:
        """The ``seriatim_gate_t *``, with which native code can keep the object open."""
        return self._gate.pointer

    @property
    def closed(self) -> bool:
        """True if the resource was closed, directly or with its client."""
        return self._gate.closed

    def close(self) -> None:
        """Close the resource. Idempotent, and safe inside a handler."""
        self._gate.close()
