"""Queries a recorder for all FIX sessions, including disconnected sessions and those at other gateways."""

import re
from functools import lru_cache
from typing import NamedTuple

import numpy as np

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import FINAL_REASONS, RecorderQuery
from seriatim.client._named_sessions import FIX_SESSION
from seriatim.config import ClientConfig
from seriatim.gateways.fix.admission import BEGIN_STRING, SENDER_COMP_ID, TARGET_COMP_ID, Logon
from seriatim.gateways.fix.settings import VERSIONS
from seriatim.schemas import FixSessionsRequest, FollowEnd, FollowEnded

SUB_ID = re.compile(r"/(\d+)=((?:[^/]|//)+)", re.ASCII)


class FixSession(NamedTuple):
    """A FIX session as recorded in the log."""

    session: int
    is_connected: bool
    last_event: int
    next_in: int
    next_out: int
    name: str
    owner: str
    """The venue user. Names are unique only within a user."""


@lru_cache(maxsize=16_384)
def parse_session_name(name: str, target: str) -> Logon | None:
    """Parse a session's name into its logon fields. Return None if it is not a session with the venue `target`."""
    version, _, rest = name.partition(":")
    comp_id, _, sub_ids = rest.partition(f"->{target}")
    fields = {int(tag): value.replace("//", "/") for tag, value in SUB_ID.findall(sub_ids)}
    logon = Logon(fields | {BEGIN_STRING: version, SENDER_COMP_ID: comp_id, TARGET_COMP_ID: target}, "")
    return logon if version in VERSIONS and logon.name == name else None


class SessionListQuery:
    """A non-blocking query for the FIX sessions that the gateway's user may log on to."""

    def __init__(self, config: ClientConfig, pool: RecorderConnectionPool, timeout_s: float) -> None:
        self._user = config.user
        self._rows = bytearray()
        self._query = RecorderQuery(config, "the FIX sessions", self._request, timeout_s, pool)

    def poll(self) -> list[FixSession] | None:
        """Return the sessions by ascending id, or None until they have arrived. Raises NoRecorder and FollowRefused."""
        for head, data in self._query.poll():
            if not isinstance(head, FollowEnded):
                if head.row_bytes != FIX_SESSION.itemsize:
                    raise self._query.refusal_error(FollowEnd.UNSUPPORTED_VERSION)
                self._rows += data
            elif head.reason is FollowEnd.COMPLETE:
                rows = np.frombuffer(self._rows, FIX_SESSION).tolist()
                return [
                    FixSession(
                        session,
                        bool(is_connected),
                        last_event,
                        next_in,
                        next_out,
                        name.decode(errors="replace"),
                        owner.decode(),
                    )
                    for session, is_connected, last_event, next_in, next_out, name, owner in rows
                ]
            elif head.reason in FINAL_REASONS:
                raise self._query.refusal_error(head.reason)
        return None

    def close(self) -> None:
        """Disconnect from the recorder. Idempotent."""
        self._query.close()

    def _request(self, correlation_id: int, proof: bytes) -> FixSessionsRequest:
        self._rows = bytearray()  # a new connection starts over
        return FixSessionsRequest(correlation_id=correlation_id, proof=proof, user=self._user)
