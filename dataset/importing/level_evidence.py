"""Decides whether rows with the columns of orders are price levels.

The rows are applied to a book of levels. Orders show themselves by executions, and by queues at one price. The absence
of these proves nothing, because a thin book has one order at each price: a verdict needs something that only levels do.
"""

import re
from collections import defaultdict
from dataclasses import dataclass
from decimal import Decimal
from itertools import pairwise
from typing import NamedTuple

from seriatim.dataset.importing.rows import BUY, SELL

LEVEL_INDEX_MAX = 5_000
"""The deepest snapshots that exchanges offer."""
DERIVED_ID_MIN = 100_000
"""Smaller ids that rise with the price may be a ladder of orders that someone numbered."""
DOMINANCE = 5
"""The factor by which the rows that fit levels must outnumber those that fit only orders."""
INCREASES_MIN = 20
"""An order seldom grows. This many rises of a quantity, if they are common, show a level."""
QUEUED_PERCENT_MAX = 5
"""A feed of levels adds a price twice only after a gap."""
QUEUED_ROWS_MAX = 1_000
"""With more such rows, and more than that share, the rest of the file is not examined."""
ZERO_ROWS_PERCENT_MIN = 2
"""Fewer rows without a quantity may be errors in a file of new orders."""


class Row(NamedTuple):
    """A row. `kind` is add, set, snapshot, delete, clear, trade or other, and empty without an action."""

    symbol: str
    time: str
    id: str
    kind: str
    side: int
    price: Decimal | None
    quantity: Decimal | None

    @property
    def level(self) -> tuple[str, int, Decimal | None]:
        """The symbol, side and price."""
        return self.symbol, self.side, self.price


class Verdict(NamedTuple):
    """The evidence that a file holds price levels."""

    text: str
    is_guess: bool = True
    """True if the user may overrule it by naming the column of ids."""


@dataclass(slots=True)
class _Counts:
    """The number of rows with each trait."""

    rows: int = 0
    actions: int = 0
    zeros: int = 0
    """With the quantity 0."""
    queued: int = 0
    """Added at a price that another id holds."""
    restated: int = 0
    """With a new id, at a price that another holds."""
    changed_by_price: int = 0
    """Those of `restated` that change or remove it."""
    followed: int = 0
    """With the id of an earlier add, or of an earlier message."""
    moved: int = 0
    """With another price than their id had."""
    revived: int = 0
    """With the id and the price of a removed row."""
    increases: int = 0
    on_both_sides: int = 0
    """With an id that is live on the other side."""
    no_index: int = 0
    """With an id that cannot be a level's index."""
    in_rank: int = 0
    """With a higher id and a worse price than their side's previous row, or a lower id and a better price."""
    out_of_rank: int = 0


class LevelEvidence:
    """The evidence of a file's first rows. `names_orders` is true if the id column is named for orders, which takes
    more evidence to overrule. `hint` describes a column that is typical of levels.
    """

    def __init__(self, *, has_ids: bool, names_orders: bool, hint: str | None) -> None:
        self._has_ids, self._names_orders, self._hint = has_ids, names_orders, hint
        self._needed = 5 if names_orders else 2
        """The number of rows that must show a trait of levels."""
        self.channel = self.word = ""
        """A cell that names a feed of levels, and an action that is typical of one."""
        self._levels: dict[tuple[str, int, Decimal | None], Row] = {}
        self._by_id: dict[tuple[str, str], Row] = {}
        """The last row of each id."""
        self._first: Row | None = None
        self._last: Row | None = None
        self._last_of_side: dict[tuple[str, int], Row] = {}
        self._counts = _Counts()

    def add(self, row: Row) -> bool:
        """Take the next row. False if it shows that the file holds orders."""
        if row.kind == "clear":
            self._levels = {level: each for level, each in self._levels.items() if each.symbol != row.symbol}
            return True
        own = self._by_id.get((row.symbol, row.id)) if row.id not in ("", "0") else None
        if row.kind in ("trade", "other"):
            return own is None and (row.kind == "trade" or not self._has_ids)
        if own and row.price is None:  # BitMEX's changes have only the id
            row = row._replace(price=own.price, side=row.side or own.side)
        if row.price is None:
            return True
        self._first, held = self._first or row, self._levels.get(row.level)
        removes = row.kind == "delete" or row.quantity == 0
        if held and held is not own and not removes and self._joins_a_queue(row, held):
            self._counts.queued += 1
        self._count(row, own, held, removes=removes)
        if removes:
            self._levels.pop(row.level, None)
        else:
            self._levels[row.level] = row
        self._by_id[row.symbol, row.id] = self._last = row
        # A level's index passes from price to price, so its rows may look like orders in one queue.
        return not (self._counts.no_index and self._counts.queued > QUEUED_ROWS_MAX and self._has_queues())

    def _joins_a_queue(self, row: Row, held: Row) -> bool:
        is_opening = self._first is not None and row.time == held.time == self._first.time
        return row.kind == "add" or (row.kind in ("", "snapshot") and is_opening and self._has_ids)

    def _count(self, row: Row, own: Row | None, held: Row | None, *, removes: bool) -> None:
        counts, last = self._counts, self._last
        counts.rows += 1
        counts.actions += bool(row.kind)
        counts.zeros += row.quantity == 0
        counts.no_index += not (row.id.isdecimal() and len(row.id) < 9 and int(row.id) <= LEVEL_INDEX_MAX)
        # The rows of one message may share its update id.
        is_same_message = own is not None and own is last and own.level != row.level
        if own is not None and not is_same_message:
            counts.followed += own.kind == "add" or own.time != row.time
        elif held is not None:
            counts.restated += 1
            is_whole = removes and row.quantity in (None, 0, held.quantity)
            # Update ids ascend, while an order from before the file has a lower id.
            is_older = row.id.isdecimal() and held.id.isdecimal() and (len(row.id), row.id) < (len(held.id), held.id)
            counts.changed_by_price += (is_whole or row.kind == "set") and not is_older
        if own is not None:
            is_live = self._levels.get(own.level) is own
            counts.moved += own.price != row.price
            counts.on_both_sides += is_live and own.side != row.side and not removes
            counts.revived += not is_live and not removes and own.level == row.level
            counts.increases += is_live and row.kind == "set" and (row.quantity or 0) > (own.quantity or 0)
        if not counts.no_index:
            other, self._last_of_side[row.level[:2]] = self._last_of_side.get(row.level[:2], row), row
            deeper = ((row.price or 0) - (other.price or 0)) * (-1 if row.side == BUY else 1)
            agreement = (int(row.id) - int(other.id)) * deeper
            counts.in_rank += agreement > 0
            counts.out_of_rank += agreement < 0

    def verdict(self) -> Verdict | None:
        """The evidence that the rows are price levels, or None if there is too little."""
        counts = self._counts
        if not counts.rows:
            return None
        if self.channel and not counts.queued:
            return Verdict(f"its rows are from the feed {self.channel!r}", is_guess=False)
        if self._ids_are_indices():
            return Verdict("its ids number the levels of each side")
        if self._has_queues():
            return None
        if DOMINANCE * counts.followed <= counts.changed_by_price and self._is_changed_by_price():
            ids = ", under ids that no order has" if self._has_ids else ""
            return Verdict(f"its rows change and remove prices{ids}", is_guess=self._names_orders)
        if self._has_ids and not counts.moved and self._ids_stand_for_prices():
            text = "its ids stand for prices"
        else:
            text = None if counts.queued else self._hints()
        return Verdict(text) if text else None

    def _hints(self) -> str | None:
        """The weaker evidence, which counts only if no two ids ever share a price."""
        counts = self._counts
        if self._names_orders:
            return None
        if self.word and (self.word != "partial" or (self._first and self._first.kind == "snapshot")):
            return f"its action {self.word!r}"
        if self._hint and (not self._has_ids or (counts.restated and not counts.followed)):
            return self._hint
        if not counts.moved and counts.increases >= max(INCREASES_MIN, counts.followed // DOMINANCE):
            return "each price has one id, whose quantity rises and falls"
        return None

    def _has_queues(self) -> bool:
        return 100 * self._counts.queued > QUEUED_PERCENT_MAX * self._counts.rows

    def _ids_are_indices(self) -> bool:
        """True if the ids count from the top of the book, and are on both sides at once."""
        counts = self._counts
        if counts.no_index or DOMINANCE * counts.out_of_rank > counts.in_rank:
            return False
        ids = {int(each) for _, each in self._by_id}
        is_dense = min(ids) <= 1 and max(ids) - min(ids) < len(ids)
        return is_dense and counts.on_both_sides >= max(self._needed, len(ids) - 1)

    def _is_changed_by_price(self) -> bool:
        counts = self._counts
        if counts.actions:
            return counts.changed_by_price >= (self._needed if self._has_ids else 1)
        has_zeros = 100 * counts.zeros >= ZERO_ROWS_PERCENT_MIN * counts.rows
        if not self._has_ids:
            return has_zeros
        return has_zeros and counts.changed_by_price >= self._needed and not self._is_crossed()

    def _is_crossed(self) -> bool:
        """True if most bids are at or above the middle ask, or the reverse, as in a file of incoming orders."""
        prices = defaultdict[tuple[str, int], list[Decimal]](list)
        for symbol, side, price in self._levels:
            prices[symbol, side].append(price or Decimal(0))
        pairs = ((sorted(prices[each, BUY]), sorted(prices[each, SELL])) for each in {each for each, _ in prices})
        return any(
            bids[-1] >= asks[len(asks) // 2] and asks[0] <= bids[len(bids) // 2]
            for bids, asks in pairs
            if bids and asks
        )

    def _act_as_levels(self) -> bool:
        """True if ids often return or grow. Those of a grid of orders may follow its prices too, but do not grow."""
        counts = self._counts
        return counts.revived + counts.increases > self._needed and (counts.increases > 0 or not counts.actions)

    def _ids_stand_for_prices(self) -> bool:
        """True if each id contains its price, returns whenever that price does, or is a linear function of it."""
        counts, rows = self._counts, self._by_id.values()
        if len({(row.symbol, row.price) for row in rows}) < 3 or (self._names_orders and not self._act_as_levels()):
            return False
        is_one_to_one = len({row.level for row in rows}) == len(rows)
        if is_one_to_one and (counts.revived > self._needed or (counts.followed and all(map(_has_price_in_id, rows)))):
            return True
        if not all(row.id.isdecimal() and len(row.id) < 20 for row in rows):
            return False
        by_symbol = defaultdict[str, list[tuple[int, Decimal]]](list)
        for row in rows:
            by_symbol[row.symbol].append((int(row.id), row.price or Decimal(0)))
        ladders = [sorted(points) for points in by_symbol.values() if len(points) >= 3]
        return bool(ladders) and all(_is_derived(points, is_revived=counts.revived > 0) for points in ladders)


def _has_price_in_id(row: Row) -> bool:
    return any(Decimal(number) == row.price for number in re.findall(r"[0-9]+(?:\.[0-9]+)?", row.id))


def _is_derived(points: list[tuple[int, Decimal]], *, is_revived: bool) -> bool:
    """True if ascending ids are a linear function of their prices, and not just a counter."""
    steps = [(b[0] - a[0], b[1] - a[1]) for a, b in pairwise(points)]
    is_linear = all(price and ids * steps[0][1] == price * steps[0][0] for ids, price in steps)
    return is_linear and (is_revived or (points[0][0] >= DERIVED_ID_MIN and max(ids for ids, _ in steps) > 1))
