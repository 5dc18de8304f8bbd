"""The report of an import: what the file holds, where our matching differs, and what is left out."""

from collections import Counter
from collections.abc import Callable
from decimal import Decimal
from typing import Any

import numpy as np

from seriatim.dataset.importing.feed import Feed
from seriatim.dataset.importing.rows import (
    ABSENT,
    ADDS,
    DIFFERENCES,
    LEFT_OUT,
    OFFSETS_PER_TICK,
    REPORTED,
    Action,
    Crossing,
    Finding,
)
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
    "level_records": "records of the schemas of price levels",
    "other_days": "status records of other days",
    "comments": "titles, comments and repeated headers",
}
"""The lines that are only counted."""
WARNINGS = {
    Finding.ESTIMATED_PRICE: "the file has no price for {:,} of its trades, so they got the preceding trade's",
    Finding.BROKEN_TRADE: "{:,} of the busts name no recent trade, and are left out; try --symbol",
}
VOLUME_CAUSES = Finding.ROUNDED_QUANTITY, Finding.UNCONFIRMED_TRADE, Finding.OUT_OF_RANGE
DERIVED = [Action.DELETE_REST, Action.EXPIRE, Action.NIGHT]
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
        self._messages = self._last_message = 0
        self.confirmations = self.times_adjusted = self.adjustment_max_ns = 0

    def add_messages(self, rows: np.ndarray) -> None:
        """Count the rows of a feed, and their findings. A message may have several events, which are adjacent."""
        self._actions += np.bincount(rows["action"], minlength=len(self._actions))
        self._messages += int(np.count_nonzero(rows["action"] == 0))
        if len(messages := rows["message"][~np.isin(rows["action"], [0, *DERIVED])].astype(np.int64)):
            self._messages += int(np.count_nonzero(np.diff(messages, prepend=self._last_message)))
            self._last_message = int(messages[-1])
        self.add_findings(rows[rows["finding"] != 0])

    @property
    def has_only_levels(self) -> bool:
        """True if the file has price levels, and no new order."""
        levels = self._counts[Finding.PRICE_LEVELS] + self._feed.skipped["level_records"]
        return levels > 0 and not self._actions[list(ADDS)].any()

    def left_out(self) -> dict[str, Any]:
        """The messages that are not in the journal's book, by cause."""
        counts = self._feed.skipped.items()
        skipped = {name: {"count": count, "description": SKIPPED[name]} for name, count in counts if count}
        return self._findings(LEFT_OUT) | skipped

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
            for row in rows[~np.isin(rows["finding"], (Finding.REPRODUCED, Finding.AUCTION_EXECUTION, Finding.BUSTED))]:
                self._on_finding({"finding": Finding(row["finding"]).name.lower(), **self._describe(row)})

    def _describe(self, row: np.void) -> dict[str, Any]:
        terms = self._feed.instruments[row["instrument"] - 1] if row["instrument"] else None
        price, quantity = int(row["price"]) + Decimal(int(row["price_offset"])) / OFFSETS_PER_TICK, int(row["quantity"])
        path, message = self._feed.files.locate(row["message"])
        return {
            **({"file": str(path)} if self._feed.has_several_files else {}),
            "message": message or None,
            "time_ns": int(row["time_ns"]),
            "symbol": terms and terms.symbol,
            "order": str(row["order"]),
            "price": f"{price * terms.tick_size:f}" if terms and price != ABSENT else None,
            "quantity": f"{quantity * terms.lot_size:f}" if terms and quantity != ABSENT else None,
        }

    def as_dict(self, lots: list[tuple[int, int, int]]) -> dict[str, Any]:
        """The report as a JSON-serialisable dict. `lots` has the native importer's volumes."""
        feed, volume = self._feed, self._volume(lots)
        notes = feed.notes
        if volume["file"] is None and volume["journal"]:
            notes = [*notes, "the file states no trades, so they are the engine's; --trades FILE gives the exchange's"]
        if self.adjustment_max_ns > SECOND_NS:
            seconds = f"{self.adjustment_max_ns / SECOND_NS:,.0f}"
            notes = [f"the file is not in time order: messages were timestamped up to {seconds} s late", *notes]
        return {
            "format": feed.name,
            "messages": feed.messages,
            "applied": self._messages - sum(self._counts[finding] for finding in LEFT_OUT),
            "confirmations": self.confirmations,
            "other_messages": feed.messages - self._messages - feed.skipped.total(),
            **{name: int(self._actions[list(actions)].sum()) for name, actions in CONTENTS.items()},
            "auction_executions": int(self._actions[Action.CROSS_EXECUTION]) + self._counts[Finding.AUCTION_EXECUTION],
            "executions": sum(self._counts[finding] for finding in EXECUTIONS),
            "executed_quantity": _number(sum(self._quantities[finding] for finding in EXECUTIONS)),
            "executions_reproduced": self._counts[Finding.REPRODUCED],
            "hidden_trades": self._counts[Finding.HIDDEN_TRADE],
            "times_adjusted": self.times_adjusted,
            "differences": self._findings(DIFFERENCES),
            "left_out": self.left_out(),
            "busts": self._counts[Finding.BUSTED],
            "exchange_trades": feed.options.trades and self._exchange_trades(),
            "volume": {name: None if value is None else _number(value) for name, value in volume.items()},
            "warnings": _shortened(self._warnings(volume["file"], volume["journal"]) + feed.warnings),
            "notes": _shortened(notes),
        }

    def _volume(self, lots: list[tuple[int, int, int]]) -> dict[str, Decimal | None]:
        feed = self._feed
        sizes = [Decimal(1), *(terms.lot_size for terms in feed.instruments)]
        stated, matched, reported = (
            sum((each[column] * size for each, size in zip(lots, sizes, strict=False)), Decimal(0))
            for column in range(3)
        )
        if feed.options.trades:
            stated = feed.tape_quantity
        elif feed.crossing == Crossing.MATCH and not self._actions[[Action.EXECUTE, Action.HIDDEN_TRADE]].any():
            stated = None
        return {"file": stated, "journal": matched + reported, "matched": matched, "reported": reported}

    def _exchange_trades(self) -> dict[str, int | float]:
        count = len(self._feed.tape)
        reproduced = count - self._counts[Finding.TRADE_NOT_REPRODUCED]
        return {"trades": count, "quantity": float(self._feed.tape_quantity), "reproduced": reproduced}

    def _warnings(self, stated: Decimal | None, journaled: Decimal | None) -> list[str]:
        warnings = [text.format(self._counts[finding]) for finding, text in WARNINGS.items() if self._counts[finding]]
        if 2 * self._counts[Finding.TRADE_NOT_IN_FILE] > len(self._feed.tape):
            warnings.append("many orders cross without a trade in --trades: check that file's period, times and ids")
        if stated not in (None, journaled):
            causes = " and ".join((DIFFERENCES | LEFT_OUT)[each] for each in VOLUME_CAUSES if self._counts[each])
            text = f"the journal's volume is {journaled:,f}, but the file's is {stated:,f}"
            warnings.insert(0, f"{text}; there are {causes}" if causes else text)
        return warnings

    def _findings(self, descriptions: dict[Finding, str]) -> dict[str, Any]:
        return {
            finding.name.lower(): {
                "count": self._counts[finding],
                "description": description,
                "quantity": _number(self._quantities[finding]),
                "examples": self._examples[finding],
                **({"reported": True} if finding in REPORTED else {}),
            }
            for finding, description in descriptions.items()
            if self._counts[finding]
        }


def _shortened(lines: list[str]) -> list[str]:
    return [*lines[:NOTES_MAX], f"and {len(lines) - NOTES_MAX:,} more"] if len(lines) > NOTES_MAX else lines


def _number(value: Decimal | int) -> int | float:
    return int(value) if value == int(value) else float(value)
