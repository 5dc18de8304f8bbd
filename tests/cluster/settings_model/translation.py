"""Translates facts into the product's files and commands, and its settings back into facts."""

from collections.abc import Iterator
from decimal import Decimal
from functools import lru_cache

from seriatim._reload.change import Change
from seriatim.auth._api_keys import ApiKey, hash_of
from seriatim.auth._credentials import client_fingerprint
from seriatim.auth.users import ROLES, _user_from_table
from seriatim.cluster.settings.gateways.view import GatewayView, view_of
from seriatim.cluster.settings.listing import Listed
from seriatim.cluster.settings.options import DEFAULTS, option_values
from seriatim.cluster.settings.table import Settings
from seriatim.cluster.settings.users.entries import user_value
from seriatim.gateways.fix.cluster_clients import client_values, with_cluster_clients
from seriatim.gateways.fix.settings import Counterparty, FixConfig
from seriatim.gateways.http.cluster_keys import effective_keys, key_values
from seriatim.gateways.http.settings import HttpConfig
from seriatim.venue.settings.declared import ALL_KINDS, Declared
from tests.cluster.settings_model.scenario import (
    RIGHT,
    SECRET,
    VALUES,
    Fact,
    Facts,
    Request,
    kind_of,
    names_in,
    select,
    values,
)

ASSETS = {"asset/BTC": {"decimals": 2}, "asset/USD": {"decimals": 4}}
INSTRUMENT = {"lot-size": "1", "base": "BTC", "quote": "USD"}
ADMITS_UNLISTED = Fact("option/listed-users-only", RIGHT, "admits-unlisted")
GATEWAY_KINDS = "api-key", "fix-client"
CACHED_MAX = 20_000

_secrets: dict[str, str] = {}
"""The model's name of each secret, by each form in which the product stores it."""
_served: dict[object, Facts] = {}


def own_name(name: str) -> str:
    return name.partition("/")[2]


@lru_cache(CACHED_MAX)
def secret_text(name: str, secret: str) -> str:
    """The secret that a client presents."""
    text = f"{secret}-of-the-settings-model"
    forms = text, text.encode().hex(), hash_of(text), client_fingerprint(own_name(name), text.encode())
    _secrets.update(dict.fromkeys(forms, secret))
    return text


def secret_of(facts: Facts, name: str) -> str:
    return "".join(secret_text(name, each) for each in values(facts, name, SECRET))


def options_in(file: Facts) -> dict[str, object]:
    expiry = {each.field: int(each.value) for each in file if each.field == "session-expiry"}
    return {"listed-users-only": ADMITS_UNLISTED not in file, **expiry}


def fraction(percent: str) -> Decimal:
    return Decimal(percent.removesuffix("%")) / 100


def change_of(request: Request) -> Change:
    name, kind, secret = request.name, kind_of(request.name), secret_of(request.facts, request.name)
    target, field = {"user": ("users", "roles"), "api-key": ("http", "scopes"), "fix-client": ("fix", "")}[kind]
    table = {field: rights} if field and (rights := values(request.facts, name, RIGHT)) else {}
    action, secret = request.action.replace("overlap", "rotate"), hash_of(secret) if kind == "api-key" else secret
    return Change(action, target, own_name(name), secret, table, keeps_old=request.action == "overlap")


@lru_cache(CACHED_MAX)
def declared(file: Facts, options: tuple[str, ...] = ()) -> Declared:
    """A file as `seriatim up` reads it, with only these `options`."""
    result = Declared(ALL_KINDS, {it: option_values(options_in(file))[it] for it in options})
    for name in sorted(names_in(file)):
        kind, table = kind_of(name), select(file, name)
        if kind == "user":
            roles, key = {"roles": values(table, name, RIGHT)}, secret_of(table, name).encode()
            result.access[name] = user_value(_user_from_table(own_name(name), roles, key))
        elif kind in GATEWAY_KINDS:
            it = _credential(table, name)
            (value,) = (key_values([it]) if isinstance(it, ApiKey) else client_values([it], "")).values()
            result.access[name], (fingerprint,) = value, value["secrets"]
            result.secrets[fingerprint] = it.hash if isinstance(it, ApiKey) else fingerprint
        elif kind in ("instrument", "fees"):
            fixed = {"maker-fee": "0%"} | (INSTRUMENT if kind == "instrument" else {})
            result.listing.update(ASSETS | {name: fixed | {each.field: each.value for each in sorted(table)}})
    return result


@lru_cache(CACHED_MAX)
def fingerprints(file: Facts, kind: str) -> dict[str, str]:
    return {own_name(it): each["secrets"][0] for it, each in declared(file).access.items() if kind_of(it) == kind}


def node_facts(settings: Settings, listed: Listed | None, names: list[str]) -> Iterator[Fact]:
    """The users, options and listing."""
    for name in names:
        kind, entry = kind_of(name), settings.entries.get(name)
        if kind == "user" and entry:
            yield from (Fact(name, SECRET, _secrets[key]) for key in entry["keys"])
            yield from (Fact(name, RIGHT, role) for role, bit in ROLES.items() if entry["roles"] & int(bit))
        elif kind.startswith("option"):
            value = (DEFAULTS | entry)[own_name(name)]
            yield from [Fact(name, own_name(name), str(value))] if kind in VALUES else [ADMITS_UNLISTED] * (not value)
        elif listed and name in listed.values:
            yield from (Fact(name, field, listed.values[name][field]) for field in VALUES[kind])


def gateway_facts(settings: Settings, kind: str, file: Facts) -> Facts:
    """The credentials at a gateway with this file."""
    view = view_of(settings, kind, fingerprints(file, kind))
    if (key := (kind, file, repr(view.issued), *view.refused)) not in _served:
        if len(_served) > CACHED_MAX:
            _served.clear()
        _served[key] = frozenset(_accepted(view, file))
    return _served[key]


def _accepted(view: GatewayView, file: Facts) -> Iterator[Fact]:
    if isinstance(config := _config(file, view.kind), HttpConfig):
        for key in effective_keys(config, view, is_cluster=True):
            scopes = {*map(str, key.scopes), *(["read"] if "trade" in key.scopes else ())}
            yield Fact(name := f"api-key/{key.name}", SECRET, _secrets.get(key.hash, ""))
            yield from (Fact(name, RIGHT, scope) for scope in scopes)
        return
    refused = {*view.refused.values()} - view.valid_issued().keys()
    for party in with_cluster_clients(config, view, is_closed=False).counterparties:
        if not (party.disabled and party.comp_id in refused):
            yield Fact(name := f"fix-client/{party.comp_id}", SECRET, _secrets.get(party.password, ""))
            yield from [Fact(name, RIGHT, "enabled")] * (not party.disabled)


@lru_cache(CACHED_MAX)
def _config(file: Facts, kind: str) -> HttpConfig | FixConfig:
    own = [_credential(select(file, name), name) for name in sorted(names_in(file)) if kind_of(name) == kind]
    return HttpConfig(keys=own) if kind == "api-key" else FixConfig(counterparties=own)


@lru_cache(CACHED_MAX)
def _credential(table: Facts, name: str) -> ApiKey | Counterparty:
    secret, rights = secret_of(table, name), values(table, name, RIGHT)
    if kind_of(name) == "api-key":
        return ApiKey(name=own_name(name), hash=hash_of(secret), scopes=rights)
    return Counterparty(comp_id=own_name(name), password=secret, disabled=not rights)
