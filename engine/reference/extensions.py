"""Extensions: the messages after a command that name its accounts, or state the busts that its sender knows of."""

import struct
from dataclasses import replace
from typing import Any

from seriatim.engine.commands import Command, MassCancel, NewOrder, ReplaceOrder
from seriatim.engine.reference.account_names import claim, number_of
from seriatim.engine.reference.addressing import resolve_order
from seriatim.engine.reference.decoding import SCHEMA_ID
from seriatim.engine.state.engine_state import EngineState, Trade
from seriatim.engine.state.rejection import check
from seriatim.schemas import RejectReason

ORIGIN, ACCOUNT, TO_ACCOUNT, KNOWN_BUSTS = 18, 185, 186, 187
LAYOUTS = {ACCOUNT: "<32s", TO_ACCOUNT: "<32s", KNOWN_BUSTS: "<q"}
COMMANDS = {ACCOUNT: {10, 14, 15, 111, 163, 164, 166}, TO_ACCOUNT: {166}, KNOWN_BUSTS: {111}}
"""The templates of the commands that take each extension."""

Extensions = dict[int, Any]
"""The field of each extension, by template."""


def decode_extensions(body: bytes) -> Extensions:
    """Return the extensions of a command. Raises `Rejection` if it cannot have them."""
    command, _, rest = _split(body)
    template, block, rest = _split(rest)
    if template == ORIGIN:
        template, block, rest = _split(rest)
    found: Extensions = {}
    while template in LAYOUTS:
        is_complete = len(block) >= struct.calcsize(LAYOUTS[template])
        check(is_complete and template not in found and command in COMMANDS[template], RejectReason.MALFORMED)
        (found[template],) = struct.unpack_from(LAYOUTS[template], block)
        template, block, rest = _split(rest)
    check(found.get(KNOWN_BUSTS, 0) >= 0, RejectReason.MALFORMED)
    return found


def extended_order(state: EngineState, session: int, command: Command, extensions: Extensions) -> Command:
    """Return an order command with the account and the quantity that its extensions mean."""
    if ACCOUNT in extensions and isinstance(command, NewOrder | ReplaceOrder | MassCancel):
        resolve = claim if isinstance(command, NewOrder) else number_of
        command = replace(command, account=resolve(state, state.user(session), extensions[ACCOUNT]))
    if KNOWN_BUSTS in extensions and isinstance(command, ReplaceOrder):
        unknown = resolve_order(state, session, command).busted - extensions[KNOWN_BUSTS]
        if command.quantity is not None and min(command.quantity, unknown) > 0:
            command = replace(command, quantity=command.quantity + unknown)
    return command


def count_bust(state: EngineState, trade: Trade) -> None:
    """Add a busted trade to its live orders."""
    for order in state.live.values():
        if order.order_id in trade.order_ids:
            order.busted += trade.quantity


def _split(data: bytes) -> tuple[int, bytes, bytes]:
    """Return the first message's template, or 0; its block, unless that is truncated; and the bytes after it."""
    length, template, schema = struct.unpack_from("<HHH", data) if len(data) >= 8 else (0, 0, 0)
    end = 8 + length
    return template if schema == SCHEMA_ID else 0, data[8:end] if end <= len(data) else b"", data[end:]
