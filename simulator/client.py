"""`seriatim.Client` on a simulated venue. A blocking call advances virtual time instead of waiting."""

import weakref
from collections.abc import Callable
from contextlib import closing
from functools import partial
from typing import TYPE_CHECKING, Any, cast, overload

from seriatim._core import simulator as core
from seriatim.client._blocking import Client
from seriatim.client._messages import Payload, SequencedMessage
from seriatim.client._native_link import NativeLink
from seriatim.client._publishing import acknowledge_request, acknowledged_seq, encode_message, take_reply
from seriatim.client._session import SessionOrders
from seriatim.config import ClientConfig, check_time
from seriatim.engine import EventArray, Funds
from seriatim.errors import Disconnected, LogonRefused
from seriatim.schemas import RefusalReason
from seriatim.simulator._reads import INGRESS, query_funds, query_orders

if TYPE_CHECKING:
    from seriatim.simulator.venue import SimulatedVenue

TIMEOUT_S = 12.0
"""Timeout, in virtual seconds, for any wait and for the venue to settle under fast timing."""
STEPS_PER_POLL = 20
YIELD_NS = 200_000_000
"""Time for which a logon with `yields` is retried: long enough for a node to notice that the other client is gone."""


class SimulatedLink:
    """Stands in for a client's `NativeLink`."""

    def __init__(self, link: core.Link, timeout_s: float, reconnect_s: float) -> None:
        self.core, self.open, self.close = link, link.open, link.close
        fallback = "simulated:1" if link.has_fallback else None
        self.config = ClientConfig(ingress=INGRESS, fallback=fallback, timeout_s=timeout_s, reconnect_s=reconnect_s)


class SimulatedClient(Client):
    """A `seriatim.Client` on a simulated network, as returned by `SimulatedVenue.client`. Every `timeout_s` is
    in virtual seconds, and `poll` does not advance time.

    Events are received whenever virtual time passes, as if another thread were waiting for events.
    """

    def __init__(self, venue: "SimulatedVenue", place: int, **claim: Any) -> None:
        self.venue = venue
        self._index = place
        super().__init__(**claim)

    def __del__(self) -> None:
        """Do not flush pending commands: a thread that advanced virtual time would make the run nondeterministic."""

    def _new_instance(self) -> int:
        return self.venue.native.random()

    def _link_for(self, config: ClientConfig | None) -> NativeLink:  # noqa: ARG002
        venue = weakref.proxy(self.venue)  # the garbage collector cannot see a cycle through the native link
        link = core.Link(venue.native, self._index, lambda: venue._on_alarm())  # noqa: PLW0108
        return cast("NativeLink", SimulatedLink(link, venue._timing.timeout_s, venue._timing.reconnect_s))

    def _release_at_exit(self) -> bool:
        return True

    def connect(self) -> None:
        """Like `Client.connect`, but retries while the node restarts, and does nothing if already connected."""
        start_ns = self.venue.now_ns
        while self._session.is_closed:
            self._link.close()
            self._link.open()
            try:
                self._session.log_on().finish()
            except BaseException as error:
                self._link.close()
                if self.venue.has_ended or self.venue.now_ns - start_ns >= _retry_ns(error, self.config.reconnect_s):
                    raise

    def close(self) -> None:
        """Like `Client.close`. It does nothing once the venue has ended."""
        if not self.venue.has_ended:
            super().close()

    @overload
    def wait(self, timeout_s: float) -> bool: ...
    @overload
    def wait(self, condition: Callable[[], object], what: str) -> None: ...
    def wait(  # pyright: ignore[reportInconsistentOverload]
        self, condition: Callable[[], object] | float | None = None, what: str = "", *, timeout_s: float | None = None
    ) -> bool | None:
        """`wait(timeout_s)` is `Client.wait`. `wait(condition, what)` advances virtual time until `condition()` is
        true, and raises NoAnswer with the text `what` on a timeout.
        """
        if callable(condition):
            return self.venue.run_until(condition, what)
        timeout_s = condition if timeout_s is None else timeout_s
        if timeout_s is None:
            raise TypeError("wait() takes timeout_s, or condition and what")
        return super().wait(timeout_s)

    def wait_all(self) -> EventArray:
        """Like `Client.wait_all`. The result includes the events that had arrived before."""
        events = super().wait_all()
        return events if len(events) else self.poll()

    def request(
        self, topic: str, payload: Payload, *, timeout_s: float | None = None, key: str | bytes | None = None
    ) -> SequencedMessage:
        """Like `Client.request`. It skips idle time like the venue's `advance`."""
        check_time("timeout_s", timeout_s := self._timeout(timeout_s))
        message, venue = encode_message(topic, payload), self.venue
        with closing(self._session.expect_reply(topic)) as reply:
            acknowledge_request(reply, response := self.call(message, key=key))
            is_replied = partial(venue.native.has_reply, self.session, acknowledged_seq(response))
            venue._advance(timeout_s, lambda: reply.is_ready, is_replied)
            return take_reply(reply, topic, timeout_s)

    def orders(self) -> SessionOrders:
        """Like `Client.orders`."""
        return query_orders(self, lambda: self.venue._reader_link).result()

    def _funds(self, *, all_owners: bool) -> Funds:
        return query_funds(self, lambda: self.venue._reader_link, all_owners=all_owners).result()


def _retry_ns(error: BaseException, reconnect_s: float) -> float:
    """Return how long to retry the first logon after this error."""
    reason = error.reason if isinstance(error, LogonRefused) else None
    if isinstance(error, Disconnected) or reason == RefusalReason.INTAKE_STOPPED:
        return reconnect_s * 1e9
    return YIELD_NS if reason == RefusalReason.SESSION_IN_USE else 0
