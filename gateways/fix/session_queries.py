"""Non-blocking recorder queries for the clients' events and checkpoints."""

from collections import deque
from collections.abc import Collection

from seriatim._core.fix import Gateway, Request
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.client.checkpoint import CheckpointQuery
from seriatim.client.history import SessionHistory
from seriatim.config import ClientConfig
from seriatim.errors import PositionGone, SeriatimError

RUNNING_MAX = 8
"""Maximum number of clients that catch up at once. Each holds a connection to the recorder."""


class SessionQueries:
    """Runs each client's requests in order, and delivers the results to `gateway`."""

    def __init__(self, config: ClientConfig, pool: RecorderConnectionPool, gateway: Gateway) -> None:
        self._config, self._pool, self._gateway = config, pool, gateway
        self._requests: dict[int, deque[Request.Events | Request.Checkpoint]] = {}
        self._histories: dict[int, SessionHistory] = {}
        self._checkpoints: dict[int, CheckpointQuery] = {}

    @property
    def waiting_clients(self) -> Collection[int]:
        """The clients that have a pending request."""
        return self._requests.keys()

    def set_config(self, config: ClientConfig) -> None:
        """Use these settings for further queries."""
        self._config = config

    def add(self, request: Request.Events | Request.Checkpoint) -> None:
        """Queue a request."""
        self._requests.setdefault(request.client, deque()).append(request)

    def poll(self) -> None:
        """Advance the oldest request of the first few clients. A client whose request fails is disconnected."""
        for client, requests in list(self._requests.items())[:RUNNING_MAX]:
            try:
                if self._poll_request(requests[0]):
                    requests.popleft()
            except SeriatimError as error:
                self._gateway.refuse(client, f"the session's events cannot be read from a recorder: {error}")
                requests.clear()
            if not requests:
                self.cancel(client)

    def cancel(self, client: int) -> None:
        """Drop a client's requests."""
        self._requests.pop(client, None)
        if history := self._histories.pop(client, None):
            history.close()
        if query := self._checkpoints.pop(client, None):
            query.close()

    def close(self) -> None:
        """Drop all requests."""
        for client in list(self._requests):
            self.cancel(client)

    def _poll_request(self, request: Request.Events | Request.Checkpoint) -> bool:
        """Return True once the request is complete."""
        return self._poll_events(request) if isinstance(request, Request.Events) else self._poll_checkpoint(request)

    def _poll_events(self, request: Request.Events) -> bool:
        client = request.client

        def deliver(first: int, rows: memoryview, commands: memoryview) -> None:
            self._gateway.deliver_events(client, request.session, first, self._histories[client].epoch, rows, commands)

        if client not in self._histories:
            span = request.session, request.first, request.last
            self._histories[client] = SessionHistory(self._config, *span, deliver, lines=self._pool)
        try:
            if not self._histories[client].poll():
                return False
        except PositionGone:
            self._gateway.report_events_gone(client, request.session, request.first)
        self._histories.pop(client).close()
        return True

    def _poll_checkpoint(self, request: Request.Checkpoint) -> bool:
        client = request.client
        if client not in self._checkpoints:
            self._checkpoints[client] = CheckpointQuery(self._config, request.session, request.event, lines=self._pool)
        if (checkpoint := self._checkpoints[client].poll()) is None:
            return False
        self._checkpoints.pop(client).close()
        self._gateway.deliver_checkpoint(client, request.session, request.event, checkpoint.data)
        return True
