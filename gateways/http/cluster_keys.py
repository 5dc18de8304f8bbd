"""Merges the API keys in a gateway's file with those of its cluster."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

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


def credential_of(key: ApiKey) -> bytes:
    """The credential that a key's logons name; empty for a key in the settings of a single node."""
    if isinstance(key, CustomerKey):
        return CUSTOMER_KEY + bytes.fromhex(key.hash)[:FINGERPRINT_BYTES]
    return credential("api-key", key.name, key_fingerprint(key.hash)) if isinstance(key, ClusterKey) else b""


def key_values(keys: Iterable[ApiKey]) -> dict[str, Value]:
    """The planner's value of each key of a file."""
    return {key.name: credential_value(key_fingerprint(key.hash), _fields(key)) for key in keys}


def _fields(key: ApiKey) -> dict[str, Any]:
    return {name: getattr(key, name) for name in ApiKey.__slots__}


def effective_keys(config: HttpConfig, view: GatewayView, *, is_cluster: bool) -> tuple[ApiKey, ...]:
    """The keys to accept. The cluster's settings override the file."""
    if not is_cluster:
        return config.keys
    own = {key.name: _fields(key) for key in config.keys}
    issued = {
        name: own.get(name, {}) | (each["table"] or {}) | {"name": name, "hash": each["secret"]}
        for name, each in view.valid_issued().items()
        if name in own or each["table"] is not None
    }
    hashes = {fields["hash"] for fields in issued.values()}
    valid = {
        name: own[name]
        for name in own
        if name in issued or not (view.refuses(name, key_fingerprint(own[name]["hash"])) or own[name]["hash"] in hashes)
    }
    return tuple(ClusterKey(**fields, tag_key=view.tag_key) for fields in (valid | issued).values())
