"""A trader written against the typed API. `test_typed_trader.py` runs it, and plants mistakes for type checkers."""

from decimal import Decimal

from seriatim import Client, ClientConfig, administer
from seriatim.engine import (
    Accepted,
    CancelOrder,
    EventKind,
    Filled,
    Instrument,
    InstrumentTable,
    NewOrder,
    Rejected,
    Side,
    TimeInForce,
)


def trade(config: ClientConfig) -> None:
    instruments = InstrumentTable([Instrument(1, "OAK", tick_size=Decimal("0.05"), lot_size=Decimal(10))])
    oak = instruments["OAK"]
    ticks = oak.to_ticks("100.25")
    with Client(config) as seller, Client(config) as buyer:
        administer(seller, oak)
        ask = NewOrder(1, oak.id, Side.SELL, oak.to_lots(30), ticks)
        seller.call(ask)
        bid = NewOrder(1, oak.id, Side.BUY, quantity=2, price=ticks, time_in_force=TimeInForce.DAY)
        events = buyer.call(bid)
        for event in events.typed():
            match event:
                case Accepted(order_id=order_id):
                    print("accepted", order_id)
                case Filled():
                    print("trade", event.trade_id, "at", oak.to_price(event.price))
                case Rejected():
                    print("rejected", event.reason.name)
        fills = events.of_kind(EventKind.FILLED)
        print(fills.trade_id, fills["quantity"].sum())
        print(events[events["kind"] == EventKind.FILLED][["price", "leaves"]].tolist())
        for row in seller.call(CancelOrder(1)):
            print("cancelled", oak.to_quantity(row["quantity"]))
