"""Queries a recorder for a venue's instruments."""

import numpy as np

from seriatim._transport.recorder_query import query_rows
from seriatim.config import ClientConfig
from seriatim.engine import LISTING
from seriatim.schemas import InstrumentsRequest


def instruments(config: ClientConfig) -> np.ndarray:
    """Return all instruments, with their phases, as a LISTING array by ascending first id. Raises NoRecorder,
    NoAnswer or FollowRefused."""

    def request(correlation_id: int, proof: bytes) -> InstrumentsRequest:
        return InstrumentsRequest(correlation_id=correlation_id, proof=proof, user=config.user)

    return query_rows(config, "the instruments", request, LISTING)[1]
