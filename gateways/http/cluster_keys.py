"""Merges the API keys in a gateway's file with those of its cluster."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

from seriatim._common.deltas import DerivedTable
from seriatim.auth._credentials import CUSTOMER_KEY, FINGERPRINT_BYTES, credential, key_fingerprint
from seriatim.cluster.settings.gateways.entries import credential_value
from seriatim.cluster.settings.gateways.view import GatewayView
from seriatim.cluster.settings.planner import Value
from seriatim.gateways.http.customer_keys import CustomerKey
from seriatim.gateways.http.keys import ApiKey
from seriatim.gateways.http.settings import HttpConfig


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterKey(ApiKey):
    """A key at a cluster's gateway."""

    tag_key: str = field(repr=False)
    """See `GatewayView`; empty until the gateway has it."""
    reuses: int = 0
    """See `ClientOwner`."""


def credential_of(key: ApiKey) -> bytes:
    """The credential that a key's logons name; empty for a key in the settings of a single node."""
    if isinstance(key, CustomerKey):
        return CUSTOMER_KEY + bytes.fromhex(key.hash)[:FINGERPRINT_BYTES]
    return credential("api-key", key.name, key_fingerprint(key.hash)) if isinstance(key, ClusterKey) else b""


def key_values(keys: Iterable[ApiKey]) -> dict[str, Value]:
    """The planner's value of each key of a file."""
    return dict(_values({key.name: key for key in keys}))


def _fields(key: ApiKey) -> dict[str, Any]:
    return {name: getattr(key, name) for name in ApiKey.__slots__}


def effective_keys(config: HttpConfig, view: GatewayView, *, is_cluster: bool) -> tuple[ApiKey, ...]:
    """The keys to accept. The cluster's settings override the file."""
    if not is_cluster:
        return config.keys
    own, tag_key = {key.name: key for key in config.keys}, view.tag_key
    issued = {name: each for name, each in view.valid_issued().items() if name in own or each["table"] is not None}
    hashes = {each["secret"] for each in issued.values()}
    refused = {it for it in view.refused.values() if it in own and view.refuses(it, key_fingerprint(own[it].hash))}
    valid = {name: key for name, key in own.items() if name in issued or not (name in refused or key.hash in hashes)}
    names = (
        *valid,
        *sorted(name for name in issued if name not in valid),
    )  # each gateway has the same first key of a user
    return tuple(_cluster_keys({name: (own.get(name), issued.get(name), tag_key) for name in names}).values())


@DerivedTable
def _values(_: str, key: ApiKey) -> Value:
    return credential_value(key_fingerprint(key.hash), _fields(key))


@DerivedTable
def _cluster_keys(name: str, sources: tuple[ApiKey | None, dict[str, Any] | None, str]) -> ClusterKey:
    own, issued, tag_key = sources
    fields = _fields(own) if own else {}
    if issued:
        fields |= (issued["table"] or {}) | {"name": name, "hash": issued["secret"], "reuses": issued.get("reuses", 0)}
    return ClusterKey(**fields, tag_key=tag_key)
