"""Properties that hold for all values and all bytes."""

from types import ModuleType

import numpy as np
import pytest
from codec_samples import SAMPLES, coverage_samples
from codec_strategies import any_message
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

import seriatim.schemas as bus
from seriatim.schemas import CodecError, Message, Schema
from seriatim.schemas.dynamic import bundled_ir, load
from seriatim.schemas.flyweight import Block
from seriatim.schemas.ir import read_ir

DYNAMIC = load(bundled_ir())
lenient_settings = settings(deadline=None, suppress_health_check=[*HealthCheck], max_examples=60)  # pyright: ignore[reportArgumentType]


@pytest.fixture(params=["bus", "coverage"])
def schema(request: pytest.FixtureRequest, coverage: ModuleType) -> Schema:
    return bus.SCHEMA if request.param == "bus" else coverage.SCHEMA


@pytest.fixture
def dynamic(schema: Schema, coverage_ir: bytes) -> Schema:
    return DYNAMIC if schema is bus.SCHEMA else load(coverage_ir)


def samples_of(schema: Schema, coverage: ModuleType) -> list[Message]:
    return SAMPLES if schema is bus.SCHEMA else coverage_samples(coverage)


@lenient_settings
@given(data=st.data(), before=st.binary(max_size=9), after=st.binary(max_size=9))
def test_any_values_round_trip_at_any_offset(schema: Schema, data: st.DataObject, before: bytes, after: bytes) -> None:
    message = data.draw(any_message(schema))
    frame = message.encode()
    decoded = schema.decode(before + frame + after, len(before))
    assert decoded == message
    assert decoded.as_dict() == message.as_dict()
    assert decoded.encode() == frame
    assert decoded.encoded_length == len(frame)
    values = {member.name: getattr(decoded, member.name) for member in (*decoded._fields, *decoded._parts)}
    assert type(decoded)(**values).encode() == frame


@lenient_settings
@given(data=st.data())
def test_the_dynamic_decoder_agrees_with_generated_code(schema: Schema, dynamic: Schema, data: st.DataObject) -> None:
    message = data.draw(any_message(schema))
    decoded = dynamic.decode(message.encode())
    assert decoded.as_dict() == message.as_dict()
    assert decoded.as_json() == message.as_json()


def test_the_dynamic_decoder_knows_the_version_that_added_each_field(schema: Schema, dynamic: Schema) -> None:
    def versions(decoder: Schema) -> dict[int, list[int]]:
        return {template: [field.since for field in kind._fields] for template, kind in decoder.templates.items()}

    assert versions(dynamic) == versions(schema)


@lenient_settings
@given(data=st.data())
def test_numpy_sees_the_bytes_that_the_flyweight_wrote(schema: Schema, data: st.DataObject) -> None:
    message = data.draw(any_message(schema))
    record = np.frombuffer(message.encode(), type(message).FRAME_DTYPE, 1)
    assert record["header"]["template_id"] == message.TEMPLATE_ID
    for field in message._fields:
        value = getattr(message, field.name)
        raw = record[field.name][0]
        if value is None:
            item = field.null if isinstance(field.null, bytes) else np.asarray(field.null, raw.dtype)
            assert raw.tobytes() == (item if isinstance(item, bytes) else item.tobytes())
        elif isinstance(value, Block | bytes):
            assert raw.tobytes() == bytes(value)
        elif isinstance(value, str):
            assert raw.decode() == value.rstrip("\0")
        else:
            assert np.array_equal(raw, np.asarray(value, raw.dtype))


def read_all_fields(message: Message) -> None:
    """Read every field of a message, and format it."""
    assert repr(message)
    message.as_dict()
    message.as_json()


@lenient_settings
@given(noise=st.binary(max_size=200))
def test_random_bytes_give_a_message_or_a_codec_error(schema: Schema, dynamic: Schema, noise: bytes) -> None:
    for decoder in (schema, dynamic):
        try:
            read_all_fields(decoder.decode(noise))
        except CodecError as error:
            assert str(error)  # noqa: PT017


@settings(lenient_settings, max_examples=300)
@given(data=st.data())
def test_mutated_bytes_give_a_message_or_a_codec_error(
    schema: Schema, coverage: ModuleType, data: st.DataObject
) -> None:
    sample = data.draw(st.sampled_from(samples_of(schema, coverage)))
    frame = bytearray(sample.encode())
    for _ in range(data.draw(st.integers(1, 4))):
        position = data.draw(st.integers(0, len(frame) - 1))
        frame[position] = data.draw(st.sampled_from([0, 1, 127, 128, 255]) | st.integers(0, 255))
    end = data.draw(st.integers(0, len(frame)) | st.just(len(frame)))
    frame[4:6] = sample.SCHEMA.id.to_bytes(2, "little") if data.draw(st.booleans()) else frame[4:6]
    try:
        message = schema.decode(bytes(frame[:end]))
        assert repr(message)
        read_all_fields(message)
    except CodecError as error:
        assert error.message  # noqa: PT017


@lenient_settings
@given(data=st.data())
def test_a_mutated_ir_loads_or_raises_a_codec_error(data: st.DataObject) -> None:
    ir = bytearray(bundled_ir())
    for _ in range(data.draw(st.integers(1, 3))):
        ir[data.draw(st.integers(0, len(ir) - 1))] = data.draw(st.integers(0, 255))
    end = data.draw(st.integers(0, len(ir)) | st.just(len(ir)))
    try:
        read_ir(bytes(ir[:end]))
        load(bytes(ir[:end]))
    except CodecError as error:
        assert str(error)  # noqa: PT017
