"""Calls: the requests that the peer service's child process authenticates, and relays to a handler in its parent."""

import socket
import threading
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Literal, NamedTuple

from seriatim.cluster.peer_service.protocol import RESPONSE_BYTES_MAX, Fields, PeerError, receive_message, send_message
from seriatim.errors import ConfigError, NoAnswer, OperationIncomplete, OperationRefused, SeriatimError

OPERATIONS = ("transfer", "add", "remove", "upgrade")
START_TIMEOUT_S = 5.0
"""Time after which a parent that was paused ignores a call, because its caller has given up."""
HANDLER_TIMEOUT_S = 120.0
ERRORS = {error.__name__: error for error in (ConfigError, NoAnswer, OperationIncomplete, OperationRefused)}
"""The errors of a handler that its caller gets with their types. Any other becomes a PeerError."""


class Caller(NamedTuple):
    """The authenticated sender of a request."""

    kind: Literal["member", "standby", "user", "stranger"]
    node_id: int = 0
    """The id of a member or standby."""
    user: str = ""
    """The name of a user who has proved a logon key; empty for the operator."""
    roles: int = 0


class Call(NamedTuple):
    """The arguments of a handler."""

    fields: Fields
    caller: Caller


class Handler(NamedTuple):
    """Serves one kind of call, on a thread of its own."""

    serve: Callable[[Call], Fields]
    allows: Callable[[Caller], bool]


def is_member(caller: Caller) -> bool:
    """True for the holder of a member's key."""
    return caller.kind == "member"


def is_node(caller: Caller) -> bool:
    """True for the holder of a member's or a standby's key."""
    return caller.kind in ("member", "standby")


def is_administrator(caller: Caller) -> bool:
    """True for the holder of a member's key or the operator's."""
    return caller.kind == "member" or (caller.kind == "user" and not caller.user)


def relay(parent: socket.socket, name: str, call: Call, timeout_s: float = HANDLER_TIMEOUT_S) -> Fields:
    """In the child: pass a call to the parent over a new socket, and return the response."""
    own_end, parents_end = socket.socketpair()
    with own_end, suppress(OSError):
        with parents_end:
            socket.send_fds(parent, [b"call"], [parents_end.fileno()])
        own_end.settimeout(timeout_s)
        send_message(own_end, {"name": name, **call._asdict(), "until": time.monotonic() + START_TIMEOUT_S})
        return receive_message(own_end.recv_into, RESPONSE_BYTES_MAX)[0]
    return {"error": "the member does not respond"}


def serve_calls(child: socket.socket, handlers: Mapping[str, Handler]) -> None:
    """In the parent: serve relayed calls until the child exits."""
    with child, suppress(OSError):
        while (received := socket.recv_fds(child, 16, 1))[0]:
            for descriptor in received[1]:
                connection = socket.socket(fileno=descriptor)
                connection.set_inheritable(False)
                threading.Thread(target=_serve, args=(connection, handlers), name="seriatim-call", daemon=True).start()


def _serve(connection: socket.socket, handlers: Mapping[str, Handler]) -> None:
    with connection, suppress(OSError, PeerError):
        request, _ = receive_message(connection.recv_into, RESPONSE_BYTES_MAX)
        if time.monotonic() < request["until"]:
            call = Call(request["fields"], Caller(*request["caller"]))
            send_message(connection, _respond(handlers.get(request["name"]), call))


def _respond(handler: Handler | None, call: Call) -> Fields:
    if handler is None:
        return {"error": "unknown request"}
    try:
        if not handler.allows(call.caller):
            raise OperationRefused("this key does not permit the request; use the operator's or a member's")
        return handler.serve(call)
    except Exception as error:  # a malformed call must not disturb the member
        kind = next((name for name, known in ERRORS.items() if isinstance(error, known)), None)
        return {"error": str(error) if isinstance(error, SeriatimError | OSError) else repr(error), "kind": kind}
