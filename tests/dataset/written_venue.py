"""Writes journals without a node, including the trailers that the FIX and HTTP gateways append to commands."""

import hashlib
import os
import random
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from decimal import Decimal
from pathlib import Path

from seriatim import schemas
from seriatim.engine import (
    LOGIC_VERSION,
    BustTrade,
    CancelOrder,
    Command,
    Instrument,
    NewOrder,
    ReplaceOrder,
    SchedulePhase,
    SetHalt,
    SetKillSwitch,
    SetPhase,
    TradingPhase,
    command_body,
)
from seriatim.journal import Block, JournalWriter
from seriatim.journal.format.block import crc32c
from seriatim.schemas import Durability, RiskScope, Roles, SessionEnd
from seriatim.schemas.dynamic import bundled_ir
from tests.engine import random_steps
from tests.engine.soak import SeededChooser

START_NS = 1_800_000_000 * 10**9
OPERATOR, NATIVE, FIX, HTTP = 1, 2, 3, 4
OWNERS = {
    OPERATOR: ("", ""),
    NATIVE: ("alice", ""),
    FIX: ("", "FIX.4.4:DESK-É"),
    HTTP: ("bob", "a name of some length"),
}
"""User and name of each session."""
SEQUENCER_TEMPLATES = [bytes([kind.TEMPLATE_ID]) for kind in (schemas.Logoff, schemas.DropCopy, schemas.SetNumbers)]
"""Template ids that a corrupted command must not have, because the reference engine does not check those commands."""
INSTRUMENTS = Instrument(1, "OAK", Decimal("0.01"), Decimal(1)), Instrument(2, "=1+1", Decimal(25), Decimal("1e-8"))


class WrittenVenue:
    """Writes commands to a journal. Each `epoch` begins a segment."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.time_ns, self.seq = folder, START_NS, 0
        self._epoch, self._commands = 0, list[bytes]()
        self._numbers, self._logons = Counter[int](), Counter[int]()

    @contextmanager
    def epoch(self, *, skip_to: int = 0) -> Iterator[None]:
        """Open an epoch, as a starting node does. With `skip_to`, epoch and session ids jump, as after a restore."""
        settings = {"randomness": os.urandom, "schema_ir": bundled_ir(), "schema_version": schemas.SCHEMA.version}
        with JournalWriter(self.folder, segment_bytes=64 << 20, spares=0, **settings) as self._writer:
            self._epoch = skip_to or self._epoch + 1
            first_session = skip_to or len(self._logons) + 1
            opening = {"logic_version": LOGIC_VERSION, "durability": Durability.FSYNC, "session_expiry": 1}
            self.send_bytes(0, schemas.OpenEpoch(epoch=self._epoch, first_session=first_session, **opening).encode())
            yield
            self.end_block()

    def log_on(
        self,
        session: int,
        user: str = "",
        name: str = "",
        roles: Roles = Roles.TRADE | Roles.ADMINISTER,
        tenant: str = "",
    ) -> None:
        self._logons[session] += 1
        fields = {"session_epoch": self._logons[session], "instance": 1, "roles": roles, "tenant": tenant}
        self.send_bytes(0, schemas.OpenSession(session=session, user=user, name=name, **fields).encode())

    def close(self, session: int, end: SessionEnd = SessionEnd.DISCONNECTED) -> None:
        self.send_bytes(0, schemas.CloseSession(session=session, session_epoch=self._logons[session], end=end).encode())

    def send(self, session: int, command: Command, trailer: bytes = b"") -> None:
        self.send_bytes(session, command_body(command) + trailer)

    def send_bytes(self, session: int, body: bytes) -> None:
        self._numbers[session] += bool(session)
        number, logon = self._numbers[session], self._logons.get(session, 0)
        fields = {"number": number, "acked_through": max(number - 1, 0), "session": session, "session_epoch": logon}
        self._commands.append(schemas.Command(**fields, crc=crc32c(0, body), body_length=len(body)).encode() + body)
        self.seq += 1

    def end_block(self, pause_ns: int = 1_000) -> None:
        """Write the commands so far, which all get the same time."""
        if self._commands:
            end, stamp = self._writer.position, {"epoch": self._epoch, "time_ns": self.time_ns}
            block = Block.build(end.index + 1, end.next_seq, self._commands, previous_hash=end.hash, **stamp)
            self._writer.append(block.index, block.data)
        self._commands, self.time_ns = [], self.time_ns + pause_ns


def fix_id(text: bytes) -> int:
    """The engine's id for a ClOrdID that is not a number."""
    return int.from_bytes(hashlib.sha256(text).digest()[:8], "little") | 1 << 63


def as_fix(command: Command, request: int) -> tuple[Command, bytes]:
    """The command as the FIX gateway would send it, with ClOrdIDs in Latin-1."""
    own = getattr(command, "cl_ord_id", None) or f"request-{request}"
    texts = {11: f"désk-{own}".encode("latin-1")}
    if isinstance(command, NewOrder | ReplaceOrder):
        command = replace(command, cl_ord_id=fix_id(texts[11]))
    if isinstance(command, CancelOrder | ReplaceOrder) and command.orig_cl_ord_id:
        texts[41] = f"désk-{command.orig_cl_ord_id}".encode("latin-1")
        command = replace(command, orig_cl_ord_id=fix_id(texts[41]))
    if not isinstance(command, NewOrder | CancelOrder | ReplaceOrder):
        return command, b""
    origin = schemas.Origin(next_in=request, key=bytes(16), key_life=0).encode()
    return command, origin + b"".join(b"%d=%b\x01" % field for field in texts.items())


def write_random_venue(folder: Path, seed: int, steps: int = 900) -> Path:
    """Write three epochs of the engine's random steps, the last of them in a new generation."""
    rng, venue = random.Random(seed), WrittenVenue(folder)
    for skip_to in (0, 0, 1 << 21):
        with venue.epoch(skip_to=skip_to):
            for session, (user, name) in OWNERS.items():
                venue.log_on(session, user, name)
            for instrument in INSTRUMENTS:
                venue.send(OPERATOR, instrument)
            for count in range(steps):
                _random_step(venue, rng)
                if count % 100 == 0:  # undo random halts and kill switches, so that trading continues
                    venue.send(OPERATOR, SetHalt(on=False))
                    venue.send(OPERATOR, SetPhase(TradingPhase.CONTINUOUS))
                    for session in OWNERS:
                        venue.send(OPERATOR, SetKillSwitch(RiskScope.SESSION, session, engaged=False))
                    venue.send(OPERATOR, BustTrade(rng.randint(1, 1 + venue.seq // 20)))
                if rng.random() < 0.04:
                    venue.end_block(rng.choice([1, 10**6, 10**9]))
    return folder


def _random_step(venue: WrittenVenue, rng: random.Random) -> None:
    step, session = random_steps.step(SeededChooser(rng), admin_ratio=25), rng.choice(list(OWNERS))
    match step.action:
        case None:
            venue.send_bytes(0, schemas.Tick().encode())
        case SessionEnd():
            venue.close(session)
            venue.log_on(session, *OWNERS[session])
        case bytes() if step.action[2:3] not in SEQUENCER_TEMPLATES:
            venue.send_bytes(session, step.action)
        case command if isinstance(command, Command) and not isinstance(command, random_steps.DropCopy):
            if step.due_in_ns is not None:
                field = "time_ns" if isinstance(command, SchedulePhase) else "expire_time_ns"
                command = replace(command, **{field: venue.time_ns + step.due_in_ns})
            trailer = b""
            if session == FIX:
                command, trailer = as_fix(command, venue.seq)
            elif session == HTTP and isinstance(command, NewOrder) and rng.random() < 0.8:
                trailer = f"oid=注文-{venue.seq}".encode()
            with suppress(ValueError):  # the command cannot be encoded
                venue.send(session, command, trailer)
