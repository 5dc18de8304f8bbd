"""Queries a recorder for all FIX sessions, including disconnected sessions and those at other gateways."""

import re
from functools import lru_cache

import numpy as np

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import FINAL_REASONS, RecorderQuery
from seriatim.client._named_sessions import (
    FIX_SESSION,
    GATEWAY_SESSION,
    GATEWAYS_TRAILER,
    GatewaySession,
    decode_sessions,
    watch_trailer,
)
from seriatim.config import ClientConfig
from seriatim.gateways.fix.admission import BEGIN_STRING, SENDER_COMP_ID, TARGET_COMP_ID, Logon
from seriatim.gateways.fix.settings import VERSIONS
from seriatim.schemas import FixSessionsRequest, FollowEnd, FollowEnded

SUB_ID = re.compile(r"/(\d+)=((?:[^/]|//)+)", re.ASCII)
ROW_TYPES = {row.itemsize: row for row in (FIX_SESSION, GATEWAY_SESSION)}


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

    def __init__(self, config: ClientConfig, pool: RecorderConnectionPool, timeout_s: float, trailer: bytes) -> None:
        self._user = config.user
        self._rows, self._row_type = bytearray(), GATEWAY_SESSION
        self._query = RecorderQuery(
            config,
            "the FIX sessions",
            self._request,
            timeout_s,
            pool,
            trailer=trailer,
            is_current=trailer == GATEWAYS_TRAILER,
        )

    @property
    def watch_trailer(self) -> bytes:
        """The trailer of a query that waits for this one's result to change."""
        return watch_trailer(np.frombuffer(self._rows, self._row_type))

    def poll(self) -> list[GatewaySession] | None:
        """Return the sessions by ascending id, or None until they have arrived. Raises NoRecorder and FollowRefused."""
        for head, data in self._query.poll():
            if not isinstance(head, FollowEnded):
                if head.row_bytes not in ROW_TYPES:
                    raise self._query.refusal_error(FollowEnd.UNSUPPORTED_VERSION)
                self._row_type = ROW_TYPES[head.row_bytes]
                self._rows += data
            elif head.reason is FollowEnd.COMPLETE:
                rows = np.frombuffer(self._rows, self._row_type)
                return decode_sessions(rows[rows["name"].astype("S3") == b"FIX"])
            elif head.reason in FINAL_REASONS:
                raise self._query.refusal_error(head.reason)
        return None

    def close(self) -> None:
        """Disconnect from the recorder. Idempotent."""
        self._query.close()

    def _request(self, correlation_id: int, proof: bytes) -> FixSessionsRequest:
        self._rows = bytearray()  # a new connection starts over
        return FixSessionsRequest(correlation_id=correlation_id, proof=proof, user=self._user)
