"""Queries to a recorder. The native link connects, authenticates and fails over; see `client/src/reader.rs`."""

from collections.abc import Callable, Sequence
from contextlib import closing
from typing import Any, Generic, NamedTuple, TypeVar

import numpy as np

from seriatim._core import client as core
from seriatim._transport.discovery import addresses_of
from seriatim._transport.recorder_connection import LinkSource, RecorderConnectionPool
from seriatim.auth._follow_proof import PROOF_BYTES, Request, proof_offset
from seriatim.config import ClientConfig
from seriatim.errors import FollowRefused
from seriatim.schemas import FollowEnd, decode

T = TypeVar("T")

STEP_S = 0.05
"""The longest wait of a caller that may be told to stop."""
UNSIGNED: dict[str, Any] = {"correlation_id": 0, "proof": bytes(PROOF_BYTES)}
"""The fields of a request that the link fills in."""


class Form(NamedTuple):
    """A request as the recorders from a schema version on know it."""

    request: Request
    schema_version_min: int = 0
    trailer: bytes = b""


class Response(NamedTuple):
    """The response to a query."""

    form: int
    """The index of the form that was sent."""
    header: Any
    """The header message of the last chunk."""
    payload: bytearray

    def rows(self, what: str, *layouts: np.dtype) -> np.ndarray:
        """Return the payload in that one of the `layouts` which the recorder has sent. Raises FollowRefused."""
        if (row := next((each for each in layouts if each.itemsize == self.header.row_bytes), None)) is None:
            message = f"a recorder sends {what} in another format; install the same release on both sides"
            raise FollowRefused(message, FollowEnd.UNSUPPORTED_VERSION)
        return np.frombuffer(self.payload, row)


class LinkRead(Generic[T]):
    """A read over a link of `pool`, or else over its own. It begins with its first use, and again after `close`."""

    def __init__(
        self, config: ClientConfig, pool: LinkSource | None, start: Callable[[core.Link], "core.Read[T]"]
    ) -> None:
        self._config, self._pool, self._start = config, pool, start
        self._own_pool = RecorderConnectionPool()
        self._read: core.Read[T] | None = None

    @property
    def _running(self) -> "core.Read[T]":
        if self._read is None:
            link = None if self._pool is None else self._pool.link_for(self._config)
            self._read = self._start(link or self._own_pool.link_for(self._config))
        return self._read

    def poll(self, *, receives: bool = True) -> T | None:
        """Return the next output, if there is one. An error closes the read."""
        try:
            return self._running.poll() if receives else self._running.take()
        except BaseException:
            self.close()
            raise

    def wait(self) -> None:
        """Block until the next poll is due, for at most `STEP_S`."""
        if self._read is not None:
            self._read.wait(STEP_S)

    def result(self, check: Callable[[], None] = lambda: None) -> T:
        """Block until the first output, and close. `check` may raise to end the wait."""
        with closing(self):
            while (output := self.poll()) is None:
                check()
                self.wait()
            return output

    def close(self) -> None:
        """End the read. Idempotent."""
        read, self._read = self._read, None
        if read is not None:
            read.close()
            self._own_pool.close()


class RecorderQuery:
    """A non-blocking query, in the first of the `forms` that a recorder knows. `what` names the data in errors.

    It must complete within `config.timeout_s`. With `outage_s` it waits for as long as a recorder responds, and for
    that time while none does. It fails over to the next recorder when one is unreachable, lacks the data, or lags.

    A query that `is_current` reflects all that a cluster has acknowledged before it began: it first asks the leader for
    its seq. That takes a commit, so periodic queries do without it. With `asks_node`, it also asks a node that is not
    known as a cluster's: a `relaxed` one acknowledges commands before its journal has them.
    """

    def __init__(
        self,
        config: ClientConfig,
        what: str,
        forms: Sequence[Form],
        pool: LinkSource | None = None,
        *,
        is_current: bool = True,
        asks_node: bool = False,
        outage_s: float | None = None,
    ) -> None:
        def start(link: core.Link) -> "core.Read[tuple[int, bytes, bytearray]]":
            encoded = [
                (it.schema_version_min, it.request.encode(), proof_offset(it.request), it.trailer) for it in forms
            ]
            freshness = "node" if is_current and (asks_node or addresses_of(config).is_cluster) else "cluster"
            timeout_s = config.timeout_s if outage_s is None else outage_s
            return link.READ.query(
                link, what, encoded, freshness if is_current else "recorded", timeout_s, outage_s is not None
            )

        self._read = LinkRead(config, pool, start)
        self.wait, self.close = self._read.wait, self._read.close

    def poll(self) -> Response | None:
        """Return the response once it is complete. Raises NoRecorder, NoAnswer and FollowRefused."""
        if (output := self._read.poll()) is None:
            return None
        self.close()
        return _response(*output)

    def result(self, check: Callable[[], None] = lambda: None) -> Response:
        """Like `poll`, but it blocks. `check` may raise to end the wait."""
        return _response(*self._read.result(check))


def _response(form: int, header: bytes, payload: bytearray) -> Response:
    return Response(form, decode(header), payload)
