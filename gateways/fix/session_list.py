"""Queries a recorder for FIX sessions, including disconnected sessions and those at other gateways."""

import re
from collections.abc import Collection
from functools import lru_cache

import numpy as np

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.client._named_sessions import (
    FIX_SESSION,
    GATEWAY_SESSION,
    GatewaySession,
    checksum_of,
    decode_sessions,
    prefix_pages,
    sessions_query,
)
from seriatim.config import ClientConfig
from seriatim.gateways.fix.admission import BEGIN_STRING, SENDER_COMP_ID, TARGET_COMP_ID, Logon
from seriatim.gateways.fix.settings import VERSIONS

SUB_ID = re.compile(r"/(\d+)=((?:[^/]|//)+)", re.ASCII)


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
        self._query = sessions_query(config, pool, prefix_pages(prefixes or ["FIX"], 1)[0], checksum, timeout_s)
        self._rows = np.empty(0, GATEWAY_SESSION)

    @property
    def checksum(self) -> int:
        """The checksum of the result."""
        return checksum_of(self._rows)

    def poll(self) -> list[GatewaySession] | None:
        """Return the sessions by ascending id, or None until they have arrived. Raises NoRecorder and FollowRefused."""
        if (response := self._query.poll()) is None:
            return None
        self._rows = rows = response.rows("the FIX sessions", GATEWAY_SESSION, FIX_SESSION)
        return decode_sessions(rows[rows["name"].astype("S3") == b"FIX"])

    def close(self) -> None:
        """Disconnect from the recorder. Idempotent."""
        self._query.close()
