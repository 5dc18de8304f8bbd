"""An incoming or live order."""

from dataclasses import dataclass

from seriatim.engine.state.enum_sets import RESTING_TIMES_IN_FORCE, STOP_TYPES
from seriatim.schemas import OrdType, SelfTradePrevention, Side, TimeInForce


@dataclass
class Order:
    """An order. Quantities are in lots, prices in ticks."""

    order_id: int
    cl_ord_id: int
    session: int
    account: int
    instrument: int
    side: Side
    ord_type: OrdType
    time_in_force: TimeInForce
    price: int | None
    leaves: int
    filled: int = 0
    stop_price: int | None = None
    display: int | None = None
    """Peak size of an iceberg."""
    minimum: int | None = None
    expire_ns: int | None = None
    group: int = 0
    """The self-trade group; 0 for none."""
    post_only: bool = False
    prevention: SelfTradePrevention = SelfTradePrevention.NONE
    waiting: bool = False
    """True for a stop that has not been triggered."""
    slice_left: int = 0
    """Displayed quantity of a resting iceberg."""
    arrival: int = 0
    """Time priority: assigned when the order joins its queue or, for an untriggered stop, when it is accepted."""
    owner: str = ""
    """The session's user or tenant when the order was entered, whose wallets it keeps."""
    busted: int = 0
    """The part of `filled` that was busted; 0 below logic version 9."""

    @property
    def shown(self) -> int:
        """The displayed quantity of a resting order."""
        return self.leaves if self.display is None else self.slice_left

    @property
    def may_rest(self) -> bool:
        """True if the remainder rests after matching; for a stop, after its trigger."""
        return self.price is not None and self.time_in_force in RESTING_TIMES_IN_FORCE

    @property
    def needs_slot(self) -> bool:
        """True if the order may become live, by resting or by waiting for its trigger."""
        return self.may_rest or self.waiting

    def show_slice(self) -> None:
        """Refill an iceberg's displayed quantity."""
        if self.display is not None:
            self.slice_left = min(self.display, self.leaves)

    def consume(self, quantity: int) -> None:
        """Remove traded lots, displayed ones first."""
        self.leaves -= quantity
        self.slice_left = max(0, self.slice_left - quantity)

    def reduce(self, quantity: int) -> None:
        """Remove lots, hidden ones first."""
        self.leaves -= quantity
        self.slice_left = min(self.slice_left, self.leaves)


def is_stop(ord_type: int) -> bool:
    """Return True for the order types that wait for a trigger."""
    return ord_type in STOP_TYPES
