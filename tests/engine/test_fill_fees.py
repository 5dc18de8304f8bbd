"""The fees of fills and busts in event objects, arrays and text, and for peers of the previous release."""

import pickle
from decimal import Decimal
from fractions import Fraction

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from seriatim.engine import EVENT, EventArray, EventKind, Filled, TradeBusted
from seriatim.recorder.event_log.record import rows_for_peer
from seriatim.schemas import SCHEMA, RejectReason

RATES = st.integers(-100_000, 100_000)
SIZES = st.integers(1, 10**12)


def rows_with(own: int, contra: int, mantissa: int = 1, exponent: int = 0, decimals: int = 8) -> EventArray:
    """Return a fill and a bust with the fee terms of the manual, an unfunded fill, and an order of account 7."""
    terms = own % 2**18 | contra % 2**18 << 18 | decimals << 36 | exponent << 41 | mantissa << 46
    rows = np.zeros(4, EVENT)
    rows["kind"] = EventKind.FILLED, EventKind.TRADE_BUSTED, EventKind.FILLED, EventKind.ACCEPTED
    rows["side"] = rows["liquidity"] = rows["contra_order_id"] = 1
    rows["price"] = rows["quantity"] = 1_000
    parts = terms % 2**32, (terms >> 32) % 2**16, (terms >> 48) % 2**8, terms >> 56
    rows[["account", "template_id", "ord_type", "time_in_force"]] = [parts, parts, (0, 0, 0, 0), (7, 0, 2, 1)]
    return rows.view(EventArray)


@given(st.tuples(RATES, RATES), st.tuples(st.integers(1, 99_999), st.integers(0, 31), st.integers(0, 18)), SIZES, SIZES)
def test_fees_are_exact(rates: tuple[int, int], scale: tuple[int, int, int], price: int, quantity: int):
    (mantissa, exponent, decimals), rows = scale, rows_with(*rates, *scale)
    rows["price"], rows["quantity"] = price, quantity
    value = Fraction(price * quantity * mantissa * 10**exponent)
    own, contra = (Fraction(int(value * rate / 10**6), 10**decimals) for rate in rates)
    trades = [event for event in rows.typed() if isinstance(event, Filled | TradeBusted)]
    assert [(trade.fee, trade.contra_fee) for trade in trades] == [(own, contra), (own, contra), (None, None)]
    assert (rows.fee.tolist(), rows.contra_fee.tolist()) == ([own, own, 0, 0], [contra, contra, 0, 0])
    assert pickle.loads(pickle.dumps(trades)) == trades


def test_columns_and_text_show_fees_and_not_their_terms():
    rows = rows_with(15, -1, 99_999, decimals=18)
    columns = rows.columns()
    assert columns["fee"].tolist() == [Decimal("1499985e-18")] * 2 + [0, 0]
    assert (columns["account"].tolist(), columns["ord_type"].tolist()) == ([0, 0, 0, 7], ["", "", "", "LIMIT"])
    assert "template_id" not in columns
    assert str(rows[0]).endswith("fee=0.000000000001499985 contra_fee=-0.000000000000099999")
    assert "fee" not in rows[2:].columns()
    assert "fee" not in str(rows[2:])


def test_duckdb_does_not_round_the_fees_that_its_sample_of_a_data_frame_misses():
    duckdb, pandas = pytest.importorskip("duckdb"), pytest.importorskip("pandas")
    coarse, fine = rows_with(1, 0, decimals=2), rows_with(1, 0, decimals=10)
    rows = np.concatenate([coarse[:1], fine[:1], fine[3:].repeat(5_000)]).view(EventArray)
    assert duckdb.from_df(pandas.DataFrame(rows.columns())).sum("fee").fetchall() == [(Decimal("0.0100000001"),)]


def test_a_peer_of_schema_7_gets_an_invalid_quantity_for_a_minimum():
    rows = rows_with(15, -1)[:2]
    rows["kind"] = EventKind.REJECTED
    rows["reason"] = RejectReason.QUANTITY_BELOW_MINIMUM, RejectReason.VALUE_BELOW_MINIMUM
    assert rows_for_peer(rows, 7)["reason"].tolist() == [RejectReason.INVALID_QUANTITY] * 2


def test_an_older_peer_gets_a_copy_without_fee_terms_and_new_reasons():
    rows = rows_with(15, -1)
    rows["kind"][2], rows["reason"][2] = EventKind.REJECTED, RejectReason.INSUFFICIENT_FUNDS
    original = rows.tobytes()
    older = rows_for_peer(rows, 6)[["account", "template_id", "reason"]].tolist()
    assert older == [(0, 0, 0), (0, 0, 0), (0, 0, RejectReason.VALUE_ABOVE_MAXIMUM), (7, 0, 0)]
    assert rows_for_peer(rows, SCHEMA.version).tobytes() == original
