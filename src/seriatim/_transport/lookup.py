"""Looks up the host names in a channel without blocking."""

from seriatim._core.route import Resolver, Route
from seriatim.aeron import UnknownHostError

LOOKUP_CHECK_S = 0.002
"""The interval at which to check a lookup, if there is nothing else to do until it ends."""


class Lookup:
    """The lookup for one new connection. If it fails or is slow, the last known address is used."""

    def __init__(self, channel: str) -> None:
        self.channel = channel
        self._resolver = Resolver(channel)
        self._route: Route | None = None
        self._error = ""

    @property
    def is_done(self) -> bool:
        """True once there is a route or an error."""
        if self._route is None and not self._error:
            try:
                self._route = self._resolver.route()
            except LookupError as error:
                self._error = str(error)
        return self._route is not None or bool(self._error)

    @property
    def is_slow(self) -> bool:
        """True if other servers should not wait for this lookup any longer."""
        return not self.is_done and self._resolver.is_slow

    @property
    def has_failed(self) -> bool:
        """True if the lookup has ended without a route."""
        return self.is_done and self._route is None

    @property
    def route(self) -> Route:
        """The result. Raises UnknownHostError if there is none."""
        if not self.is_done or self._route is None:
            raise UnknownHostError(self._error or self.timeout_message)
        return self._route

    @property
    def timeout_message(self) -> str:
        """The message to report if the caller cannot wait any longer."""
        return f"the name lookup for {self.channel} has not finished"

    def confirm(self) -> None:
        """Call when the server responds, so that its other addresses get no turn."""
        self._resolver.confirm(self._route)

    def has_changed(self) -> bool:
        """Call while the server does not respond: repeats the lookup at intervals. True if the route is outdated."""
        return self._resolver.has_changed(self._route)
