"""Merges the clients in a gateway's file with those of its cluster."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

from seriatim._common.deltas import DerivedTable
from seriatim.auth._credentials import client_fingerprint, credential
from seriatim.auth._holders import Secret
from seriatim.cluster.settings.gateways.entries import credential_value
from seriatim.cluster.settings.gateways.view import GatewayView
from seriatim.cluster.settings.planner import SECRETS, Value
from seriatim.gateways.credentials.client_changes import ClientOwner
from seriatim.gateways.fix.settings import Counterparty, FixConfig

NOBODY = Counterparty(comp_id="NOBODY", disabled=True)
"""Keeps a gateway without clients from admitting everybody."""
NO_CANCELS = {"cancel_on_disconnect": "", "keep_good_till": False, "keep_on_logout": False}


@dataclass(frozen=True, slots=True, kw_only=True)
class IssuedClient(Counterparty):
    """A client whose password the cluster has set. Its `password` is only the fingerprint."""


def credential_of(comp_id: str, party: Counterparty | None, config: FixConfig) -> bytes:
    """The credential that a client's logons name. `party` is None at a gateway that admits everybody."""
    fingerprint = _fingerprint(party, config) if party else client_fingerprint(comp_id, b"", config.venue.user)
    return credential("fix-client", comp_id, fingerprint)


def client_values(parties: Iterable[Counterparty], gateway_user: str) -> dict[str, Value]:
    """The planner's value of each client of a file. A disabled one without a password is a mere placeholder."""
    return dict(_values({it.comp_id: (it, gateway_user) for it in parties if it.password or not it.disabled}))


@DerivedTable
def _values(comp_id: str, source: tuple[Counterparty, str]) -> Value:
    party, gateway_user = source
    return credential_value(client_fingerprint(comp_id, party.password.encode(), gateway_user), _fields(party))


def _fields(party: Counterparty) -> dict[str, Any]:
    return {name: getattr(party, name) for name in Counterparty.__slots__}


def listed_clients(config: FixConfig) -> dict[str, Value]:
    """The `client_values` of a gateway's file."""
    return client_values(config.counterparties, config.venue.user)


def consistent(clients: Mapping[str, Mapping[str, Any]]) -> dict[str, Mapping[str, Any]]:
    """The fields of clients, without the settings that have no meaning together. They may come from several files."""
    copies = {name for name, fields in clients.items() if fields.get("read_only") or fields.get("drop_copy_of")}
    result = dict(clients)
    for name, fields in clients.items():
        if name in copies:
            sources = [each for each in fields.get("drop_copy_of", ()) if each not in copies]
            is_cut = len(sources) < len(fields.get("drop_copy_of", ()))
            result[name] = {**fields, **NO_CANCELS, **({"drop_copy_of": sources, "read_only": True} if is_cut else {})}
        elif (fields.get("keep_good_till") or fields.get("keep_on_logout")) and not fields.get("cancel_on_disconnect"):
            result[name] = {**fields, **NO_CANCELS}
    return result


def with_cluster_clients(config: FixConfig, view: GatewayView, *, is_closed: bool) -> FixConfig:
    """`config` with the clients to admit. The cluster's settings override the file, which can still disable one."""
    own, listed = {party.comp_id: party for party in config.counterparties}, listed_clients(config)
    issued = {name: each for name, each in view.valid_issued().items() if name in listed or each["table"] is not None}
    refused = {
        name for name in view.refused.values() if name in listed and view.refuses(name, listed[name][SECRETS][0])
    }
    parties = config.counterparties
    if view.revision or issued or refused:
        merged = _merged({name: (own.get(name), issued.get(name), name in refused) for name in own | issued})
        parties = tuple(_parties({name: (each, name in issued) for name, each in consistent(merged).items()}).values())
    parties = parties or ((NOBODY,) if is_closed else ())
    return config if parties == config.counterparties else replace(config, counterparties=parties)


def client_owners(config: FixConfig, view: GatewayView) -> dict[str, ClientOwner]:
    """The owner of each trading client. A disabled one keeps its owner, unless it is revoked or a placeholder."""
    salt, refused = view.tag_key or config.venue.key.hex(), set(view.refused.values())

    def tenant(party: Counterparty) -> ClientOwner:
        label, reuses = tenant_label(party.comp_id, config.comp_id), view.issued.get(party.comp_id, {}).get("reuses", 0)
        return ClientOwner("", label, Secret(_fingerprint(party, config), salt, reuses))

    return {
        party.comp_id: ClientOwner(party.user) if party.user else tenant(party)
        for party in config.counterparties
        if party.may_trade and not (party.disabled and (party.comp_id in refused or not party.password))
    }


def tenant_label(comp_id: str, venue_comp_id: str) -> str:
    """Return the label of a firm's tenant."""
    return f"FIX {comp_id}->{venue_comp_id}"


@DerivedTable
def _merged(comp_id: str, sources: tuple[Counterparty | None, dict[str, Any] | None, bool]) -> dict[str, Any]:
    party, issued, is_refused = sources
    own = _fields(party) if party and (party.password or not party.disabled or not issued) else {}
    fields = own | (issued["table"] or {}) | {"comp_id": comp_id, "password": issued["secret"]} if issued else own
    return fields | {"disabled": True} if own.get("disabled") or (is_refused and not issued) else fields


@DerivedTable
def _parties(_: str, source: tuple[Mapping[str, Any], bool]) -> Counterparty:
    fields, is_issued = source
    return (IssuedClient if is_issued else Counterparty)(**fields)


def _fingerprint(party: Counterparty, config: FixConfig) -> str:
    if isinstance(party, IssuedClient):
        return party.password
    return client_fingerprint(party.comp_id, party.password.encode(), config.venue.user)
