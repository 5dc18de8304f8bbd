"""The model of the venue's instruments (docs/reference/amendments.md)."""

from dataclasses import dataclass
from decimal import Decimal

from seriatim.engine import Instrument


@dataclass(frozen=True)
class Listing:
    """The terms of one instrument id. `identity` is the id under which the instrument was first listed."""

    identity: int
    id: int
    symbol: str
    tick: Decimal
    lot: Decimal = Decimal(1)

    @property
    def definition(self) -> Instrument:
        """The command that defines this id."""
        return Instrument(self.id, self.symbol, self.tick, self.lot)


TICK_SIZES = Decimal("0.01"), Decimal("0.005"), Decimal("0.05")
LOT_SIZES = Decimal(1), Decimal(2), Decimal("0.5")
SYMBOLS = "OAK", "ELM", "ASH", "YEW", "BOX"
"""The symbols that may be listed. They are few, so that instruments take each other's former symbols."""
NEVER_LISTED = "FIR"
FIRST_LISTINGS = (
    Listing(5, 5, "OAK", TICK_SIZES[0]),
    Listing(6, 6, "ELM", TICK_SIZES[1]),
    Listing(7, 7, "ASH", TICK_SIZES[2], LOT_SIZES[1]),
    Listing(8, 8, "YEW", TICK_SIZES[0], LOT_SIZES[2]),
)
"""Their sizes differ, to expose an amount that is scaled for the wrong instrument."""
DUPLICATE = Listing(9, 9, "ELM", TICK_SIZES[1])
"""A second ELM in the old journal. Although it is defined first, the symbol belongs to the lowest id."""
