"""Reading of request bodies, with a size limit and a timeout."""

import asyncio
import time

from starlette.requests import Request

from seriatim._core.http_server import BODY_BYTES_MAX
from seriatim.gateways.http.errors import HttpError

READ_TIMEOUT_S = 10.0


class BodyReader:
    """Reads request bodies. One periodic sweep enforces the timeout, which is cheaper than a timer per request."""

    def __init__(self) -> None:
        self._started_at: dict[asyncio.Task[None], float] = {}
        """Start time of each read in progress, oldest first."""

    async def read(self, request: Request) -> bytes:
        """Read the complete body. Raises HttpError if it is too large or times out."""
        task = asyncio.current_task()
        assert task is not None
        self._started_at[task] = time.monotonic()
        chunks, length = [], 0
        try:
            while True:
                message = await request.receive()
                if message["type"] == "http.disconnect":
                    raise HttpError(408, "too_slow", "the client has disconnected")
                chunks.append(message.get("body", b""))
                length += len(chunks[-1])
                if length > BODY_BYTES_MAX:
                    raise HttpError(413, "too_large", f"a request body may have at most {BODY_BYTES_MAX:,} bytes")
                if not message.get("more_body"):
                    return chunks[0] if len(chunks) == 1 else b"".join(chunks)
        except asyncio.CancelledError:
            if task in self._started_at:  # not cancelled by `cancel_timed_out`, which removes the entry
                raise
            task.uncancel()
            raise HttpError(408, "too_slow", f"the body did not arrive within {READ_TIMEOUT_S:.0f} s") from None
        finally:
            self._started_at.pop(task, None)

    def cancel_timed_out(self) -> None:
        """Cancel the reads that have timed out. Call this periodically."""
        cutoff = time.monotonic() - READ_TIMEOUT_S
        while self._started_at and (task := next(iter(self._started_at))) and self._started_at[task] < cutoff:
            del self._started_at[task]
            task.cancel()
