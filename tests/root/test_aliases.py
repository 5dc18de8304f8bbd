"""Former import paths and names resolve to the current objects."""

import pickle
import subprocess
import sys
from dataclasses import MISSING, fields, replace
from importlib import import_module
from inspect import signature
from pathlib import Path
from pkgutil import resolve_name
from unittest.mock import Mock, create_autospec

import pytest

from seriatim import journal, marketdata, simulator
from seriatim._aliases import MEMBERS, MODULES, NAMES
from seriatim.aeron import Channel
from seriatim.gateways.fix.message import Message
from seriatim.recorder import event_log
from seriatim.recorder.follow import Follower
from tests.waiting import TIMEOUT_S


def test_a_former_path_is_the_current_module():
    for former, current in MODULES.items():
        module = import_module(former)
        assert module is import_module(current)
        assert module.__spec__.name == current


def test_a_former_name_is_the_current_object_and_is_exported():
    for path, names in NAMES.items():
        exported = {}
        exec(f"from {path} import *", exported)
        for former, current in names.items():
            assert exported[former] is exported[current], f"{path}.{former}"


def test_every_current_member_forwards_to_its_former_name():
    for path, names in MEMBERS.items():
        for former, current in names.items():
            member, instance = vars(resolve_name(path))[current], Mock()
            value, expected = member.__get__(instance), getattr(instance, former)
            assert value() is expected() if callable(member) else value is expected


@pytest.mark.parametrize("name", ["whole", "unsigned"])
def test_the_library_calls_an_override_of_either_name(name):
    def doubled(self, tag):
        return 2 * getattr(super(mixin, self), name)(tag)

    mixin = type("Mixin", (), {name: doubled})
    assert type("Subclass", (mixin, Message), {})(((34, "7"),)).number == 14


def test_a_renamed_method_can_be_mocked_with_its_signature():
    message = create_autospec(Message, instance=True)
    message.unsigned(34)
    message.unsigned.assert_called_once_with(tag=34)


def test_a_renamed_property_stays_read_only():
    with pytest.raises(AttributeError):
        marketdata.Books().feed_state = None


def test_is_loopback_of_the_first_release_is_still_offered():
    is_loopback = resolve_name("seriatim.trust:is_loopback")
    assert is_loopback(Channel.parse("aeron:udp?endpoint=localhost:9000"))
    assert not is_loopback(Channel.parse("aeron:udp?endpoint=0.0.0.0:9000"))


def test_every_form_of_import_works_as_the_first_import():
    program = "import seriatim.users; from seriatim import counts; from seriatim.trust import read_key\n"
    subprocess.run(
        [sys.executable, "-c", program + "seriatim.users.User, counts.Counts"], check=True, timeout=TIMEOUT_S
    )


def test_a_pickle_that_names_a_former_path_loads():
    assert pickle.loads(b"cseriatim.users\nUser\n.") is import_module("seriatim.auth.users").User


PICKLE = Path(__file__).with_name("eec19dc.pickle")
"""A list of values and a list of classes, pickled by release eec19dc."""


def test_a_pickle_of_an_earlier_release_loads():
    (*values, state, mismatch, violation), classes = pickle.loads(PICKLE.read_bytes())
    assert values == [
        journal.Position(7, bytes(32), 9, 2, 5),
        journal.Vote(3, 1),
        journal.Frame(1, 2, 3, memoryview(b"x")),
        journal.Report([journal.SegmentReport(1, 4)], ["torn"]),
        event_log.SegmentEnd(1, None, 4, 9, 6),
    ]
    assert replace(state, counts=state.counts | {"late": 0}) == marketdata.Books().feed_state  # a newer counter
    assert (type(mismatch), type(violation)) == (journal.EventLogMismatch, simulator.InvariantViolation)
    assert classes == [
        *(journal.Block, journal.FrameTable, journal.Meta, journal.HistoryTruncated),
        *(event_log.Examination, event_log.SessionEventBatch, marketdata.MarketReplica, marketdata.Packets, Follower),
    ]


@pytest.mark.parametrize("release", ["a6accdb", "eec19dc"])
def test_pickled_dataclasses_keep_each_value_in_its_field(release):
    """The file pairs an instance of each slotted dataclass with its field names. Each field holds its own name."""
    for instance, names in pickle.loads(PICKLE.with_name(f"{release}-fields.pickle").read_bytes()):
        assert [getattr(instance, name) for name in names] == names, type(instance)
        for added in (field for field in fields(instance) if field.name not in names):
            default = added.default_factory() if added.default is MISSING else added.default
            assert getattr(instance, added.name) == default, type(instance)


@pytest.mark.system
def test_a_pickle_loads_before_any_import_and_replaces_no_function():
    program = f"""
import pickle
pickle.loads({PICKLE.read_bytes()!r})
from seriatim.journal import verify
from seriatim.journal.event_log import examine
assert callable(verify) and callable(examine)
"""
    subprocess.run([sys.executable, "-c", program], check=True, timeout=TIMEOUT_S)


@pytest.mark.system
def test_a_former_path_runs_as_a_script():
    assert subprocess.check_output([sys.executable, "-m", "seriatim.tools.keygen"], timeout=TIMEOUT_S) == b""


def test_an_unknown_module_is_still_not_found():
    with pytest.raises(ModuleNotFoundError):
        import_module("seriatim.nothing")


def test_a_submodule_of_a_former_package_is_not_loaded_a_second_time():
    reader = import_module("seriatim.recorder.event_log.reader")
    assert import_module("seriatim.journal.event_log.reader") is reader
    assert import_module("seriatim.recorder.event_log").reader is reader
    with pytest.raises(ModuleNotFoundError):
        import_module("seriatim.journal.event_log.nothing")


def test_threads_that_import_a_former_path_at_once_all_get_its_names():
    program = """
from concurrent.futures import ThreadPoolExecutor
import seriatim

def load(_):
    from seriatim.users import User

with ThreadPoolExecutor(8) as pool:
    list(pool.map(load, range(8)))
"""
    subprocess.run([sys.executable, "-c", program], check=True, timeout=TIMEOUT_S)


@pytest.mark.system
def test_a_former_submodule_is_an_attribute_of_its_package():
    program = """
import seriatim.journal, seriatim.sequencer
seriatim.users.User, seriatim.journal.segment.Segment, seriatim.journal.event_log.Told, seriatim.sequencer.follow.Follow
"""
    subprocess.run([sys.executable, "-c", program], check=True, timeout=TIMEOUT_S)


@pytest.mark.parametrize("name", ["seriatim.simulator:SimulatedClient", "seriatim.journal.event_log:encode_record"])
def test_a_public_parameter_keeps_its_name(name):
    assert "place" in signature(resolve_name(name)).parameters
