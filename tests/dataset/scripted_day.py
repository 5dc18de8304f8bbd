"""Writes a journal without a node, with chosen users, times and FIX ids. The reference engine runs alongside."""

import random
from collections.abc import Callable
from datetime import UTC, datetime
from decimal import Decimal
from pathlib import Path

from seriatim import schemas as sbe
from seriatim.engine import (
    LOGIC_VERSION,
    CancelOrder,
    Command,
    Event,
    Instrument,
    NewOrder,
    OrdType,
    ReduceOrder,
    ReplaceOrder,
    SetPhase,
    Side,
    TimeInForce,
    TradingPhase,
)
from seriatim.engine.bodies import command_body
from seriatim.engine.reference import ReferenceEngine
from seriatim.journal import Frame
from seriatim.journal.format.block import crc32c
from tests.dataset.timed_journals import block_after, writer_of

SECOND_NS = 10**9
OPEN_NS = int(datetime(2026, 1, 5, 9, 30, tzinfo=UTC).timestamp()) * SECOND_NS
OAK = Instrument(1, "OAK", Decimal("0.01"), Decimal(1))
OPERATOR = 1


class Script:
    """Builds a log command by command, starting with the operator's logon and the definition of OAK."""

    def __init__(self, time_ns: int = OPEN_NS) -> None:
        self.time_ns = time_ns
        self.engine = ReferenceEngine()
        self.frames: list[tuple[int, bytes]] = []
        self._numbers: dict[int, int] = {}
        settings = {"durability": sbe.Durability.FSYNC, "first_session": 1, "session_expiry": 0}
        self._append(0, sbe.OpenEpoch(epoch=1, logic_version=LOGIC_VERSION, **settings).encode())
        self.send(self.log_on(""), OAK)

    @property
    def seq(self) -> int:
        """The seq of the last command."""
        return len(self.frames)

    def log_on(self, user: str, name: str = "", user_roles: sbe.Roles = sbe.Roles.TRADE) -> int:
        """Open a new session."""
        session, roles = len(self._numbers) + 1, user_roles if user else sbe.Roles(255)
        self._numbers[session] = 0
        self._append(
            0, sbe.OpenSession(session=session, session_epoch=1, instance=1, user=user, roles=roles, name=name).encode()
        )
        self.engine.session_opened(session, user)
        return session

    def send(self, session: int, command: Command, fix: dict[int, str] | None = None) -> list[Event]:
        """Append a command, with the fields that the FIX gateway would add, and return its events."""
        trailer = "".join(f"{tag}={value}\x01" for tag, value in (fix or {}).items()).encode()
        self._append(session, command_body(command) + trailer)
        return self.engine.apply(session, command, self.time_ns)

    def _append(self, session: int, body: bytes) -> None:
        number = 0
        if session:
            number = self._numbers[session] = self._numbers[session] + 1
        fields = {
            "session": session,
            "session_epoch": min(session, 1),
            "crc": crc32c(0, body),
            "body_length": len(body),
        }
        header = sbe.Command(number=number, acked_through=max(number - 1, 0), **fields)
        self.frames.append((self.time_ns, header.encode() + body))

    def write(self, folder: Path, block_commands: int = 40) -> Path:
        """Write the journal. The commands of a block keep their own times."""
        frames = [Frame(seq, time_ns, 1, memoryview(command)) for seq, (time_ns, command) in enumerate(self.frames, 1)]
        with writer_of(folder) as writer:
            for start in range(0, self.seq, block_commands):
                block = block_after(writer.position, frames[start : start + block_commands])
                writer.append(block.index, block.data)
        return folder


def trading_day(
    commands: int = 1500, after_each: Callable[[Script, list[Event]], None] = lambda _script, _events: None
) -> Script:
    """An hour from 09:30 UTC, with an opening auction. Alice and Carol send random orders, among them icebergs and
    stops, and change them. Bob's one FIX order, desk-a-0042, is entered a third of the way through and replaced once.
    """
    script, rng = Script(), random.Random(33)
    alice, carol, bob = script.log_on("alice"), script.log_on("carol"), script.log_on("bob", "FIX.4.4:DESKA")
    planned = {
        0: (OPERATOR, SetPhase(instrument=1, phase=TradingPhase.OPENING_AUCTION), None),
        60: (OPERATOR, SetPhase(instrument=1, phase=TradingPhase.CONTINUOUS), None),
        commands // 3: (bob, NewOrder(2**63 + 1, 1, Side.BUY, 30, 4_997), {11: "desk-a-0042"}),
        commands // 3 + 9: (bob, ReplaceOrder(2**63 + 2, 2**63 + 1, 4_999, 40), {11: "desk-a-0043", 41: "desk-a-0042"}),
    }
    for step in range(commands):
        script.time_ns = OPEN_NS + step * 3600 * SECOND_NS // commands + rng.randrange(SECOND_NS // 10)
        session = rng.choice((alice, carol))
        live = [order[1] for order in script.engine.orders(session)]
        after_each(script, script.send(*planned.get(step) or (session, _random_command(rng, step, live))))
    return script


def _random_command(rng: random.Random, cl_ord_id: int, live: list[int]) -> Command:
    side, draw = rng.choice((Side.BUY, Side.SELL)), rng.random()
    price, quantity = 5_000 + rng.randint(-1, 4) * (1 if side is Side.SELL else -1), rng.randint(1, 40)
    target = rng.choice(live) if live and rng.random() < 0.95 else 999_999
    if draw < 0.1 + len(live) / 200:
        return CancelOrder(target)
    if draw < 0.35:
        return (
            ReduceOrder(target, quantity // 4 + 1) if draw < 0.28 else ReplaceOrder(cl_ord_id, target, price, quantity)
        )
    if draw < 0.45:
        return NewOrder(cl_ord_id, 1, side, quantity + 20, price, display_quantity=rng.randint(3, 12))
    if draw < 0.48:
        return NewOrder(cl_ord_id, 1, side, quantity, price, OrdType.STOP_LIMIT, stop_price=10_000 - price)
    if draw < 0.53:
        return NewOrder(cl_ord_id, 1, side, quantity * 3, None, OrdType.MARKET, TimeInForce.IMMEDIATE_OR_CANCEL)
    return NewOrder(cl_ord_id, 1, side, quantity, price, post_only=draw > 0.95)
