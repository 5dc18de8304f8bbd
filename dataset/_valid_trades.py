"""The trades of a range that were never busted."""

from collections import deque
from collections.abc import Iterator
from contextlib import closing
from typing import Any

import pyarrow as pa
import pyarrow.compute

from seriatim.dataset.source import JournalRange
from seriatim.dataset.tables import Table
from seriatim.engine.state.limits import TRADES_RETAINED

pc: Any = pyarrow.compute
"""`pyarrow.compute`, untyped because its functions are generated at import."""

COLUMNS = "seq", "time", "trade_id", "instrument", "price", "quantity", "reported"


def valid_trades(source: JournalRange, last_seq: int, decimals: int) -> Iterator[pa.RecordBatch]:
    """The trades up to `last_seq` that were never busted. Each batch is held back until it is too old for a bust."""
    busted: list[int] = []
    held: deque[tuple[int, pa.RecordBatch]] = deque()

    def release() -> pa.RecordBatch:
        trades = held.popleft()[1]
        return trades.filter(pc.invert(pc.is_in(trades["trade_id"], pa.array(busted, pa.uint64()))))

    table = Table(source, "trades", decimals=decimals).select(*COLUMNS)
    count = 0
    with closing(table.batches()) as batches:
        for batch in batches:
            busts = batch["trade_id"].filter(pc.less(pc.sign(batch["quantity"]), 0))
            busted += busts.to_pylist()
            count += len(batch) - len(busts)
            if len(wanted := batch.filter(pc.less_equal(batch["seq"], last_seq))):
                held.append((count, wanted))
            while held and count - held[0][0] >= TRADES_RETAINED:
                yield release()
            if not held:
                return
    while held:
        yield release()
