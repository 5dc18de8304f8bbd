"""Prices, quantities and symbols are converted exactly, or with an error."""

from decimal import Decimal, localcontext
from fractions import Fraction

import numpy as np
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from seriatim.engine import (
    NO_PRICE,
    TERMS,
    FieldOutOfRangeError,
    Instrument,
    InstrumentLookupError,
    InstrumentTable,
    instrument_of,
)

OAK = Instrument(1, "OAK", Decimal("0.05"), Decimal(10))
ELM = Instrument(2, "ELM", Decimal(1), Decimal("0.001"))
COUNT_MAX = 2**63 - 1
SIZES = st.builds("{}E{}".format, st.integers(1, 10**18 - 1), st.integers(-18, 18)).map(Decimal)


@settings(deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(SIZES, SIZES, st.integers(-COUNT_MAX, COUNT_MAX))
def test_conversion_is_exact_in_any_decimal_context(tick_size: Decimal, lot_size: Decimal, count: int):
    instrument = Instrument(1, "OAK", tick_size, lot_size)
    with localcontext(prec=2):
        price, quantity = instrument.to_price(count), instrument.to_quantity(count)
        assert (Fraction(price), Fraction(quantity)) == (Fraction(tick_size) * count, Fraction(lot_size) * count)
        assert instrument.to_ticks(price) == instrument.to_ticks(str(price)) == instrument.to_lots(quantity) == count


def test_integers_of_python_and_numpy_are_accepted():
    assert (OAK.to_ticks(100), OAK.to_lots(np.int64(30)), OAK.to_price(np.uint64(3))) == (2_000, 3, Decimal("0.15"))


@pytest.mark.parametrize(
    "price",
    ["100.26", "100.25" + "0" * 60 + "1", "1E-999999", "1E999999", "1E18", "NaN", "sNaN", "-Infinity", "", "ten"],
)
def test_a_price_that_is_not_a_whole_number_of_ticks_is_refused(price: str):
    for traps in ({}, {"traps": []}):
        with localcontext(**traps), pytest.raises(FieldOutOfRangeError, match=r"multiple of the tick_size 0\.05"):
            OAK.to_ticks(price)


@pytest.mark.parametrize("amount", [100.25, np.float64(10), True, None, b"10"])
def test_an_amount_of_another_type_is_refused(amount):
    for convert in (OAK.to_ticks, OAK.to_lots):
        with pytest.raises(FieldOutOfRangeError, match=r"float .*exact"):
            convert(amount)


@pytest.mark.parametrize("ticks", [NO_PRICE, COUNT_MAX + 1, None, 5.0, Decimal(5)])
def test_to_price_refuses_anything_but_a_valid_tick_count(ticks):
    with pytest.raises(FieldOutOfRangeError):
        OAK.to_price(ticks)


def test_a_price_that_would_convert_to_the_no_price_sentinel_is_refused():
    with pytest.raises(FieldOutOfRangeError):
        ELM.to_ticks(NO_PRICE)


@pytest.mark.parametrize("size", [0.01, Decimal(0), Decimal(-1), Decimal("NaN")])
def test_an_invalid_size_is_refused(size):
    instrument = Instrument(1, "OAK", size, size)
    for convert in (instrument.to_ticks, instrument.to_lots, instrument.to_price, instrument.to_quantity):
        with pytest.raises(FieldOutOfRangeError, match="above 0"):
            convert(1)


def test_the_sizes_of_a_row_are_exact_in_any_decimal_context():
    (row,) = np.array([(125, 1, 1, -3, 2, b"OAK", 1)], TERMS)
    with localcontext(prec=2):
        assert instrument_of(row) == Instrument(1, "OAK", Decimal("0.125"), Decimal(100))


def test_a_table_finds_an_instrument_by_symbol_or_id():
    table = InstrumentTable([OAK, ELM, OAK])
    assert (table["OAK"], table[2], table[np.uint32(2)]) == (OAK, ELM, ELM)
    assert (list(table), len(table)) == ([OAK, ELM], 2)
    assert [key in table for key in ("ELM", 1, "ASH", 3)] == [True, True, False, False]


@pytest.mark.parametrize(
    ("key", "message"),
    [("elm", "did you mean 'ELM'"), (9, "id 9"), ("OAK", r"1 \(OAK\), 3 \(OAK\)")],
)
def test_an_unknown_or_ambiguous_key_is_refused(key: str | int, message: str):
    table = InstrumentTable([OAK, ELM, Instrument(3, "OAK", Decimal(1), Decimal(1))])
    with pytest.raises(InstrumentLookupError, match=message):
        table[key]
