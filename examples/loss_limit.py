"""Pulls a session's kill switch when its loss in an instrument, at the last price, exceeds a limit.

Run it beside `seriatim up`: seriatim service examples/loss_limit.py:LossLimit
"""

import json

from seriatim import Service
from seriatim.engine import Filled, RiskScope, SetKillSwitch, Side, TradeBusted
from seriatim.recorder.event_log import SequencedEvent

LOSS_MAX = 10_000  # in ticks times lots


class LossLimit(Service):
    """Stops each session once, and announces that on the topic `breaches`."""

    def __init__(self) -> None:
        self.holdings: dict[int, dict[int, tuple[int, int]]] = {}  # lots and cash, by instrument and session
        self.stopped: set[int] = set()

    def on_event(self, item: SequencedEvent) -> None:
        trade = item.event
        if not isinstance(trade, Filled | TradeBusted) or trade.contra is None:
            return
        bought = trade.quantity if (trade.side == Side.BUY) == isinstance(trade, Filled) else -trade.quantity
        holdings = self.holdings.setdefault(trade.instrument, {})
        for session, change in (trade.own.session, bought), (trade.contra.session, -bought):
            lots, cash = holdings.get(session, (0, 0))
            holdings[session] = lots + change, cash - change * trade.price
        if isinstance(trade, TradeBusted):
            return  # its price is void
        for session, (lots, cash) in holdings.items():
            loss = -cash - lots * trade.price
            if loss > LOSS_MAX and session not in self.stopped:
                self.stopped.add(session)
                self.submit(SetKillSwitch(RiskScope.SESSION, session))
                self.publish("breaches", json.dumps({"session": session, "loss": loss}).encode())

    def snapshot(self) -> bytes:
        holdings = [(instrument, list(held.items())) for instrument, held in self.holdings.items()]
        return json.dumps([holdings, sorted(self.stopped)]).encode()

    def restore(self, data: bytes) -> None:
        holdings, stopped = json.loads(data)
        for instrument, held in holdings:
            self.holdings[instrument] = {session: (lots, cash) for session, (lots, cash) in held}
        self.stopped = set(stopped)
