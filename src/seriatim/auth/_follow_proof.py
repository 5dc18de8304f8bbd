"""Challenge-response authentication of requests to a recorder's replay service."""

import hashlib
import hmac

from seriatim.schemas import (
    CheckpointRequest,
    EventsRequest,
    FixSessionsRequest,
    FollowRequest,
    FundsRequest,
    GatewaySessionsRequest,
    InstrumentsRequest,
    NamedSessionsRequest,
    OrdersRequest,
    OwnersRequest,
    RepliesRequest,
    ServicesRequest,
    StatementRequest,
)

Request = (
    FollowRequest
    | EventsRequest
    | OrdersRequest
    | OwnersRequest
    | InstrumentsRequest
    | NamedSessionsRequest
    | CheckpointRequest
    | FixSessionsRequest
    | StatementRequest
    | GatewaySessionsRequest
    | FundsRequest
    | RepliesRequest
    | ServicesRequest
)

PROTOCOL_VERSION = 3
"""The version of the replay service's protocol."""
NO_CLUSTER = bytes(16)
"""Cluster id of a follower that has not followed a journal yet."""
HEADER_BYTES = 8
PROOF_BYTES = 32


def proof_offset(request: Request) -> int:
    """The position of the proof in the encoded request."""
    return HEADER_BYTES + vars(type(request))["proof"].offset


def proof_of(key: bytes, nonce: bytes, request: Request) -> bytes:
    """HMAC-SHA-256 over the nonce and the encoded request, with its proof field zeroed."""
    encoded = bytearray(request.encode())
    start = proof_offset(request)
    encoded[start : start + PROOF_BYTES] = bytes(PROOF_BYTES)
    return hmac.digest(key, nonce + encoded, hashlib.sha256)


def has_valid_proof(request: Request, nonce: bytes, key: bytes) -> bool:
    """True if the request's proof was computed with this key."""
    return hmac.compare_digest(proof_of(key, nonce, request), bytes(request.proof))
