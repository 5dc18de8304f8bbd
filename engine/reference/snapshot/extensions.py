"""The optional sections `ACCT` and `BUST`."""

from collections.abc import Iterator

from seriatim.engine.reference.snapshot import account_names
from seriatim.engine.reference.snapshot.packing import SectionReader, pack
from seriatim.engine.state.engine_state import EngineState

BUSTED = "QIq"


def write(state: EngineState) -> Iterator[tuple[bytes, bytes]]:
    """Yield the name and the payload of each section that has an entry."""
    if state.account_names:
        yield b"ACCT", account_names.write(state.account_names)
    if busted := sorted((order.order_id, order.session, order.busted) for order in state.live.values() if order.busted):
        yield b"BUST", pack("I", len(busted)) + b"".join(pack(BUSTED, *entry) for entry in busted)


def read(reader: SectionReader, state: EngineState) -> None:
    """Read those of the sections that come next."""
    if state.logic_version >= 9 and reader.is_at(b"ACCT"):
        state.account_names = account_names.read(reader.section(b"ACCT"))
    if state.logic_version >= 9 and reader.is_at(b"BUST"):
        section, orders = reader.section(b"BUST"), {order.order_id: order for order in state.live.values()}
        for _ in range(*section.take("I")):
            order_id, _session, lots = section.take(BUSTED)
            section.check(order_id in orders and 0 < lots <= orders[order_id].filled, "an invalid busted quantity")
            orders[order_id].busted = lots
