"""The native encoder of orders and cancels matches the Python encoder, and falls back to Python for invalid input."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from seriatim._core.client import encode_order
from seriatim.client._origin import encode
from seriatim.engine import CancelOrder, NewOrder, Side

EDGE_VALUES = st.sampled_from(
    [None, True, False, 1.5, "1", np.int64(3), -1, 255, 2**32, 2**63 - 1, -(2**63), 2**63, 2**64]
)
SMALL = st.integers(0, 4)
FIELDS = ("price", "ord_type", "time_in_force", "account", "stop_price", "display_quantity", "minimum_quantity")
FIELDS += ("expire_time_ns", "self_trade_group", "self_trade_prevention")


@pytest.mark.system
@given(
    valid=st.dictionaries(st.sampled_from(FIELDS), SMALL) | st.just({"post_only": True}),
    odd=st.dictionaries(
        st.sampled_from((*FIELDS, "post_only", "cl_ord_id", "side", "quantity")), EDGE_VALUES, max_size=1
    ),
    key=st.none() | st.text(max_size=20) | st.binary(max_size=17) | st.binary(min_size=16, max_size=16),
    key_life_s=st.none() | st.just(86_400.0) | st.floats() | SMALL,
    next_in=st.none() | SMALL | EDGE_VALUES,
)
def test_both_encoders_give_the_same_bytes(valid, odd, key, key_life_s, next_in):
    order = NewOrder(**{"cl_ord_id": 7, "instrument": 1, "side": Side.BUY, "quantity": 3} | valid | odd)
    if (native := encode_order(order, key, key_life_s, next_in)) is not None:
        assert native == encode(order, key, key_life_s, next_in)


@given(orig_cl_ord_id=st.integers(1, 2**64 - 1), key=st.none() | st.just("cancel 4711"))
def test_both_encoders_give_the_same_bytes_for_a_plain_cancel(orig_cl_ord_id, key):
    assert encode_order(cancel := CancelOrder(orig_cl_ord_id), key, None, None) == encode(cancel, key, None, None)


@pytest.mark.parametrize(
    "fields",
    [
        {"order_id": 1},
        {"instrument": 0},
        {"side": Side.BUY},
        *({"orig_cl_ord_id": odd} for odd in (None, True, 1.5, "1", np.int64(3), -1, 2**64)),
        *({name: odd} for name in ("order_id", "side") for odd in (False, 0.0, -1, 2**64)),
    ],
    ids=str,
)
def test_any_other_cancel_is_left_to_python(fields):
    assert encode_order(CancelOrder(**{"orig_cl_ord_id": 7} | fields), None, None, None) is None


def test_plain_extended_and_keyed_orders_are_encoded_natively():
    for fields, key in (({}, None), ({"post_only": True}, None), ({}, "order 4711")):
        order = NewOrder(1, 1, Side.BUY, 3, 100, **fields)
        assert encode_order(order, key, None, None) == encode(order, key, None, None)
