"""The report of an import: what the file holds, where our matching differs, and what is left out."""

from collections import Counter
from collections.abc import Callable
from decimal import Decimal
from typing import Any

import numpy as np

from seriatim.dataset.importing.feed import Feed
from seriatim.dataset.importing.rows import ABSENT, ADDS, DIFFERENCES, LEFT_OUT, Action, Finding
from seriatim.dataset.times import SECOND_NS

FindingCallback = Callable[[dict[str, Any]], None]

EXAMPLES_MAX = 5
NOTES_MAX = 10
CONTENTS = {
    "adds": ADDS,
    "cancels": (Action.REDUCE, Action.DELETE, Action.REJECT),
    "replaces": (Action.MODIFY, Action.REPLACE),
    "clears": (Action.CLEAR,),
    "halts": (Action.HALT,),
}
SKIPPED = {
    "other_symbols": "messages of other symbols",
    "price_levels": "price levels, which are not orders",
    "comments": "titles, comments and repeated headers",
    "no_change": "pending requests and repeated states",
    "rejected_by_exchange": "requests that the exchange rejected",
    "after_its_end": "new orders that follow their own final status",
    "conditional_orders": "rows of stop, pegged and auction-only orders",
    "below_lot_size": "fills and cancels that round to no lot",
}
DERIVED = [Action.DELETE_REST, Action.EXPIRE]
"""The actions that have no message of their own."""
EXECUTIONS = [finding for finding in Finding if finding <= Finding.EXECUTION_OF_UNKNOWN_ORDER]


class ImportReport:
    """Totals of an import. `on_finding` receives every message that differs or is left out."""

    def __init__(self, feed: Feed, on_finding: FindingCallback | None = None) -> None:
        self._feed, self._on_finding = feed, on_finding
        self._actions = np.zeros(max(Action) + 1, np.int64)
        self._counts: Counter[Finding] = Counter()
        self._quantities: dict[Finding, Decimal] = dict.fromkeys(Finding, Decimal(0))
        self._examples: dict[Finding, list[dict[str, Any]]] = {finding: [] for finding in Finding}
        self.times_adjusted = self.adjustment_max_ns = 0

    def add_messages(self, rows: np.ndarray) -> None:
        """Count the rows of a feed."""
        self._actions += np.bincount(rows["action"], minlength=len(self._actions))

    def add_findings(self, rows: np.ndarray) -> None:
        """Count rows that have a finding."""
        for finding in map(Finding, np.unique(rows["finding"]).tolist()):
            found = rows[rows["finding"] == finding]
            self._counts[finding] += len(found)
            instruments, indices = np.unique(found["instrument"], return_inverse=True)
            lots = np.bincount(indices, found["quantity"].clip(0))
            for instrument, total in zip(instruments.tolist(), lots.tolist(), strict=True):
                lot_size = self._feed.instruments[instrument - 1].lot_size if instrument else 1
                self._quantities[finding] += int(total) * lot_size
            examples = self._examples[finding]
            examples += map(self._describe, found[: EXAMPLES_MAX - len(examples)])
        if self._on_finding is not None:
            for row in rows[~np.isin(rows["finding"], (Finding.REPRODUCED, Finding.AUCTION_EXECUTION))]:
                self._on_finding({"finding": Finding(row["finding"]).name.lower(), **self._describe(row)})

    def _describe(self, row: np.void) -> dict[str, Any]:
        terms = self._feed.instruments[row["instrument"] - 1] if row["instrument"] else None
        price, quantity = int(row["price"]), int(row["quantity"])
        return {
            "message": int(row["message"]) or None,
            "time_ns": int(row["time_ns"]),
            "symbol": terms and terms.symbol,
            "order": str(row["order"]),
            "price": f"{price * terms.tick_size:f}" if terms and price != ABSENT else None,
            "quantity": f"{quantity * terms.lot_size:f}" if terms and quantity != ABSENT else None,
        }

    def as_dict(self) -> dict[str, Any]:
        """The report as a JSON-serialisable dict."""
        feed = self._feed
        skipped = {
            name: {"count": count, "description": SKIPPED[name]} for name, count in feed.skipped.items() if count
        }
        notes = feed.notes
        if self.adjustment_max_ns > SECOND_NS:
            seconds = f"{self.adjustment_max_ns / SECOND_NS:,.0f}"
            notes = [f"the file is not in time order: messages were timestamped up to {seconds} s late", *notes]
        more = [f"and {len(notes) - NOTES_MAX:,} more"] * (len(notes) > NOTES_MAX)
        passed = int(self._actions.sum() - self._actions[DERIVED].sum())
        return {
            "format": feed.name,
            "messages": feed.messages,
            "applied": passed - sum(self._counts[finding] for finding in LEFT_OUT),
            "other_messages": feed.messages - passed - feed.skipped.total(),
            **{name: int(self._actions[list(actions)].sum()) for name, actions in CONTENTS.items()},
            "auction_executions": int(self._actions[Action.CROSS_EXECUTION]) + self._counts[Finding.AUCTION_EXECUTION],
            "executions": sum(self._counts[finding] for finding in EXECUTIONS),
            "executed_quantity": _number(sum(self._quantities[finding] for finding in EXECUTIONS)),
            "executions_reproduced": self._counts[Finding.REPRODUCED],
            "hidden_trades": self._counts[Finding.HIDDEN_TRADE],
            "times_adjusted": self.times_adjusted,
            "differences": self._findings(DIFFERENCES),
            "left_out": self._findings(LEFT_OUT) | skipped,
            "notes": notes[:NOTES_MAX] + more,
        }

    def _findings(self, descriptions: dict[Finding, str]) -> dict[str, Any]:
        return {
            finding.name.lower(): {
                "count": self._counts[finding],
                "description": description,
                "quantity": _number(self._quantities[finding]),
                "examples": self._examples[finding],
            }
            for finding, description in descriptions.items()
            if self._counts[finding]
        }


def _number(value: Decimal | int) -> int | float:
    return int(value) if value == int(value) else float(value)
