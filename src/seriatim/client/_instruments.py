"""Queries a recorder for a venue's instruments."""

import time
from collections.abc import Callable

import numpy as np

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import query_rows
from seriatim.config import ClientConfig
from seriatim.engine import LISTING
from seriatim.schemas import InstrumentsRequest


def instruments(config: ClientConfig) -> np.ndarray:
    """Return all instruments, with their phases, as a LISTING array by ascending first id. Raises NoRecorder,
    NoAnswer or FollowRefused."""
    return query_instruments(config, None, time.sleep)


def query_instruments(
    config: ClientConfig, pool: RecorderConnectionPool | None, sleep: Callable[[float], None]
) -> np.ndarray:
    """Like `instruments`, with the options of `query_rows`."""

    def request(correlation_id: int, proof: bytes) -> InstrumentsRequest:
        return InstrumentsRequest(correlation_id=correlation_id, proof=proof, user=config.user)

    return query_rows(config, "the instruments", request, LISTING, pool=pool, sleep=sleep)[1]
