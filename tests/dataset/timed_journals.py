"""Writes journals without a node, with any times and block sizes, and executes them with the reference engine."""

import os
import random
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from decimal import Decimal
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple

from seriatim.engine import (
    LOGIC_VERSION,
    BustTrade,
    CancelOrder,
    Engine,
    Event,
    Filled,
    Instrument,
    NewOrder,
    ReplaceOrder,
    Side,
    command_body,
)
from seriatim.journal import Block, Frame, JournalReader, JournalWriter, Position
from seriatim.journal.format.block import HEADER, _frame, crc32c
from seriatim.schemas import SCHEMA, Command, Durability, OpenEpoch, OpenSession, Roles, Tick
from seriatim.schemas.dynamic import bundled_ir
from tests.engine import random_steps
from tests.engine.soak import SeededChooser
from tests.golden.reference_replica import ReferenceReplica

OAK, ELM = Instrument(1, "OAK", Decimal("0.01"), Decimal(1)), Instrument(2, "ELM", Decimal("0.5"), Decimal("0.1"))
USERS = {1: "", 2: "desk", 3: "desk", 4: "other"}
SECOND = 1_000_000_000


def ns(text: str) -> int:
    """An ISO time with an offset, in nanoseconds."""
    return int(datetime.fromisoformat(text).timestamp()) * SECOND


START_NS = ns("2026-01-05T14:30Z")


class Entry(NamedTuple):
    """A command of the log; session 0 is the node."""

    time_ns: int
    session: int
    body: bytes


def entry(time_ns: int, session: int, command: Any) -> Entry:
    """An entry from a command of the engine, or from a message of the node."""
    return Entry(time_ns, session, command_body(command) if session else command.encode())


def opening(time_ns: int = START_NS, users: dict[int, str] = USERS) -> list[Entry]:
    """The first entries of a journal: an epoch, a logon for each session, and two instruments."""
    epoch = OpenEpoch(
        epoch=1, logic_version=LOGIC_VERSION, durability=Durability.FSYNC, first_session=1, session_expiry=0
    )
    roles = Roles.TRADE | Roles.ADMINISTER | Roles.OBSERVE
    logons = [
        OpenSession(session=id_, session_epoch=1, instance=1, user=user, roles=roles) for id_, user in users.items()
    ]
    operator = next(session for session, user in users.items() if not user)
    return [
        *(entry(time_ns, 0, each) for each in (epoch, *logons)),
        *(entry(time_ns, operator, each) for each in (OAK, ELM)),
    ]


def scripted(*commands: tuple[int, Any]) -> list[Entry]:
    """The `opening` entries, followed from seq 8 by `commands` at one-second intervals."""
    return opening() + [entry(START_NS + SECOND * (1 + at), *command) for at, command in enumerate(commands)]


def random_entries(seed: int, count: int) -> list[Entry]:
    """Orders of all kinds, many commands that name recent order and trade ids, and ticks. Times often repeat."""
    rng, engine, entries, last_trade = random.Random(seed), Engine(), opening(), 0
    chooser, time_ns = SeededChooser(rng), START_NS
    for terms in (OAK, ELM):
        engine.apply(1, terms)
    while len(entries) < count:
        time_ns += rng.choice([0, 0, 1, 1_000, SECOND // 4, SECOND])
        session, order_id = rng.randint(2, 4), max(engine.last_order_id - rng.randint(-1, 8), 1)
        side, price = rng.choice([Side.BUY, Side.SELL]), rng.randint(98, 102)
        plain = NewOrder(
            rng.randint(1, 60), rng.randint(1, 2), side, rng.randint(1, 9), price, account=rng.choice([0, 5])
        )
        choices = [
            (10, session, plain),
            (2, session, random_steps.rich_order(chooser)),
            (2, session, random_steps.stop_order(chooser)),
            (5, session, CancelOrder(order_id=order_id)),
            (5, session, ReplaceOrder(order_id=order_id, price=price)),
            (1, 1, BustTrade(max(last_trade - rng.randint(-1, 4), 1))),
            (1, 0, Tick()),
        ]
        with suppress(ValueError):  # the command cannot be encoded
            entries.append(entry(time_ns, *rng.choices(choices, [choice[0] for choice in choices])[0][1:]))
            events = engine.execute_bytes(*entries[-1][1:], time_ns) if entries[-1].session else []
            last_trade = max((event.trade_id for event in events if isinstance(event, Filled)), default=last_trade)
    return entries


def frames_of(entries: Iterable[Entry]) -> Iterator[Frame]:
    """The entries as a node would stamp them."""
    numbers: dict[int, int] = {}
    for seq, (time_ns, session, body) in enumerate(entries, 1):
        number = numbers[session] = numbers.get(session, 0) + 1 if session else 0
        fields = {"session": session, "session_epoch": min(session, 1), "crc": crc32c(0, body)}
        header = Command(number=number, acked_through=number, body_length=len(body), **fields)
        yield Frame(seq, time_ns, 1, memoryview(header.encode() + body))


def block_after(end: Position, frames: Sequence[Frame]) -> Block:
    """The next block, whose frames keep their own times."""
    commands = [bytes(frame.body) for frame in frames]
    model = Block.build(end.index + 1, end.next_seq, commands, time_ns=frames[-1].time_ns, previous_hash=end.hash)
    body = b"".join(_frame(frame.seq, frame.time_ns, frame.epoch, bytes(frame.body)) for frame in frames)
    fields = HEADER.unpack_from(model.header)[:-1]
    return Block(HEADER.pack(*fields, crc32c(crc32c(0, HEADER.pack(*fields, 0)[:-4]), body)) + body)


def writer_of(folder: Path) -> JournalWriter:
    """Open a journal writer on a new 2 MiB segment."""
    schema = {"schema_ir": bundled_ir(), "schema_version": SCHEMA.version}
    return JournalWriter(folder, randomness=os.urandom, segment_bytes=2 << 20, spares=0, **schema)


def append(writer: JournalWriter, frames: Sequence[Frame], block_frames: int = 40) -> None:
    """Append frames in blocks of random sizes up to `block_frames`."""
    rng, cuts = random.Random(len(frames)), [0]
    while cuts[-1] < len(frames):
        cuts.append(cuts[-1] + rng.randint(1, block_frames))
    for start, end in pairwise(cuts):
        block = block_after(writer.position, frames[start:end])
        writer.append(block.index, block.data)


def write(folder: Path, entries: Sequence[Entry], block_frames: int = 40) -> Path:
    """Write the entries that the journal in `folder` does not have yet, as a new segment."""
    with writer_of(folder) as writer:
        append(writer, list(frames_of(entries))[writer.position.next_seq - 1 :], block_frames)
    return folder


def stored_frames(folder: Path) -> list[Frame]:
    """Copies of all frames of a journal."""
    with JournalReader(folder) as reader:
        frames = (frame for block in reader for frame in block.frames())
        return [Frame(frame.seq, frame.time_ns, frame.epoch, memoryview(bytes(frame.body))) for frame in frames]


def reference_events(entries: Iterable[Entry]) -> list[list[Event]]:
    """The events of each entry, from the reference engine."""
    return list(map(ReferenceReplica(set()).apply, frames_of(entries)))
