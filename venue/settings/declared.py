"""Reads the tables of a file that belong in the log as the planner's entries."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Self

from seriatim._common.validation import path_in, read_toml
from seriatim.auth._api_keys import read_api_keys
from seriatim.auth.users import _read_user
from seriatim.cluster.settings.differences import LOCAL
from seriatim.cluster.settings.held import ACCESS_KINDS
from seriatim.cluster.settings.listing import LISTING_KINDS, calendar_value, rates_value, sizes_value
from seriatim.cluster.settings.options import DEFAULTS, option_values
from seriatim.cluster.settings.planner import SECRETS, Value, without_defaults
from seriatim.cluster.settings.users.entries import user_value
from seriatim.gateways.fix.cluster_clients import client_values
from seriatim.gateways.fix.settings import read_clients
from seriatim.gateways.http.cluster_keys import key_values
from seriatim.venue.file import CommandLookup, VenueFile, read_document
from seriatim.venue.listing import Listing
from seriatim.venue.settings_files import gateway_table

ALL_KINDS = *ACCESS_KINDS, *LISTING_KINDS


@dataclass(frozen=True, slots=True, repr=False)
class Declared:
    """The entries of one file."""

    kinds: tuple[str, ...] = ()
    """The kinds of which the file is meant to have all entries."""
    access: dict[str, Value] = field(default_factory=dict[str, Value])
    """Users, API keys, FIX clients and options."""
    listing: dict[str, Value] = field(default_factory=dict[str, Value])
    secrets: dict[str, str] = field(default_factory=dict[str, str])
    """See `Proposal`."""
    passwords: dict[str, str] = field(default_factory=dict[str, str])
    """By fingerprint. Only a single node stores them."""
    omitted: list[str] = field(default_factory=list[str])
    """The options that have their defaults because the file lacks them."""
    key_files: list[Path] = field(default_factory=list[Path])

    def only(self, kinds: Collection[str]) -> Self:
        """The entries of these kinds."""
        parts, prefixes = (self.access.items(), self.listing.items()), tuple(f"{kind}/" for kind in kinds)
        access, listing = ({name: value for name, value in part if name.startswith(prefixes)} for part in parts)
        return replace(self, kinds=tuple(filter(kinds.__contains__, self.kinds)), access=access, listing=listing)

    def for_single_node(self) -> Self:
        """These entries for a venue that has only one place."""
        local = ((name, value) for name, value in self.access.items() if LOCAL in value)
        shared = {name: {it: each for it, each in value.items() if it != LOCAL} for name, value in local}
        return replace(self, access=self.access | shared)


def declared_in(venue: VenueFile, path: Path) -> Declared:
    """The entries of the venue file at `path`. Raises ConfigError."""
    if not venue.exists:
        return Declared()
    declared, http = Declared(ALL_KINDS, listing=listing_values(venue.listing)), venue.embedded.get("http", {})
    _add_users(declared, path, venue.embedded.get("user", {}))
    _add_keys(declared, gateway_table(path.parent, "http", http))
    if "api-key/first" in declared.access and "first" not in http.get("key", {}):  # it is from this host's http.key
        declared.access["api-key/first"] = declared.access["api-key/first"] | {LOCAL: True}
    _add_clients(declared, path, venue.embedded.get("fix", {}))
    declared.access.update(option_values({**venue.shared_options}))
    declared.omitted.extend(f"option/{name}" for name in DEFAULTS if name not in venue.shared_options)
    return declared


def read_declared(path: Path, command_named: CommandLookup) -> Declared:
    """Read a venue file, a gateway's own file or a users file. Raises ConfigError, which names the file."""

    def read(document: dict[str, Any]) -> Declared:
        if document and all(
            isinstance(each, dict) and isinstance(each.get("roles"), list) for each in document.values()
        ):
            _add_users(declared := Declared(("user",)), path, document)
        elif "key" in document and {"http", "fix", "user", "instrument", "client"}.isdisjoint(document):
            _add_keys(declared := Declared(("api-key",)), document)
        elif "client" in document and {"http", "fix", "user", "instrument", "key"}.isdisjoint(document):
            _add_clients(declared := Declared(("fix-client",)), path, document)
        else:
            declared = declared_in(read_document(document, path.parent, command_named), path)
        return declared

    return read_toml(path, read)


def listing_values(listing: Listing) -> dict[str, Value]:
    """The entries of a listing, in the order of `LISTING_KINDS`."""
    values: dict[str, Value] = {f"asset/{asset.name}": {"decimals": asset.decimals} for asset in listing.assets}
    values |= {f"fees/{user}": {} for user in listing.users_without_rates}
    values |= {f"fees/{each.owner}": rates_value(each) for each in listing.fees}
    values |= {f"calendar/{calendar.name}": calendar_value(calendar) for calendar in listing.calendars}
    for entry in listing.instruments:
        fields = sizes_value(entry.terms(0)) | {"calendar": entry.calendar} | rates_value(entry.funding)
        values[f"instrument/{entry.symbol}"] = without_defaults(fields)
    return values


def _add_users(declared: Declared, path: Path, tables: Mapping[str, Any]) -> None:
    for name, table in tables.items():
        declared.access[f"user/{name}"] = user_value(_read_user(path, name, table))
        declared.key_files.append(path_in(path.parent, "key-file", table["key-file"]))


def _add_keys(declared: Declared, table: Mapping[str, Any]) -> None:
    keys = read_api_keys(table)
    for key, value in zip(keys, key_values(keys).values(), strict=True):
        declared.access[f"api-key/{key.name}"], declared.secrets[value[SECRETS][0]] = value, key.hash


def _add_clients(declared: Declared, path: Path, table: Mapping[str, Any]) -> None:
    """A client without a password is safe only on loopback, so no other gateway may serve it."""
    clients, connection = {each.comp_id: each for each in read_clients(path, table)}, table.get("venue")
    user = str(connection.get("user", "")) if isinstance(connection, dict) else ""
    for name, value in client_values(clients.values(), user).items():
        (fingerprint,), password = value[SECRETS], clients[name].password
        declared.access[f"fix-client/{name}"] = value if password else value | {LOCAL: True}
        declared.secrets[fingerprint], declared.passwords[fingerprint] = fingerprint, password
