"""Command arrays give the same outcome as single commands, and clear errors."""

import subprocess
import sys
import threading
from decimal import Decimal
from typing import Any

import numpy as np
import pytest

from seriatim.engine import (
    COMMAND,
    EVENT,
    ArrayError,
    CancelOrder,
    Engine,
    EventKind,
    FieldOutOfRangeError,
    NewOrder,
    RejectReason,
    command_row,
    events_of,
    pack_plain,
    row_bytes,
)
from tests.engine.orders import BUY, ME, OTHER, SELL, limit
from tests.engine.plain_flows import new_engine, random_flow, terms
from tests.waiting import TIMEOUT_S


@pytest.mark.parametrize(
    "order",
    [
        NewOrder(1, 2, BUY, 3, 4, account=5),
        NewOrder(2**64 - 1, 2**32 - 1, SELL, -(2**63), 2**63 - 1, ord_type=255, time_in_force=254, account=2**32 - 1),
        NewOrder(1, 2, BUY, 3),
    ],
)
def test_a_plain_order_has_the_same_row_however_it_is_packed(order: NewOrder):
    row = bytearray(COMMAND.itemsize)
    assert pack_plain(order, row)
    assert row == row_bytes(0, order)


@pytest.mark.parametrize("fields", [{"display_quantity": 1}, {"post_only": True}, {"price": 1.5}, {"account": -1}])
def test_an_order_that_does_not_fit_a_row_is_not_packed(fields: dict[str, Any]):
    assert not pack_plain(NewOrder(1, 2, BUY, 3, **fields), bytearray(COMMAND.itemsize))


@pytest.mark.system
@pytest.mark.parametrize("capacity", [None, 1, 7, 100_000])
def test_an_array_gives_the_same_events_as_single_commands(capacity):
    flow = random_flow(seed=2, count=3_000)
    one_by_one, batched = new_engine(), new_engine()
    expected = [one_by_one.apply(session, command) for session, command in flow]
    commands = np.concatenate([command_row(session, command) for session, command in flow])
    out = None if capacity is None else np.empty(capacity, EVENT)
    rows = batched.apply_array(commands, out)
    assert events_of(rows, terms) == [event for events in expected for event in events]
    assert rows["number"].tolist() == [number for number, events in enumerate(expected) for _ in events]
    assert rows["index"].tolist() == [index for events in expected for index in range(len(events))]
    assert batched.outcome_hash == one_by_one.outcome_hash


def test_preallocation_does_not_change_the_outcome():
    flow = random_flow(seed=3, count=3_000)
    commands = np.concatenate([command_row(session, command) for session, command in flow])
    plain, preallocated = new_engine(), Engine(room=20)
    for instrument in (1, 2):
        preallocated.define_instrument(instrument, f"OAK{instrument}", tick_size=Decimal("0.01"), lot_size=Decimal(1))
    assert plain.apply_array(commands).tobytes() == preallocated.apply_array(commands).tobytes()
    assert preallocated.live_orders > 20
    assert preallocated.snapshot() == plain.snapshot()


@pytest.mark.parametrize("room", [-1, 11, 2**40])
def test_preallocation_cannot_exceed_the_order_limit(room):
    with pytest.raises(FieldOutOfRangeError, match="room"):
        Engine(orders_max=10, room=room)


def test_events_that_fit_are_returned_in_the_callers_array():
    out = np.empty(10, EVENT)
    rows = new_engine().apply_array(command_row(ME, limit(1, BUY, 10, 100)), out)
    assert np.shares_memory(rows, out)


def test_one_command_may_produce_more_events_than_the_buffer_holds():
    engine = new_engine()
    for cl_ord_id in range(1, 501):
        engine.apply(ME, limit(cl_ord_id, BUY, 1, 100))
    rows = engine.apply_array(command_row(OTHER, limit(1, SELL, 500, 100)), np.empty(3, EVENT))
    assert rows["contra_cl_ord_id"][1:].tolist() == list(range(1, 501))
    assert rows[-1]["kind"] == EventKind.FILLED
    assert rows[-1]["leaves"] == 0


def test_no_commands_give_no_events():
    assert len(new_engine().apply_array(np.empty(0, COMMAND))) == 0


def test_a_row_of_an_unknown_kind_is_rejected_like_any_command():
    rows = np.array([(60, *[0] * 10)], COMMAND)
    event = new_engine().apply_array(rows)[0]
    assert (event["kind"], event["template_id"], event["reason"]) == (
        EventKind.REJECTED,
        60,
        RejectReason.UNKNOWN_COMMAND,
    )


@pytest.mark.parametrize("commands", [np.zeros(3), np.zeros((2, 2), COMMAND), np.zeros(2, EVENT), [1], None])
def test_another_dtype_or_shape_is_an_array_error(commands):
    with pytest.raises(ArrayError, match="COMMAND"):
        new_engine().apply_array(commands)


@pytest.mark.parametrize("out", [np.empty(0, EVENT), np.empty(8, COMMAND), np.empty(8, EVENT)[::2], [1]])
def test_an_array_that_cannot_take_events_is_an_array_error(out):
    with pytest.raises(ArrayError, match="EVENT"):
        new_engine().apply_array(np.empty(0, COMMAND), out)


@pytest.mark.parametrize(
    ("command", "field"),
    [
        (CancelOrder(2**64), "orig_cl_ord_id"),
        (NewOrder(1, 1, 1, 2**63, 1), "quantity"),
        (NewOrder(1, 1, 256, 1, 1), "side"),
        (NewOrder(-1, 1, 1, 1, 1), "cl_ord_id"),
    ],
)
def test_a_value_that_does_not_fit_names_its_field(command, field):
    with pytest.raises(FieldOutOfRangeError, match=field) as raised:
        new_engine().apply(ME, command)
    assert raised.value.field == field


def test_levels_are_the_best_first_up_to_the_depth():
    engine = new_engine()
    for price in range(100, 120):
        engine.apply(ME, limit(price, SELL, 2, price))
        engine.apply(OTHER, limit(price, SELL, 3, price))
    levels = engine.levels(1, SELL, depth=2)
    assert levels["price"].tolist() == [100, 101]
    assert levels["quantity"].tolist() == [5, 5]
    assert levels["orders"].tolist() == [2, 2]
    assert len(engine.levels(9, SELL)) == 0
    assert len(engine.levels(1, 3)) == 0


def test_threads_that_share_an_engine_are_serialised():
    engine = new_engine()

    def trade(session: int) -> None:
        commands = np.concatenate([command_row(session, limit(cl_ord_id, BUY, 1, 100)) for cl_ord_id in range(1, 501)])
        engine.apply_array(commands)

    threads = [threading.Thread(target=trade, args=(session,)) for session in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(TIMEOUT_S)
    assert engine.live_orders == 2_000


@pytest.mark.system
def test_the_outcome_is_the_same_in_every_process():
    program = (
        "from tests.engine.plain_flows import new_engine, random_flow\n"
        "engine = new_engine()\n"
        "[engine.apply(*step) for step in random_flow(seed=3, count=500)]\n"
        "print(engine.outcome_hash)"
    )
    hashes = {subprocess.run([sys.executable, "-c", program], capture_output=True, check=True).stdout for _ in range(2)}
    assert len(hashes) == 1


def test_misaligned_arrays_give_the_same_events():
    commands = np.concatenate([command_row(ME, limit(1, SELL, 10, 100)), command_row(OTHER, limit(1, BUY, 10, 100))])
    expected = new_engine().apply_array(commands)
    misaligned_commands = np.frombuffer(b"\0" + commands.tobytes(), COMMAND, offset=1)
    out = np.frombuffer(bytearray(1 + 8 * EVENT.itemsize), EVENT, offset=1)
    events = new_engine().apply_array(misaligned_commands, out)
    assert len(expected) == 3
    assert out[: len(events)].tobytes() == expected.tobytes()
