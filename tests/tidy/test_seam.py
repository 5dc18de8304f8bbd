"""The C interface between Python and the native cores follows the conventions of native/include/seriatim/common.h."""

import re

from repository import text, written

from seriatim._common import limits
from seriatim.gateways.http import schema, session_loader, settings
from seriatim.marketdata import outbox
from seriatim.marketdata import settings as feed_settings

HEADERS = [path for path in written(".h") if path.startswith("native/include/seriatim/")]
COMMON = "native/include/seriatim/common.h"
ERROR_CODE = re.compile(r"^#define SERIATIM_(\w+) (-\d+)\b", re.MULTILINE)
PROTOTYPE = re.compile(r"^\w[\w ]*\W(seriatim_\w+)\(", re.MULTILINE)
EXPORT = re.compile(r'^pub (?:unsafe )?extern "C" fn (seriatim_\w+)\(', re.MULTILINE)


def test_error_codes_are_unique_and_defined_only_in_the_common_header():
    codes = {path: ERROR_CODE.findall(text(path)) for path in HEADERS}
    numbers = [number for _, number in codes.pop(COMMON)]
    assert len(numbers) > 10
    assert len(numbers) == len(set(numbers))
    assert not any(codes.values())


def test_native_code_returns_the_error_codes_of_the_common_header():
    listed = {name.replace("_", "").lower(): number for name, number in ERROR_CODE.findall(text(COMMON))}
    returned = {
        name.lower(): number
        for name, number in re.findall(r"^    (\w+) = (-\d+),$", text("sequencer/io/src/error.rs"), re.MULTILINE)
    }
    assert len(returned) > 10
    assert returned.items() <= listed.items()


def test_every_native_function_is_declared_once():
    declared = [name for path in HEADERS for name in PROTOTYPE.findall(text(path))]
    exported = [
        name for path in written(".rs") if path.startswith("native/src/") for name in EXPORT.findall(text(path))
    ]
    defined_in_c = {
        "seriatim_driver_context_set_udp_offload",
        "seriatim_driver_context_set_touch_large_terms",
        "seriatim_driver_close",
        "seriatim_image_trust",
        "seriatim_client_wake_driver",
        "seriatim_driver_add_resource_thread",
        "seriatim_driver_install_parking",
        "seriatim_driver_survive_clock_steps",
        "seriatim_client_survive_clock_steps",
    }
    assert "seriatim_inbox_new" in exported
    assert sorted(declared) == sorted([*exported, *defined_in_c])


def test_generations_have_the_same_constants_in_python_and_rust():
    source = text("sequencer/src/replica/generation.rs")
    constants = re.findall(r"^pub const (\w+): \w+ = (\d+)(?: << (\d+))?;", source, re.MULTILINE)
    rust = {name: int(value) << int(shift or 0) for name, value, shift in constants}
    for name in ("FIRST_GENERATION", "RESTORED_GENERATION_MIN", "IDS_PER_GENERATION"):
        assert getattr(limits, name) == rust[name], name


def test_idempotency_keys_have_the_same_limits_in_python_and_rust():
    constants = re.findall(
        r"^pub const (\w+): \w+ = (\d+)(?: << (\d+))?;", text("sequencer/src/limits.rs"), re.MULTILINE
    )
    rust = {name: int(value) << int(shift or 0) for name, value, shift in constants}
    for name in ("IDEMPOTENCY_KEYS_DEFAULT", "IDEMPOTENCY_KEYS_MIN", "IDEMPOTENCY_KEYS_MAX"):
        assert getattr(limits, name) == rust[name], name
    assert f"KEY_LIFE_NS: i64 = {limits.KEY_LIFE_S * 10**9:_};" in text("engine/src/logic.rs")


def test_publishers_and_receivers_have_the_same_limits_and_streams():
    sources = text("marketdata/src/limits.rs") + text("marketdata/src/reader/transport.rs")
    constants = re.findall(r"^(?:pub const|   ) (\w+)(?:: \w+)? = ([\d_]+)[;,]", sources, re.MULTILINE)
    rust, python = {name: int(value) for name, value in constants}, vars(feed_settings) | vars(outbox)
    for name in ("MESSAGES_PER_REQUEST_MAX", "EVICTION_TIMEOUT_NS", "RESTING_TIMEOUT_NS", "REQUEST_STREAM"):
        assert python[name] == rust[name], name
    for name, stream in {"MARKET": "Messages", "SNAPSHOT": "Snapshots", "HISTORY": "History"}.items():
        assert python[f"{name}_STREAM"] == rust[stream], name


def test_the_http_gateway_has_the_same_limits_in_python_and_rust():
    constants = re.findall(r"^pub const (\w+): \w+ = ([\d_]+);", text("gateways/http/src/limits.rs"), re.MULTILINE)
    rust = {name: int(value) for name, value in constants}
    for name in ("ORDERS_MAX", "CLIENT_ORDER_ID_CHARACTERS_MAX", "DEPTH", "DEPTH_MAX"):
        assert getattr(schema, name) == rust[name], name
    assert rust["RESUMABLE_EVENTS"] == session_loader.RESUMABLE_EVENTS
    assert rust["PER_SECOND_MAX"] == settings.PER_SECOND_MAX
    assert rust["CLIENT_ORDER_ID_CHARACTERS_MAX"] == rust["REQUEST_ID_BYTES_MAX"]
