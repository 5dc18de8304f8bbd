"""Encoding, parsing and display of FIX messages."""

from datetime import UTC, datetime
from decimal import Decimal

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from seriatim.errors import ConfigError
from seriatim.gateways.fix.message import Message, encode, pairs, pop_message

ORDER = encode("FIX.4.4", [(35, "D"), (34, "7"), (453, "2"), (448, "A"), (448, "B"), (554, "secret")])


def test_a_message_exposes_its_fields_and_prints_without_its_password():
    message = pop_message(bytearray(ORDER))
    assert message is not None
    assert (message.kind, message.number, message[448], message.all(448)) == ("D", 7, "A", ["A", "B"])
    assert (message.get(58), message.get(58, "-"), 58 in message, message[554]) == ("", "-", False, "secret")
    assert str(message) == "8=FIX.4.4|9=39|35=D|34=7|453=2|448=A|448=B|554=***|10=119|"
    with pytest.raises(KeyError):
        message[58]


def test_a_message_is_parsed_once_its_last_byte_arrives():
    stream = bytearray()
    for byte in ORDER[:-1]:
        stream.append(byte)
        assert pop_message(stream) is None
    stream += ORDER[-1:] + ORDER
    assert (pop_message(stream), pop_message(stream), pop_message(stream)) == (pop_message(bytearray(ORDER)),) * 2 + (
        None,
    )


@settings(deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(
    st.lists(
        st.sampled_from(
            [b"8=FIX", b"8=FIX.4.4\x01", b"9=5\x01", b"9=99\x01", b"34=1\x01", b"=", b"\xff", b"10=000\x01"]
        )
    )
)
def test_garbage_is_skipped(parts: list[bytes]):
    stream = bytearray(b"".join(parts))
    assert pop_message(stream) is None
    assert pop_message(bytearray(b"".join(parts) + b"\x01" * 200 + ORDER)) == pop_message(bytearray(ORDER))


@pytest.mark.parametrize("old", [b"34=7", b"10=119", b"9=39", b"453=2"])
def test_a_corrupt_message_is_dropped(old: bytes):
    stream = bytearray(ORDER.replace(old, old[:-1] + b"x") + ORDER)
    assert pop_message(stream) == pop_message(bytearray(ORDER))
    assert not stream


def test_only_data_fields_may_contain_soh():
    message = pop_message(
        bytearray(encode("FIX.4.2", pairs([(35, "A"), (34, 1), (95, 5), (96, "a\x01b=c"), (58, "ü\udcff")])))
    )
    assert message is not None
    assert (message[96], message[58]) == ("a\x01b=c", "ü\udcff")
    with pytest.raises(ConfigError, match="tag 58 contains SOH"):
        pairs({58: "a\x0111=x"})


def test_python_values_are_formatted_as_fix_values():
    values = {1: True, 2: Decimal("1E+2"), 3: 0.00001, 4: datetime(2026, 1, 2, 3, 4, 5, 678_901, UTC), 5: 6}
    assert [value for _, value in pairs(values)] == ["Y", "100", "0.00001", "20260102-03:04:05.678", "6"]
    assert Message(((35, "D"),)) == Message(((35, "D"),))
