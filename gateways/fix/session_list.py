"""Queries a recorder for FIX sessions, including disconnected sessions and those at other gateways."""

import re
from collections.abc import Collection
from functools import lru_cache

import numpy as np

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import FINAL_REASONS, RecorderQuery
from seriatim.client._named_sessions import (
    FIX_SESSION,
    GATEWAY_SESSION,
    GatewaySession,
    SessionsRequest,
    checksum_of,
    decode_sessions,
    prefix_pages,
)
from seriatim.config import ClientConfig
from seriatim.gateways.fix.admission import BEGIN_STRING, SENDER_COMP_ID, TARGET_COMP_ID, Logon
from seriatim.gateways.fix.settings import VERSIONS
from seriatim.schemas import FollowEnd, FollowEnded, GatewaySessionsRequest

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


def client_prefixes(comp_id: str, target: str) -> list[str]:
    """Return the prefixes that select a client's sessions, with any version, sub ids and user."""
    return [f"{version}:{comp_id}->{target}" for version in VERSIONS]


class SessionListQuery:
    """A non-blocking query for the FIX sessions that the gateway's user may log on to: all, or at least those with one
    of the `prefixes`. With the `checksum` of an earlier query, it waits for the result to change.
    """

    def __init__(
        self,
        config: ClientConfig,
        pool: RecorderConnectionPool,
        timeout_s: float,
        prefixes: Collection[str],
        checksum: int | None,
    ) -> None:
        self._make = SessionsRequest(config.user, prefix_pages(prefixes or ["FIX"], 1)[0], checksum)
        self._rows, self._row_type = bytearray(), GATEWAY_SESSION
        self._query = RecorderQuery(config, "the FIX sessions", self._request, timeout_s, pool, **self._make.options())

    @property
    def checksum(self) -> int:
        """The checksum of the result."""
        return checksum_of(np.frombuffer(self._rows, self._row_type))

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

    def _request(self, correlation_id: int, proof: bytes) -> GatewaySessionsRequest:
        self._rows = bytearray()  # a new connection starts over
        return self._make(correlation_id, proof)
