"""`seriatim journal order`: the history of an order."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import click

from seriatim.dataset.times import Moment
from seriatim.tools.commands.journal.options import JOURNAL, KEY_FILE
from seriatim.tools.options.moments import journal_range, range_options
from seriatim.tools.options.shared import option
from seriatim.tools.output.labels import printable

Row = dict[str, Any]

HEADINGS = ("time, UTC", "seq", "event", "price", "leaves", "orders ahead", "quantity ahead", "details")
IS_NUMBER = (False, True, False, True, True, True, True, False)
TERMS = ("stop_price", "display_quantity", "minimum_quantity", "expire_time", "self_trade_group")
"""Optional terms that are shown with a new order."""


@click.command("order", short_help="Show the history of an order, with its queue position.")
@JOURNAL
@click.argument("order", metavar="ID")
@option("--by", type=click.Choice(["order-id", "client-order-id"]), help="The kind of ID. [default: either]")
@option("--user", metavar="NAME", help="Find only this user's orders.")
@option("--session", metavar="ID|NAME", help="Find only this session's orders.")
@range_options
@KEY_FILE
@option("--json", "as_json", is_flag=True, help="Print a JSON line for each order, with all fields of its events.")
def order_command(
    *,
    folder: Path,
    order: str,
    by: str | None,
    user: str | None,
    session: str | None,
    since: Moment | None,
    until: Moment | None,
    key_file: Path | None,
    as_json: bool,
) -> None:
    """Show every event of an order in JOURNAL, and each change of its position in the queue at its price.

    ID is the venue's OrderID, or a ClOrdID of the client: that of the order, of any replace, or of a FIX cancel. If
    several orders have had the ID, all are shown, oldest first. The exit code is 1 if there is none.

    \b
    Examples:
      seriatim journal order my-venue/journal desk-a-0042
      seriatim journal order my-venue/journal 17 --by order-id --json
      seriatim journal order my-venue/journal A1 --user alice --since 10:15
    """
    from seriatim.dataset.journal import Journal  # noqa: PLC0415 - loads the engine
    from seriatim.dataset.tables import DECIMALS_MAX  # noqa: PLC0415 - likewise

    owner = int(session) if session and session.isascii() and session.isdecimal() else session
    kind = None if by is None else "order_id" if by == "order-id" else "client_order_id"
    with journal_range(folder, key_file, since, until) as source:
        history = Journal(source, DECIMALS_MAX).order(order, by=kind, user=user, session=owner)
    from seriatim.tools.output.rows import json_rows  # noqa: PLC0415 - `order` has checked for pyarrow

    orders = by_order(json_rows(history.events), json_rows(history.queue))
    for position, each in enumerate(orders):
        if as_json:
            print(json.dumps(each))
        else:
            print("\n" * (position > 0) + printable(title(each["events"])))
            print_history(each["events"], each["queue"])
    if len(orders) > 1 and not as_json:
        advice = "narrow the search with --by, --user, --session or --since"
        click.echo(f"{len(orders):,} orders or requests match this ID; {advice}", err=True)


def by_order(events: Iterator[Row], queue: Iterator[Row]) -> list[Row]:
    """Group the rows by order. A rejected request without an order id forms its own group."""
    orders: dict[object, Row] = {}
    for event in events:
        key = event["order_id"] or (event["seq"], event["event"])
        orders.setdefault(key, {"order_id": event["order_id"], "events": [], "queue": []})["events"].append(event)
    for position in queue:
        orders[position.pop("order_id")]["queue"].append(position)
    return list(orders.values())


def title(events: list[Row]) -> str:
    """The order's id, terms and owner."""
    first = events[0]
    name = f"Order {first['order_id']}" if first["order_id"] else "Rejected request"
    terms = " ".join(first[term] for term in ("side", "quantity", "symbol", "ord_type", "time_in_force") if first[term])
    session = f"session {first['session']}" + (f" ({first['session_name']})" if first["session_name"] else "")
    account = f", account {first['fix_account'] or first['account']}" if first["account"] else ""
    return f"{name}: {terms}{'; ' * bool(terms)}user {first['user']}, {session}{account}"


def print_history(events: list[Row], queue: list[Row]) -> None:
    """Print events and queue moves in seq order. Each command's last event shows the resulting queue position."""
    from seriatim.tools.output.rows import print_table  # noqa: PLC0415 - needs pyarrow

    events = [{**each, "kind": "executed"} if each["reason"] == "executed" else each for each in events]
    last_of_seq = {event["seq"]: event for event in events}
    rows = list(events)
    for position in queue:
        if (event := last_of_seq.get(position["seq"])) is None:
            rows.append({**position, "kind": "moved up"})
        else:
            event.update(orders_ahead=position["orders_ahead"], quantity_ahead=position["quantity_ahead"])
    columns = ("seq", "kind", "price", "leaves_quantity", "orders_ahead", "quantity_ahead")
    lines = [
        [row["time"].replace("T", " ").removesuffix("Z"), *(_cell(row.get(name)) for name in columns), details(row)]
        for row in sorted(rows, key=lambda row: row["seq"])
    ]
    print_table(HEADINGS, lines, IS_NUMBER)


def details(row: Row) -> str:
    """The fields of an event that have no column of their own."""
    kind, parts = row["kind"], []
    if kind == "executed":
        return f"{row['removed_quantity']} in a reported trade"
    is_not_live = kind.endswith("_rejected") and row["account"] is None
    if kind in ("accepted", "rejected", "replaced") or (is_not_live and row["client_order_id"]):
        parts.append(f"ClOrdID {row['client_order_id'] or 'unknown'}")
    if kind in ("accepted", "rejected"):
        parts += [f"{term.replace('_', ' ')} {row[term]}" for term in TERMS if row[term]]
        parts += ["post only"] if row["post_only"] else []
    if kind in ("accepted", "rejected", "replaced") and row["short_sale"]:
        parts.append("short sale")
    if kind == "replaced":
        previous = row["orig_client_order_id"]
        parts += [f"was {previous}"] if previous not in (None, row["client_order_id"]) else []
        parts += [f"stop price {row['stop_price']}"] if row["stop_price"] else []
        parts += f"quantity {row['quantity']}", f"priority {'kept' if row['priority_kept'] else 'lost'}"
    if kind == "refreshed":
        parts.append(f"shows {row['display_quantity']}")
    if row.get("trade_id"):
        parts += f"{row['trade_quantity']} at {row['trade_price']}", f"trade {row['trade_id']}", row["liquidity"]
        parts += [f"fee {row['fee']} {row['fee_asset']}"] if row["fee"] else []
    if row.get("removed_quantity"):
        parts.append(f"{row['removed_quantity']} removed")
    if row.get("request_id"):
        parts.append(f"request {row['request_id']}")
    return ", ".join(filter(None, (*parts, row.get("reason"), row.get("text"))))


def _cell(value: object) -> str:
    return "" if value is None else str(value)
