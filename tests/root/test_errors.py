"""Every error of the package is a `SeriatimError`, and survives pickling with its message and attributes."""

import ast
import asyncio
import builtins
import inspect
import multiprocessing
import pickle
from importlib import import_module
from pathlib import Path

import pytest
from fastapi import Request

from seriatim import SeriatimError
from seriatim.engine import FieldOutOfRangeError
from seriatim.errors import Disconnected, NodeFailed, OutcomeUnknown
from seriatim.gateways.http.app import _on_venue_error
from seriatim.journal import JournalFull, JournalReader
from seriatim.journal.format.packing import StoredBlocks
from seriatim.journal.storage.tail import TailDamaged
from seriatim.journal.storage.wal import WalDamaged
from seriatim.sequencer.node.lifecycle import NodeLifecycle
from tests.tidy.repository import syntax_tree, written
from tests.waiting import TIMEOUT_S

CONTROL_FLOW = {"Pending", "Rejection", "Reread", "Restart", "Stopped", "Terminated", "_Stopped"}
"""Exceptions that report no error, and that `except SeriatimError` must not intercept."""


@pytest.fixture(scope="module")
def exception_classes() -> list[type[BaseException]]:
    """All exception classes, found by parsing the source so that modules that nothing imports are included."""
    classes = [
        (path, node.name, {ast.unparse(base).rpartition(".")[2] for base in node.bases})
        for path in written(".py")
        if not path.startswith(("tests/", "native/", "docs/", "examples/"))
        for node in syntax_tree(path).body
        if isinstance(node, ast.ClassDef)
    ]
    names = {name for name, value in vars(builtins).items() if is_exception(value)}
    while derived := {name for _, name, bases in classes if bases & names} - names:
        names |= derived
    found = [getattr(import_module(module_of(path)), name) for path, name, bases in classes if bases & names]
    found = list(filter(is_exception, found))
    assert len(found) > 90
    return found


def is_exception(value: object) -> bool:
    return isinstance(value, type) and issubclass(value, BaseException)


def module_of(path: str) -> str:
    relative = path.removeprefix("src/seriatim/").removesuffix(".py").removesuffix("/__init__")
    return "seriatim." + relative.replace("/", ".")


def example_of(kind: type[BaseException]) -> BaseException:
    """Return an instance of `kind`, with a distinct value for each constructor argument."""
    if not inspect.isfunction(kind.__init__):
        return kind("the message")
    _, *parameters = inspect.signature(kind.__init__).parameters.values()
    arguments = {
        parameter.name: f"text {index}" if "str" in str(parameter.annotation) else index
        for index, parameter in enumerate(parameters, 1)
    }
    error = kind(**arguments)
    if isinstance(error, WalDamaged | TailDamaged):
        error.intact = StoredBlocks([memoryview(b"a block")])
    return error


def attributes(error: BaseException) -> dict[str, object]:
    return {name: value.values if isinstance(value, StoredBlocks) else value for name, value in vars(error).items()}


def test_every_error_derives_from_seriatim_error(exception_classes: list[type[BaseException]]):
    assert {kind.__name__ for kind in exception_classes if not issubclass(kind, SeriatimError)} == CONTROL_FLOW


def test_every_error_is_pickled_with_its_message_and_attributes(exception_classes: list[type[BaseException]]):
    for kind in (kind for kind in exception_classes if kind.__name__ not in CONTROL_FLOW):
        error = example_of(kind)
        error.add_note("a note")
        for protocol in range(pickle.HIGHEST_PROTOCOL + 1):
            copy = pickle.loads(pickle.dumps(error, protocol))
            assert (type(copy), str(copy), copy.args) == (kind, str(error), error.args)
            assert attributes(copy) == attributes(error)


def test_the_base_class_catches_a_journal_error(tmp_path: Path):
    with pytest.raises(SeriatimError), JournalReader(tmp_path):
        pass


def time_out() -> None:
    raise OutcomeUnknown("no response", 3, 7, 9)


def test_the_error_of_a_pool_worker_reaches_its_parent():
    with multiprocessing.get_context("spawn").Pool(1) as pool, pytest.raises(OutcomeUnknown) as raised:
        pool.apply_async(time_out).get(timeout=TIMEOUT_S)
    assert (raised.value.session, raised.value.first, raised.value.last) == (3, 7, 9)


@pytest.mark.parametrize(("failure", "raised"), [(NodeFailed, KeyError), (JournalFull, JournalFull)])
def test_an_error_in_a_with_block_hides_a_node_failure_but_no_journal_error(failure: type, raised: type):
    class FailingNode(NodeLifecycle):
        def __init__(self) -> None:
            self._pid = multiprocessing.current_process().pid

        def start(self) -> None: ...

        def stop(self):
            raise failure("on stopping")

        def _is_running(self) -> bool:
            return False

    with pytest.raises(raised), FailingNode():
        raise KeyError


def test_the_http_gateway_does_not_report_an_invalid_value_as_an_unreachable_venue():
    request = Request({"type": "http", "path": "/orders", "headers": []})
    assert asyncio.run(_on_venue_error(request, Disconnected("no node"))).status_code == 503
    with pytest.raises(FieldOutOfRangeError):
        asyncio.run(_on_venue_error(request, FieldOutOfRangeError("price", 1.5, "ticks")))
