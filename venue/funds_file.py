"""Reads the assets and the fee rates of a venue file."""

from collections.abc import Mapping
from decimal import Decimal
from typing import Any

import click

from seriatim._common.validation import check_keys, named_tables
from seriatim.auth.users import check_user_name
from seriatim.engine import Asset, Instrument, SetFees
from seriatim.engine.state.limits import ASSET_DECIMALS_MAX
from seriatim.errors import ConfigError
from seriatim.venue.funding import Funding, check_sizes
from seriatim.venue.values import Rate, Symbol

RATE_KEYS = "maker-fee", "taker-fee"
FUNDING_KEYS = "base", "quote", *RATE_KEYS, "fee-cap"


def read_assets(document: Mapping[str, Any]) -> tuple[Asset, ...]:
    """Read the tables `[asset.NAME]`. Raises ConfigError."""
    return tuple(_read_asset(name, table) for name, table in named_tables(document, "asset"))


def _read_asset(name: str, table: Mapping[str, Any]) -> Asset:
    table_name = f"[asset.{name}]"
    if nested := next((key for key, value in table.items() if isinstance(value, dict)), None):
        raise ConfigError(f'{table_name} has a table {nested}; quote a name with a dot: [asset."{name}.{nested}"]')
    check_keys(table, ("decimals",), table_name)
    if (decimals := str(table.get("decimals"))) not in map(str, range(ASSET_DECIMALS_MAX + 1)):
        raise ConfigError(f"{table_name} needs decimals: a whole number from 0 to {ASSET_DECIMALS_MAX}")
    try:
        return Asset(Symbol().convert(name, None, None), int(decimals))
    except click.BadParameter as error:
        raise ConfigError(f"{table_name}: {error.message}") from None


def read_funding(table: Mapping[str, Any], terms: Instrument, assets: Mapping[str, Asset]) -> Funding | None:
    """Read an instrument's assets and rates; None if its table has neither. Raises ConfigError."""
    table_name = f"[instrument.{terms.symbol}]"
    if not (given := [key for key in FUNDING_KEYS if key in table]):
        return None
    for key in ("base", "quote"):
        if key not in table:
            raise ConfigError(f"{table_name} has {given[0]}, but lacks {key}; add it")
        if (name := str(table[key])) not in assets:
            raise ConfigError(f"{table_name} names the asset {name!r}, but there is no table [asset.{name}]")
    base, quote, rates = assets[str(table["base"])], assets[str(table["quote"])], _read_rates(table, table_name)
    try:
        funding = Funding(base.name, quote.name, **rates)
        check_sizes(terms, base, quote)
    except ConfigError as error:
        raise ConfigError(f"{table_name}: {error}") from None
    return funding


def take_user_rates(document: Mapping[str, Any]) -> tuple[SetFees, ...]:
    """Remove the rates from the tables `[user.NAME]`, which then form a user list. Raises ConfigError."""
    fees: list[SetFees] = []
    for name, table in document.get("user", {}).items():
        if name and isinstance(table, dict) and (given := {key: table.pop(key) for key in RATE_KEYS if key in table}):
            check_user_name(name)
            if len(given) < len(RATE_KEYS):
                raise ConfigError(f"[user.{name}] needs both maker-fee and taker-fee, or neither")
            rates = _read_rates(given, f"[user.{name}]")
            fees.append(SetFees(rates["maker_fee"], rates["taker_fee"], owner=name))
    return tuple(fees)


def _read_rates(table: Mapping[str, Any], table_name: str) -> dict[str, Decimal]:
    rates: dict[str, Decimal] = {}
    for key in filter(table.__contains__, (*RATE_KEYS, "fee-cap")):
        try:
            rates[key.replace("-", "_")] = Rate(may_rebate=key == "maker-fee").convert(str(table[key]), None, None)
        except click.BadParameter as error:
            raise ConfigError(f"{table_name}: {key}: {error.message}") from None
    return rates
