"""Merges the API keys in a gateway's file with those of its cluster."""

from dataclasses import asdict, dataclass, field

from seriatim.auth._credentials import credential, key_fingerprint
from seriatim.cluster.settings.gateways.view import GatewayView
from seriatim.gateways.http.keys import ApiKey
from seriatim.gateways.http.settings import HttpConfig


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterKey(ApiKey):
    """A key at a cluster's gateway."""

    tag_key: str = field(repr=False)
    """See `GatewayView`; empty until the gateway has it."""


def credential_of(key: ApiKey) -> bytes:
    """The credential that a key's logons name; empty at a single node."""
    return credential("api-key", key.name, key_fingerprint(key.hash)) if isinstance(key, ClusterKey) else b""


def listed_keys(config: HttpConfig) -> dict[str, str]:
    """The fingerprint of each key in the file."""
    return {key.name: key_fingerprint(key.hash) for key in config.keys}


def effective_keys(config: HttpConfig, view: GatewayView, *, is_cluster: bool) -> tuple[ApiKey, ...]:
    """The keys to accept. What a command has set overrides the file."""
    if not is_cluster:
        return config.keys
    own = {key.name: asdict(key) for key in config.keys}
    issued = {
        name: own.get(name, {}) | (each["table"] or {}) | {"name": name, "hash": each["secret"]}
        for name, each in view.valid_issued().items()
        if name in own or each["table"] is not None
    }
    hashes = {fields["hash"] for fields in issued.values()}
    valid = {
        name: own[name]
        for name, fingerprint in listed_keys(config).items()
        if name in issued or not (view.refuses(name, fingerprint) or own[name]["hash"] in hashes)
    }
    return tuple(ClusterKey(**fields, tag_key=view.tag_key) for fields in (valid | issued).values())
