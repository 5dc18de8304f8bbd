"""Behaviour common to all sinks: adaptive batch sizes, and redaction of passwords in messages."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from seriatim.errors import ConfigError
from seriatim.sinks.exporter import BATCHES_BEFORE_GROWTH, BatchLimit
from seriatim.sinks.passwords import redact
from seriatim.tools.main import cli
from seriatim.venue.supervisor.helpers import free_port
from tests.command_line import run_main


def test_batches_shrink_to_one_event_and_grow_back():
    limit, sizes = BatchLimit(), []
    store: Any = SimpleNamespace(events_max=20)
    for _ in range(4):
        sizes.append(limit.of(store))
        limit.on_refused(sizes[-1])
    for _ in range(7):
        sizes.append(limit.of(store))
        for _ in range(BATCHES_BEFORE_GROWTH):
            limit.on_written(sizes[-1])
    assert sizes == [20, 5, 1, 1, 1, 2, 4, 8, 16, 20, 20]


@pytest.mark.parametrize(
    ("kind", "address"),
    [
        ("postgres", "postgresql://sink:Tr0ub4dor@127.0.0.1:PORT/venue"),
        ("postgres", "postgresql+psycopg://sink:Tr0ub4dor@127.0.0.1:PORT/venue"),
        ("postgres", "postgresql://sink:Tr0ub4dor%x@127.0.0.1:PORT/venue"),
        ("postgres", "postgresql://sink:Tr0/ub4dor@127.0.0.1:PORT/venue"),
        ("postgres", "postgresql://sink:Tr0@ub4dor@127.0.0.1:PORT/venue"),
        ("postgres", "postgresql://127.0.0.1:PORT/venue?password=Tr0&ub4dor"),
        ("postgres", "host=127.0.0.1 port=PORT password=Tr0 ub4dor"),
        ("redis", "redis://:Tr0ub4dor@127.0.0.1:PORT"),
        ("redis", "redis://:Tr0ub4dor#1@127.0.0.1:PORT"),
    ],
)
def test_no_error_contains_a_part_of_the_password(log: Path, kind: str, address: str):
    address = address.replace("PORT", str(free_port()))
    with pytest.raises(ConfigError) as raised:
        cli(["sink", kind, str(log), "--to", address, "--once"], standalone_mode=False)
    assert "Tr0" not in str(raised.value)
    assert "ub4dor" not in str(raised.value)
    assert raised.value.__suppress_context__


@pytest.mark.parametrize(
    "address", ["redis://user:open%20sesame@host:1/0", "x://host?password=open%20sesame&db=0", "password='open sesame'"]
)
def test_a_password_is_redacted_whole_and_in_parts(address: str):
    assert redact("host 'sesame' is not open sesame, user", address) == "host '***' is not ***, user"


@pytest.mark.parametrize("address", ["postgresql://anna:hunter22@db/venue", "host=db password=hunter22"])
def test_a_misplaced_address_is_refused_without_its_password(address: str):
    for arguments in ((address, "--to", "my-log"), ("my-log", "--to", "postgresql://", address)):
        result = run_main("sink", "postgres", *arguments)
        assert result.returncode == 2
        assert "hunter22" not in result.stderr
