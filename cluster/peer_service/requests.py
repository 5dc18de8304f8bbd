"""Relays an operator's requests from the peer service's child process to its member, and the results back."""

import itertools
import json
import queue
import socket
import time

from seriatim.cluster.peer_service.protocol import Fields

OPERATIONS = ("transfer", "add", "remove", "upgrade")
TIMEOUT_S = 5.0
"""Time after which the child abandons a request. The member then ignores it too."""
NOT_RUNNING: Fields = {"refused": "the leader has changed or is hung; try again", "temporary": True}


class RequestRelay:
    """The child process's end of the relay. Thread-safe."""

    def __init__(self, parent: socket.socket) -> None:
        self._parent = parent
        self._numbers = itertools.count(1)
        self._waiting: dict[int, queue.SimpleQueue[Fields]] = {}

    def forward(self, operation: str, member_id: int) -> Fields:
        """Send a request to the member, and wait for its result. Raises OSError."""
        number, results = next(self._numbers), queue.SimpleQueue[Fields]()
        self._waiting[number] = results
        request = {"request": number, "do": operation, "member": member_id, "until": time.monotonic() + TIMEOUT_S}
        try:
            self._parent.send(json.dumps(request).encode(), socket.MSG_DONTWAIT)
            return results.get(timeout=TIMEOUT_S)
        except queue.Empty:
            return {"error": "the member does not respond"}  # the member may still be executing the request
        finally:
            del self._waiting[number]

    def deliver(self, number: int, result: Fields) -> None:
        """Pass the member's result to the thread that waits for it."""
        if results := self._waiting.get(number):
            results.put(result)
