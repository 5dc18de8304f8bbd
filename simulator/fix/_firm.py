"""A simulated firm: a FIX client that trades at random, and reconnects to any gateway."""

from contextlib import suppress
from random import Random

from seriatim.errors import Disconnected, FixLogonRefused, NoAnswer
from seriatim.gateways.fix.client import RESEND_REQUEST
from seriatim.gateways.fix.message import Message
from seriatim.simulator.fix._client import SimulatedFixClient
from seriatim.simulator.fix._gateway import SimulatedFixGateway

SYMBOL = "OAK"
PRICES = 98, 102
BURST_MAX = 4
NEW_ORDER, CANCEL = "D", "F"
VERSIONS = "FIX.4.2", "FIX.4.4", "FIX.5.0SP2"
HEARTBEATS_S = 1, 30, 30
"""The gateway times out a firm with the short interval while another firm waits for its logon."""


class Firm:
    """Never resets its sequence numbers, and resends whatever the gateway requests."""

    def __init__(self, name: str, gateways: list[SimulatedFixGateway], random: Random, *, trades: bool) -> None:
        self.name, self.trades, self._gateways, self._random = name, trades, gateways, random
        self.requests: list[tuple[str, dict[int, object]]] = []
        """The type and fields of each request. `ClOrdID` (11) counts them, and is also an order's quantity."""
        self.reports: list[Message] = []
        """The messages that its session layer has delivered."""
        self.traffic: list[Message] = []
        """All messages in both directions, with duplicates."""
        self.is_logged_on = False
        self.last_error = ""
        self._client = SimulatedFixClient(
            gateways[0],
            sender=name,
            target=gateways[0].config.comp_id,
            version=random.choice(VERSIONS),
            heartbeat_s=random.choice(HEARTBEATS_S),
            reset=False,
            resend=True,
            watch=self.traffic.append,
        )

    def step(self, *, is_active: bool) -> None:
        """Log on, or take one action. Without `is_active` that is to read."""
        actions = {self._read: 8, self._trade: 10 * self.trades, self._request_old_messages: 1, self._log_out: 0.5}
        try:
            if not self.is_logged_on:
                self._client.gateway = self._random.choice(self._gateways)
                self._client.log_on()
                self.is_logged_on = True
            (self._random.choices(list(actions), list(actions.values()))[0] if is_active else self._read)()
        except (Disconnected, FixLogonRefused, NoAnswer) as error:
            self.is_logged_on, self.last_error = False, str(error)

    def _read(self) -> None:
        with suppress(NoAnswer):
            while True:
                self.reports.append(self._client.receive(0))

    def _trade(self) -> None:
        random = self._random
        for _ in range(random.randint(1, BURST_MAX)):
            number = len(self.requests) + 1
            fields: dict[int, object] = {11: number, 55: SYMBOL, 60: self._client._now()}
            recent = [order for kind, order in self.requests[-BURST_MAX:] if kind == NEW_ORDER]
            if recent and random.randrange(4) == 0:
                order = random.choice(recent)
                request = CANCEL, fields | {41: order[11], 54: order[54], 38: order[38]}
            else:
                side, price = random.randint(1, 2), random.randint(*PRICES)
                request = NEW_ORDER, fields | {21: 1, 54: side, 38: number, 40: 2, 44: price}
            self.requests.append(request)  # the client stores it for a resend, even if sending fails
            self._client.send(*request)

    def _request_old_messages(self) -> None:
        first = self._random.randint(1, self._client.next_in)
        if first < self._client.next_in:
            self._client.send(RESEND_REQUEST, {7: first, 16: self._random.randrange(first, self._client.next_in)})

    def _log_out(self) -> None:
        self.is_logged_on = False
        self.reports += self._client.log_out()
