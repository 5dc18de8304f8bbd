"""A class with `fast_init` behaves like the dataclass that it was."""

import inspect
import sys
from dataclasses import FrozenInstanceError, dataclass, fields, make_dataclass, replace

import pytest

from seriatim._core.engine import Slots
from seriatim.engine import CancelOrder, Filled, NewOrder, Party, ReduceOrder, ReplaceOrder, Side


@pytest.mark.parametrize("kind", [NewOrder, CancelOrder, ReduceOrder, ReplaceOrder, Party, Filled])
def test_each_argument_and_default_reaches_its_field(kind: type):
    parameters = inspect.signature(kind).parameters.values()
    assert {each.name for each in parameters} == {field.name for field in fields(kind)}
    positional = [each.name for each in parameters if each.kind is each.POSITIONAL_OR_KEYWORD]
    keywords = {each.name: each.name for each in parameters if each.kind is each.KEYWORD_ONLY}
    full = kind(*positional, **keywords)
    assert all(getattr(full, each.name) == each.name for each in parameters)
    required = {each.name: 7 for each in parameters if each.default is each.empty}
    assert all(getattr(kind(**required), each.name) == required.get(each.name, each.default) for each in parameters)
    with pytest.raises(TypeError, match=rf"{kind.__name__}.__init__\(\) takes"):
        kind(*positional, 1)
    with pytest.raises(FrozenInstanceError):
        setattr(full, positional[0], 1)


def test_subclasses_and_replace_work():
    class Bid(NewOrder):
        def __init__(self, cl_ord_id: int) -> None:
            super().__init__(cl_ord_id, 1, Side.BUY, 5)

    @dataclass(frozen=True, slots=True)
    class Tagged(NewOrder):
        tag: str = ""

    class Shadowing(NewOrder):
        account = 0

    assert Shadowing(3, 1, Side.BUY, 5, account=7).account == 7
    assert (Bid(3).cl_ord_id, Bid(3).price) == (3, None)
    assert replace(Tagged(3, 1, Side.BUY, 5, tag="a"), price=9) == Tagged(3, 1, Side.BUY, 5, 9, tag="a")


def test_fields_are_released():
    value = object()
    before = sys.getrefcount(value)
    order = ReduceOrder(value, value)
    order.__init__(value, 1)
    del order
    assert sys.getrefcount(value) == before


def test_only_the_slots_of_an_instance_are_written():
    with pytest.raises(TypeError, match="ReduceOrder"):
        Slots(ReduceOrder, ["quantity"]).fill(object(), (1,))
    with pytest.raises(TypeError, match="a value for each slot"):
        Slots(ReduceOrder, ["quantity"]).fill(ReduceOrder(1, 2), (1, 2))
    for kind, name in (make_dataclass("WithoutSlots", ["price"]), "price"), (slice, "start"):
        with pytest.raises(AttributeError, match="no slot"):
            Slots(kind, [name])
