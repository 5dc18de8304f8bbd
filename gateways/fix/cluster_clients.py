"""Merges the clients in a gateway's file with those of its cluster."""

from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, replace
from typing import Any

from seriatim.auth._credentials import client_fingerprint, credential
from seriatim.cluster.settings.gateways.entries import credential_value
from seriatim.cluster.settings.gateways.view import GatewayView
from seriatim.cluster.settings.planner import SECRETS, Value
from seriatim.gateways.credentials.lister import ClientOwner
from seriatim.gateways.fix.settings import Counterparty, FixConfig

NOBODY = Counterparty(comp_id="NOBODY", disabled=True)
"""Keeps a gateway without clients from admitting everybody."""


@dataclass(frozen=True, slots=True, kw_only=True)
class IssuedClient(Counterparty):
    """A client whose password the cluster has set. Its `password` is only the fingerprint."""


def credential_of(comp_id: str, party: Counterparty | None, config: FixConfig) -> bytes:
    """The credential that a client's logons name. `party` is None at a gateway that admits everybody."""
    fingerprint = _fingerprint(party, config) if party else client_fingerprint(comp_id, b"", config.venue.user)
    return credential("fix-client", comp_id, fingerprint)


def client_values(parties: Iterable[Counterparty], gateway_user: str) -> dict[str, Value]:
    """The planner's value of each client of a file. A disabled one without a password is a mere placeholder."""
    return {
        party.comp_id: credential_value(
            client_fingerprint(party.comp_id, party.password.encode(), gateway_user), asdict(party)
        )
        for party in parties
        if party.password or not party.disabled
    }


def listed_clients(config: FixConfig) -> dict[str, Value]:
    """The `client_values` of a gateway's file."""
    return client_values(config.counterparties, config.venue.user)


def consistent(clients: Mapping[str, Mapping[str, Any]]) -> dict[str, dict[str, Any]]:
    """The fields of clients, without the settings that have no meaning together. They may come from several files."""
    copies = {name for name, fields in clients.items() if fields.get("read_only") or fields.get("drop_copy_of")}
    result = {name: dict(fields) for name, fields in clients.items()}
    for name, fields in result.items():
        if not copies.isdisjoint(sources := fields.get("drop_copy_of", ())):
            fields.update(drop_copy_of=[each for each in sources if each not in copies], read_only=True)
        if name in copies or not fields.get("cancel_on_disconnect"):
            fields.update(cancel_on_disconnect="", keep_good_till=False, keep_on_logout=False)
    return result


def with_cluster_clients(config: FixConfig, view: GatewayView, *, is_closed: bool) -> FixConfig:
    """`config` with the clients to admit. The cluster's settings override the file, which can still disable one."""
    clients, listed = {party.comp_id: asdict(party) for party in config.counterparties}, listed_clients(config)
    issued = {name: each for name, each in view.valid_issued().items() if name in listed or each["table"] is not None}
    for name in listed.keys() - issued:
        clients[name]["disabled"] |= view.refuses(name, listed[name][SECRETS][0])
    for name, each in issued.items():
        own = clients[name] if name in listed else {}
        clients[name] = own | (each["table"] or {}) | {"comp_id": name, "password": each["secret"]}
        clients[name] |= {"disabled": True} if own.get("disabled") else {}
    parties = tuple(
        (IssuedClient if it in issued else Counterparty)(**each) for it, each in consistent(clients).items()
    )
    parties = parties or ((NOBODY,) if is_closed else ())
    return config if parties == config.counterparties else replace(config, counterparties=parties)


def client_owners(config: FixConfig, view: GatewayView) -> dict[str, ClientOwner]:
    """The owner of each trading client. A disabled one keeps its owner, unless it is revoked or a placeholder."""
    salt, refused = view.tag_key or config.venue.key.hex(), set(view.refused.values())
    return {
        party.comp_id: ClientOwner(party.user)
        if party.user
        else ClientOwner("", tenant_label(party.comp_id, config.comp_id), _fingerprint(party, config), salt)
        for party in config.counterparties
        if party.may_trade and not (party.disabled and (party.comp_id in refused or not party.password))
    }


def tenant_label(comp_id: str, venue_comp_id: str) -> str:
    """Return the label of a firm's tenant."""
    return f"FIX {comp_id}->{venue_comp_id}"


def _fingerprint(party: Counterparty, config: FixConfig) -> str:
    if isinstance(party, IssuedClient):
        return party.password
    return client_fingerprint(party.comp_id, party.password.encode(), config.venue.user)
