"""Computes a journal's tables in Python from the reference engine, as docs/reference/tables.md specifies them."""

import re
from collections.abc import Iterator
from dataclasses import asdict
from decimal import Context, Decimal
from enum import Enum
from pathlib import Path
from typing import Any

from seriatim import engine, schemas
from seriatim.engine import Side
from seriatim.engine.reference.decoding import decode
from seriatim.journal import JournalReader
from seriatim.journal.format.block import Frame
from seriatim.tools.commands.journal.inspect import journal_info
from tests.golden.reference_replica import ReferenceReplica

Row = dict[str, Any]
EXACT = Context(prec=100)
PRICES = {"price", "stop_price", "request_price", "trade_price", "bid_price", "ask_price"}
ENUMS = {"side": Side, "ord_type": schemas.OrdType, "time_in_force": schemas.TimeInForce}
REJECTS = {10: "rejected", 15: "rejected", 11: "cancel_rejected", 110: "cancel_rejected", 12: "reduce_rejected"}
REJECTS |= {13: "replace_rejected", 111: "replace_rejected", 142: "reduce_rejected", 144: "rejected"}
"""The kind of a reject, by the template of its command."""


def name(value: Any, kind: type[Enum] | None = None) -> str | None:
    """The lower-case name of `value` in the enum `kind` (by default its own type); None if it is not a member."""
    return next((each.name.lower() for each in kind or type(value) if each == value), None)


def gateway_texts(body: bytes) -> dict[int, str]:
    """The ids in a command's trailer, by FIX tag."""
    trailer = body[8 + int.from_bytes(body[:2], "little") :]
    if trailer.startswith(b"oid="):
        return {11: trailer[4:].decode()}
    return {int(tag): text.decode("latin-1") for tag, text in re.findall(rb"(11|41)=([^\x01]*)\x01", trailer)}


def terms_of(order: Any) -> Row:
    """The terms of a new order, from its command or its event."""
    optional = {"stop_price": None, "display_quantity": None, "minimum_quantity": None, "self_trade_group": 0}
    return {
        **{column: getattr(order, column) for column in ("cl_ord_id", "account", "instrument", "price", "quantity")},
        **{column: name(getattr(order, column), kind) for column, kind in ENUMS.items()},
        **{column: getattr(order, column, default) for column, default in optional.items()},
        "expire_time": getattr(order, "expire_time_ns", None),
        "post_only": bool(getattr(order, "post_only", False) & 1),  # a rejected order may have other bits
        "self_trade_prevention": name(getattr(order, "self_trade_prevention", 0), schemas.SelfTradePrevention),
        "filled_quantity": 0,
    }


class ReferenceTables:
    """The rows of `order_events`, `trades` and `quotes`, without their null values. Times are integers."""

    def __init__(self, journal: Path) -> None:
        self.order_events, self.trades, self.quotes = list[Row](), list[Row](), list[Row]()
        self.commands = list[Row]()
        """Only the columns that all commands have."""
        self._replica = ReferenceReplica(set(journal_info(journal).skipped))
        self.books = self._replica.engine._state.books
        self.retired = self._replica.engine._state.retired
        self.owners: dict[int, Row] = {}
        self._live: dict[int, Row] = {}
        self._http_orders = set[int]()
        self._parties: dict[int, list[Row]] = {}
        self._reports: dict[int, Any] = {}
        self._quotes: dict[int, Row] = {}
        with JournalReader(journal) as reader:
            for block in reader:
                for frame in block.frames():
                    self._apply(frame)

    def _apply(self, frame: Frame) -> None:
        header = schemas.Command.wrap(bytes(frame.body))
        self._body, self._sender = bytes(frame.body)[header.encoded_length :], header.session
        self._texts, self._stamp = gateway_texts(self._body), {"seq": frame.seq, "time": frame.time_ns}
        self._template = int.from_bytes(self._body[2:4], "little")
        if not header.session and self._template == schemas.OpenSession.TEMPLATE_ID:
            opened = schemas.OpenSession.wrap(self._body)
            owner = {"session": opened.session, "user": opened.user or "operator", "session_name": opened.name or None}
            self.owners.setdefault(opened.session, owner)
        events = self._replica.apply(frame)
        reason = next((name(event.reason) for event in events[:1] if isinstance(event, engine.Rejected)), None)
        outcome = {"number": header.number or None, "reject_reason": reason, "events": len(events)}
        self.commands.append({**self._stamp, "epoch": frame.epoch, **outcome})
        for index, event in enumerate(events):
            for is_maker, row in enumerate(self._rows(event, 2 * index)):
                book = self.books.get(row.get("instrument"))
                context = {"event": 2 * index + is_maker, "phase": book and name(book.phase)}
                self.order_events.append(self._finished({**row, **context, **self.owners[row["session"]]}))
        instruments = (getattr(event, "instrument", None) for event in events)
        for instrument in dict.fromkeys(getattr(each, "id", each) for each in instruments if each is not None):
            self._quote(instrument)

    def _finished(self, row: Row) -> Row:
        """Add seq, time and symbol, convert ticks and lots, and drop the null values."""
        row, book = {**self._stamp, **row}, self.books.get(row.get("instrument"))
        row["symbol"] = book and book.terms.symbol
        for column, count in row.items():
            if count is not None and (column in PRICES or column.endswith("quantity")):
                size = book and (book.terms.tick_size if column in PRICES else book.terms.lot_size)
                row[column] = size and EXACT.multiply(Decimal(count), size)
        return {column: value for column, value in row.items() if value is not None}

    def _quote(self, instrument: int) -> None:
        quote: Row = {"instrument": instrument, "phase": name(self.books[instrument].phase)}
        for prefix, side in (("bid", Side.BUY), ("ask", Side.SELL)):
            for level in self._replica.engine.levels(instrument, side, 1):
                quote |= zip((f"{prefix}_price", f"{prefix}_quantity", f"{prefix}_orders"), level, strict=True)
        if self._quotes.get(instrument) != quote:
            self._quotes[instrument] = quote
            self.quotes.append(self._finished(quote))

    def _rows(self, event: Any, number: int) -> Iterator[Row]:
        match event:
            case engine.Accepted() | engine.AcceptedExtended():
                ids = {"order_id": event.order_id, "client_order_id": self._texts.get(11, str(event.cl_ord_id))}
                order = {**terms_of(event), **ids, "session": event.session, "leaves_quantity": event.quantity}
                order |= self._fix_fields(event)
                self._live[event.order_id] = {**order, "minimum_quantity": None}
                if b"oid=" in self._body:
                    self._http_orders.add(event.order_id)
                yield {**order, "kind": "accepted"}
            case engine.Rejected() if event.template_id in REJECTS and self._body[4:6] == schemas.Tick().encode()[4:6]:
                yield {"session": event.session, "kind": REJECTS[event.template_id], **self._reject(event)}
            case engine.Filled() | engine.TradeBusted():
                yield from self._trade(event, number)
            case engine.Reduced() | engine.Cancelled() | engine.Replaced() | engine.Triggered() | engine.Refreshed():
                yield self._change(event, self._live[event.order_id])

    def _fix_fields(self, order: Any) -> Row:
        """Those of a FIX order without optional fields, which `test_order_record.py` covers."""
        is_fix = 11 in self._texts and b"oid=" not in self._body
        flags = dict.fromkeys(("short_sale", "short_sale_exempt"), False if is_fix else None)
        return {**flags, "fix_account": str(order.account) if is_fix and order.account else None}

    def _change(self, event: Any, order: Row) -> Row:
        row: Row = {"kind": type(event).__name__.lower()}
        if isinstance(event, engine.Triggered):
            row = {**order, **row}
            order |= {"stop_price": None, "ord_type": "limit" if order["price"] else "market"}
        elif isinstance(event, engine.Refreshed):
            row["display_quantity"] = event.shown
        elif isinstance(event, engine.Replaced):
            row |= {"orig_client_order_id": order["client_order_id"], "priority_kept": event.priority_kept}
            keeps_id = event.cl_ord_id == event.orig_cl_ord_id or event.order_id in self._http_orders
            kept = order["client_order_id"] if keeps_id else str(event.cl_ord_id)
            order |= {"cl_ord_id": event.cl_ord_id, "client_order_id": self._texts.get(11, kept)}
            order["stop_price" if order["ord_type"] == "stop" else "price"] = event.price
            order |= {"quantity": event.quantity, "leaves_quantity": event.leaves}
        else:
            row |= {"removed_quantity": event.quantity, "reason": name(event.reason)}
            if row["reason"] == "requested" and self._template in (11, 14, 110) and self._sender == event.session:
                row["request_id"] = self._texts.get(11)
            order["leaves_quantity"] -= event.quantity
            order["quantity"] -= event.quantity if isinstance(event, engine.Reduced) else 0
            if not order["leaves_quantity"]:
                del self._live[event.order_id]
        return {**order, **row}

    def _trade(self, event: Any, number: int) -> Iterator[Row]:
        is_fill = isinstance(event, engine.Filled)
        is_auction = is_fill and event.liquidity == schemas.Liquidity.AUCTION
        quantity = event.quantity if is_fill else -event.quantity
        shared = {"trade_id": event.trade_id, "instrument": event.instrument}
        trade = {**shared, "event": number, "price": event.price, "quantity": quantity}
        trade["aggressor"] = name(event.side) if is_fill and not is_auction else None
        if event.contra is None:
            report = self._reports.setdefault(event.trade_id, decode(self._body, self._replica._logic_version))
            trade["price"] += Decimal(report.price_offset) / 100
            trade["reported"] = name(report.kind, schemas.TradeKind)
        for index, party in enumerate((event.own, event.contra) if event.contra else ()):
            if is_fill:
                order = self._live[party.order_id]
                order |= {"filled_quantity": order["filled_quantity"] + quantity, "leaves_quantity": party.leaves}
                kept = "order_id", "cl_ord_id", "client_order_id", "session", "account", "side"
                kept += "fix_account", "short_sale", "short_sale_exempt"
                self._parties.setdefault(event.trade_id, []).append({column: order[column] for column in kept})
                row = {**order, "kind": "filled", "liquidity": "auction" if is_auction else ("removed", "added")[index]}
                if not party.leaves:
                    del self._live[party.order_id]
            else:
                order = self._live.get(party.order_id, {"leaves_quantity": 0})
                row = {**order, **self._parties[event.trade_id][index], "kind": "busted"}
            if (fee := (event.fee, event.contra_fee)[index]) is not None:
                quotes = {each.terms.id: each.quote for each in self._replica.engine.funds().instruments}
                row["fee"] = fee if is_fill else fee.copy_negate()
                row["fee_asset"] = trade["fee_asset"] = quotes[event.instrument]
            own = {column: row.get(column) for column in ("order_id", "client_order_id", "account", "fee")}
            trade |= {f"{row['side']}_{key}": value for key, value in (own | self.owners[party.session]).items()}
            yield {**row, **shared, "trade_price": event.price, "trade_quantity": quantity}
        self.trades.append(self._finished(trade))

    def _reject(self, event: engine.Rejected) -> Row:
        reason = {"reason": name(event.reason)}
        try:
            assert event.reason != engine.RejectReason.SKIPPED
            command: Any = decode(self._body, self._replica._logic_version)
        except Exception:
            return {**reason, "cl_ord_id": 0}
        if isinstance(command, engine.ReportAggressor):
            command = engine.NewOrder(**asdict(command), time_in_force=engine.TimeInForce.IMMEDIATE_OR_CANCEL)
        if isinstance(command, engine.NewOrder):
            own_id = self._texts.get(11, str(command.cl_ord_id))
            terms = terms_of(command) | self._fix_fields(command)
            return {**reason, **terms, "client_order_id": own_id, "leaves_quantity": 0}
        new_id, order_id = getattr(command, "cl_ord_id", None), getattr(command, "order_id", 0)
        reason["request_id"] = self._texts.get(11, str(new_id) if new_id else None)
        prices = (getattr(command, column, None) for column in ("price", "stop_price"))
        reason["request_price"] = next((price for price in prices if price is not None), None)
        reason["request_quantity"] = getattr(command, "quantity", None)
        for order in self._live.values():
            is_own = order["session"] == event.session
            if order["order_id"] == order_id or (is_own and not order_id and order["cl_ord_id"] == event.cl_ord_id):
                if is_own:
                    return {**order, **reason}
                order_id = 0
                break
        return {
            **reason,
            "order_id": order_id or None,
            "cl_ord_id": command.orig_cl_ord_id,
            "client_order_id": self._texts.get(41, str(command.orig_cl_ord_id) if command.orig_cl_ord_id else None),
            "instrument": getattr(command, "instrument", None),
            "side": {1: "buy", 2: "sell"}.get(getattr(command, "side", 0)),
        }
