"""Sells each seat once. A hold reserves a seat for one session, and lapses after ten minutes.

Run it beside `seriatim up`: seriatim service examples/box_office.py:BoxOffice
Then call `client.request("hold", b"A7")` and `client.request("buy", b"A7")`.
"""

import json

from seriatim import SequencedMessage, Service

HOLD_NS = 600 * 10**9
SEATS = {f"{row}{number}" for row in "ABCDEF" for number in range(1, 21)}
SOLD = 0


class BoxOffice(Service):
    """Replies to `hold` and `buy`, and announces seats on the topics `sold` and `released`."""

    topics = ("hold", "buy")
    reserves_replies = True

    def __init__(self) -> None:
        self.holders: dict[str, int] = {}  # by seat: a session, or SOLD

    def on_message(self, message: SequencedMessage) -> None:
        seat = message.payload.decode(errors="replace")  # an exception would stop every copy
        if message.topic == "hold" and seat in SEATS and seat not in self.holders:
            self.holders[seat] = message.session
            self.set_timer(seat, self.now_ns + HOLD_NS)
            self.reply(message, b"held")
        elif message.topic == "buy" and self.holders.get(seat) == message.session:
            self.holders[seat] = SOLD
            self.cancel_timer(seat)
            self.publish("sold", message.payload)
            self.reply(message, b"bought")
        else:
            self.reply(message, b"unavailable")

    def on_timer(self, name: str) -> None:
        del self.holders[name]
        self.publish("released", name.encode())

    def snapshot(self) -> bytes:
        return json.dumps(self.holders).encode()

    def restore(self, data: bytes) -> None:
        self.holders = json.loads(data)
