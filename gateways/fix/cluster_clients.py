"""Merges the clients in a gateway's file with those of its cluster."""

from dataclasses import asdict, dataclass, replace

from seriatim.auth._credentials import client_fingerprint, credential
from seriatim.cluster.settings.gateways.view import GatewayView
from seriatim.gateways.fix.settings import Counterparty, FixConfig

NOBODY = Counterparty(comp_id="NOBODY", disabled=True)
"""Keeps a gateway without clients from admitting everybody."""


@dataclass(frozen=True, slots=True, kw_only=True)
class IssuedClient(Counterparty):
    """A client that a command has added or rotated. Its `password` is only the fingerprint."""


def credential_of(comp_id: str, party: Counterparty | None, config: FixConfig) -> bytes:
    """The credential that a client's logons name. `party` is None at a gateway that admits everybody."""
    fingerprint = _fingerprint(party, config) if party else client_fingerprint(comp_id, b"", config.venue.user)
    return credential("fix-client", comp_id, fingerprint)


def listed_clients(config: FixConfig) -> dict[str, str]:
    """The fingerprint of each client in the file. A disabled one without a password is a mere placeholder."""
    parties = (party for party in config.counterparties if party.password or not party.disabled)
    return {party.comp_id: _fingerprint(party, config) for party in parties}


def with_cluster_clients(config: FixConfig, view: GatewayView, *, is_closed: bool) -> FixConfig:
    """`config` with the clients to admit. What a command has set overrides the file."""
    own, listed = {party.comp_id: party for party in config.counterparties}, listed_clients(config)
    changed = {name: replace(own[name], disabled=True) for name, each in listed.items() if view.refuses(name, each)}
    for name, issued in view.valid_issued().items():
        if name in listed or issued["table"] is not None:
            fields = (asdict(own[name]) if name in listed else {}) | (issued["table"] or {})
            changed[name] = IssuedClient(**fields | {"comp_id": name, "password": issued["secret"]})
    parties = tuple((own | changed).values()) or ((NOBODY,) if is_closed else ())
    return config if parties == config.counterparties else replace(config, counterparties=parties)


def _fingerprint(party: Counterparty, config: FixConfig) -> str:
    if isinstance(party, IssuedClient):
        return party.password
    return client_fingerprint(party.comp_id, party.password.encode(), config.venue.user)
