"""A venue's funds as tables and as JSON."""

from collections.abc import Callable, Iterator
from dataclasses import asdict
from decimal import Decimal
from typing import Any

from rich.console import RenderableType
from rich.text import Text

from seriatim.engine import FundedInstrument, Funds
from seriatim.engine.amounts import EXACT, rate_text
from seriatim.engine.funds import EXTERNAL_OWNER
from seriatim.tools.output.tables import plain_table

Report = dict[str, list[dict[str, Any]]]

ROWS_MAX = 500
RATES = "maker_fee", "taker_fee", "fee_cap"
FIRST_HEADERS = {
    "assets": "asset",
    "instruments": "funded",
    "fees": "own rates of",
    "balances": "balance of",
    "deficits": "deficit of",
    "withdrawals": "pending withdrawal of",
    "sources": "source",
    "locked": "locked until `admin user enable`",
}


def funding_fields(instrument: FundedInstrument) -> dict[str, Any]:
    """An instrument's assets and rates."""
    return {name: getattr(instrument, name) for name in ("base", "quote", *RATES)}


def funds_report(funds: Funds, name_of: Callable[[str], str], owner: str | None = None) -> Report:
    """The rows of each table, for all owners or for one."""

    def rows(entries: tuple[Any, ...], *fields: str) -> list[dict[str, Any]]:
        chosen = (each for each in entries if each.owner != EXTERNAL_OWNER and owner in (None, each.owner))
        named = ({"owner": name_of(each.owner)} | {name: getattr(each, name) for name in fields} for each in chosen)
        return sorted(named, key=lambda row: row["owner"])

    supply = {each.asset: EXACT.minus(each.total) for each in funds.balances if each.owner == EXTERNAL_OWNER}
    return {
        "assets": [asdict(each) | {"supply": supply.get(each.name)} for each in funds.assets],
        "instruments": [
            {"id": each.terms.id, "symbol": each.terms.symbol, **funding_fields(each)}
            for each in funds.instruments
            if each.terms.id not in funds.retired
        ],
        "fees": rows(funds.fees, "instrument", "maker_fee", "taker_fee"),
        "balances": rows(funds.balances, "account", "asset", "total", "held", "available"),
        "deficits": rows(tuple(each for each in funds.balances if each.available < 0), "account", "asset", "available"),
        "withdrawals": rows(funds.withdrawals, "account", "asset", "amount", "source", "number"),
        "sources": [asdict(each) for each in funds.sources if owner is None],
    }


def report_tables(report: Report) -> Iterator[RenderableType]:
    """Yield each table that has rows. It is as wide as its amounts need, because a folded amount reads as two."""
    for name, rows in report.items():
        if not rows:
            continue
        fields = [field for field in rows[0] if field != "restored_after"]
        headers = [FIRST_HEADERS[name], *(field.replace("_", " ") for field in fields[1:])]
        lines = [[Text(_cell(field, row[field])) for field in fields] for row in rows[:ROWS_MAX]]
        width = sum(
            max(cell.cell_len for cell in column) + 3 for column in zip(map(Text, headers), *lines, strict=True)
        )
        table = plain_table(*headers, width=width - 1)
        for line in lines:
            table.add_row(*line)
        yield table
        if len(rows) > ROWS_MAX:
            yield Text(f"{len(rows) - ROWS_MAX:,} more rows: name an owner, or use --json")
    for source in report["sources"]:
        if (kept := source["restored_after"]) is not None:
            yield Text(f"source {source['name']}: any transfer above number {kept} from before the restore was lost")


def amount_cell(amount: Decimal) -> str:
    """An amount without trailing zeros."""
    return f"{EXACT.normalize(amount):,f}"


def _cell(field: str, value: Any) -> str:
    if isinstance(value, Decimal):
        return rate_text(value) if field in RATES else amount_cell(value)
    if value is None:
        return "all" if field == "instrument" else ""
    return str(value)
