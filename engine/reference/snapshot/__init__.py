"""Saves and loads the whole state. Written from docs/internals/snapshot-format.md alone, with one module per kind of
section.

Loading checks each field, then checks that saving the result gives the same bytes. That detects entries which are out
of order, duplicated or redundant.
"""

from collections.abc import Callable

from seriatim.engine.errors import SnapshotError
from seriatim.engine.reference.snapshot import (
    calendars,
    customers,
    extensions,
    funds,
    instruments,
    orders,
    risks,
    statuses,
    tasks,
    trades,
    users,
)
from seriatim.engine.reference.snapshot.packing import HEADER, SECTION, SectionReader, crc32c, pack, size_of
from seriatim.engine.reference.snapshot.venue import VENUE_LAYOUT, read_venue
from seriatim.engine.state.engine_state import EngineState

MAGIC = b"SRTMENGN"
"""First bytes of an engine snapshot."""
FORMAT_VERSIONS = 1, 2, 3, 4, 5

SectionCodecs = dict[bytes, tuple[Callable[[EngineState], bytes], Callable[[SectionReader, EngineState], None]]]
SECTIONS: SectionCodecs = {
    b"USER": (users.write, users.read),
    b"TENA": (statuses.write_tenants, statuses.read_tenants),
    b"STAT": (statuses.write_statuses, statuses.read_statuses),
    b"INST": (instruments.write, instruments.read),
    b"QUEU": (orders.write_queues, orders.read_queues),
    b"STOP": (orders.write_stops, orders.read_stops),
    b"RISK": (risks.write, risks.read),
    b"TASK": (tasks.write, tasks.read),
    b"FILL": (trades.write, trades.read),
}
"""The writer and reader of each section after `VENU`, in file order."""
SINCE = {b"USER": 5, b"TENA": 7, b"STAT": 7}
"""The logic version that introduced a section, if later than 1."""


def format_of(logic_version: int) -> int:
    """Return the snapshot format version. Each of these logic versions began a new one."""
    return sum(logic_version >= first for first in (1, 5, 7, 8, 9))


def sections_of(state: EngineState) -> SectionCodecs:
    """Return the sections that the state's logic version has."""
    return {name: part for name, part in SECTIONS.items() if state.logic_version >= SINCE.get(name, 1)}


def save(state: EngineState, outcome_hash: int) -> bytes:
    """Serialise the header and all sections."""
    remaining_fields = state.now_ns, outcome_hash, state.last_order_id, state.last_trade_id
    skipped = b"".join(pack("QQ", ids[0], ids[-1]) for ids in state.skipped_trade_ids)
    sections = _section(b"VENU", pack(VENUE_LAYOUT, state.logic_version, state.orders_max, *remaining_fields) + skipped)
    if state.customers:
        sections += _section(b"CUST", customers.write_customers(state))
    if state.credentials:
        sections += _section(b"CRED", customers.write_credentials(state.credentials))
    for name, (write, _) in sections_of(state).items():
        sections += _section(name, write(state))
    sections += b"".join(_section(*each) for each in extensions.write(state))
    if state.calendars or state.calendar_draft:
        sections += _section(b"CALE", calendars.write(state))
    if state.funds.is_used:
        sections += _section(b"FUND", funds.write(state)) + _section(b"SETL", funds.write_records(state))
    return pack(HEADER, MAGIC, format_of(state.logic_version), 0, size_of(HEADER) + len(sections)) + sections


def _section(name: bytes, payload: bytes) -> bytes:
    return pack(SECTION, name, crc32c(payload), len(payload)) + payload


def load(snapshot: bytes) -> tuple[EngineState, int]:
    """Return the state and its outcome hash. Raises `SnapshotError`."""
    reader = SectionReader(snapshot)
    reader.check(snapshot.startswith(MAGIC), "not a snapshot of the expected kind")
    _magic, version, zero, length = reader.take(HEADER)
    reader.check(version in FORMAT_VERSIONS, f"format version {version}, which this release does not support", at=8)
    reader.check(zero == 0, "the reserved field is not zero", at=12)
    reader.check(length == len(snapshot), "the snapshot is truncated or has trailing bytes", at=16)
    state, outcome_hash = read_venue(reader.section(b"VENU"))
    reader.check(version == format_of(state.logic_version), "the format version does not match the logic version", at=8)
    if state.logic_version >= 9 and reader.is_at(b"CUST"):
        customers.read_customers(reader.section(b"CUST"), state)
    if state.logic_version >= 9 and reader.is_at(b"CRED"):
        state.credentials = customers.parse_credentials(reader.section(b"CRED"))
    for name, (_, read) in sections_of(state).items():
        section = reader.section(name)
        read(section, state)
        section.finish()
    extensions.read(reader, state)
    if state.logic_version >= 7 and reader.has_remaining and not reader.is_at(b"FUND"):
        calendars.read(reader.section(b"CALE"), state)
    if state.logic_version >= 8 and reader.has_remaining:
        funds.read(reader.section(b"FUND"), state)
        funds.read_records(reader.section(b"SETL"), state)
    reader.finish()
    _check_canonical(snapshot, save(state, outcome_hash))
    return state, outcome_hash


def _check_canonical(snapshot: bytes, resaved: bytes) -> None:
    if snapshot != resaved:
        offset = next(
            (
                offset
                for offset, (old_byte, new_byte) in enumerate(zip(snapshot, resaved, strict=False))
                if old_byte != new_byte
            ),
            len(resaved),
        )
        raise SnapshotError(f"at byte {offset} of the snapshot: the encoding is not canonical")
