"""The operator's subcommands of `seriatim service`, against a node and a recorder."""

import json
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from seriatim import Client, ClientConfig
from seriatim.auth.users import User
from seriatim.recorder.service_lookup import query_table
from seriatim.schemas import Roles
from tests.command_line import error_of, output_of
from tests.recorder import service_records as records
from tests.recorder.recorder_help import node_without_ticks
from tests.venue import ThreadedVenue
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system

ROLES = {"ann": Roles.PUBLISH, "bob": Roles.PUBLISH | Roles.OBSERVE, "root": Roles.ADMINISTER}


class Venue:
    def __init__(self, folder: Path, aeron_dir: str, stack: ExitStack) -> None:
        self._folder, self._aeron_dir, self._stack = folder, aeron_dir, stack

    def config(self, user: str = "") -> ClientConfig:
        return ClientConfig(aeron_dir=self._aeron_dir, user=user, key=key_of(user), timeout_s=TIMEOUT_S)

    def session(self, name: str, user: str = "") -> Client:
        return self._stack.enter_context(Client(self.config(user), name=f"service:{name}"))

    def command(self, *arguments: object, user: str = "") -> tuple[object, ...]:
        (key_file := self._folder / f"{user}.key").write_bytes(key_of(user))
        key_file.chmod(0o600)
        return "service", *arguments, "--aeron-dir", self._aeron_dir, "--user", user, "--key-file", key_file

    def listed(self, user: str = "") -> dict[tuple[str, str], dict[str, Any]]:
        services = json.loads(output_of(*self.command("list", "--json", user=user)))["services"]
        return {(service["name"], service["user"]): service for service in services}


def key_of(user: str) -> bytes:
    return f"the key of {user or 'the operator'}".encode().ljust(32, b"!")


@pytest.fixture
def venue(tmp_path: Path, aeron_dir: str) -> Iterator[Venue]:
    users = [User(name, key_of(name), roles) for name, roles in ROLES.items()]
    with ThreadedVenue(tmp_path, aeron_dir, key=key_of(""), users=users), ExitStack() as stack:
        yield Venue(tmp_path, aeron_dir, stack)


def test_the_list_shows_each_state_and_only_a_service_with_unsettled_events_lags(venue: Venue):
    assert "no services" in output_of(*venue.command("list"))
    idle, stopped, failed = venue.session("idle"), venue.session("stopped"), venue.session("[b]failed", "ann")
    venue.session("old", "bob")
    for client in idle, stopped, failed:
        records.start(client)
    records.fail(failed, 3, "ValueError('\x1b[2J[/x]')")
    stopped.close()
    idle.publish("in", b"")
    state_seq = records.store_state(idle)
    services = venue.listed()
    assert {name: (it["state"], it["holder"], it["state_seq"]) for (name, _), it in services.items()} == {
        "idle": ("active", "host 7", state_seq),
        "stopped": ("no holder", None, None),
        "[b]failed": ("failed", "host 7", None),
        "old": ("not recorded", None, None),
    }
    assert [services[key]["lag_ns"] for key in (("idle", ""), ("old", "bob"))] == [0, None]
    assert services["stopped", ""]["lag_ns"] > 0
    idle.publish("in", b"")
    assert venue.listed()["idle", ""]["lag_ns"] > 0
    assert r"[b]failed has failed at seq 3: ValueError('\x1b[2J[/x]')" in output_of(*venue.command("list"))
    assert list(venue.listed("ann")) == [("[b]failed", "ann")]
    assert "unknown" in output_of(*venue.command("list", user="ann"))
    assert list(venue.listed("bob")) == list(venue.listed("root")) == list(services)


def test_only_the_failed_input_is_skipped(venue: Venue):
    records.start(service := venue.session("x", "ann"))
    assert "has not failed" in error_of(*venue.command("skip", "x", 3))
    records.fail(service, 3, "ValueError()")
    assert "at seq 3, not 4" in error_of(*venue.command("skip", "x", 4))
    assert "role `administer`" in error_of(*venue.command("skip", "x", 3, user="ann"))
    for _ in range(2):
        assert "Start its stopped copies again" in output_of(*venue.command("skip", "x", 3, user="root"))
    (entry,) = query_table(venue.config()).entries
    assert (entry.failure, entry.skips) == (None, ((3, 77),))


def test_a_service_is_retired_and_admitted_by_its_name_and_user(venue: Venue):
    for user in "ann", "bob":
        records.start(venue.session("x", user))
    assert "--of" in error_of(*venue.command("retire", "x"))
    assert "no service y" in error_of(*venue.command("retire", "y"))
    assert "not a valid service name" in error_of(*venue.command("admit", "y" * 57), code=2)
    for action, state in ("retire", "retired"), ("retire", "retired"), ("admit", "active"), ("admit", "active"):
        assert json.loads(output_of(*venue.command(action, "x", "--of", "bob", "--json")))["user"] == "bob"
        assert [service["state"] for service in venue.listed().values()] == ["active", state]
    assert "has never run" in error_of(*venue.command("admit", "new"))
    output_of(*venue.command("admit", "new", "--of", ""))
    assert query_table(venue.config()).find("new", "").is_listed


def test_a_service_is_renamed_by_any_of_its_names(venue: Venue):
    for name in "a", "taken":
        records.start(venue.session(name, "ann"))
    assert "choose another name" in error_of(*venue.command("rename", "a", "taken"))
    assert "no service z" in error_of(*venue.command("rename", "z", "taken"))
    for old, new in ("a", "b"), ("a", "b"), ("b", "c"), ("b", "c"), ("c", "a"):
        output_of(*venue.command("rename", old, new))
        assert venue.listed()[new, "ann"]["first_name"] == "a"


def test_a_venue_that_records_no_services_is_refused(tmp_path: Path):
    with node_without_ticks(tmp_path / "journal", logic_version=8) as client:
        assert "finish the upgrade" in error_of("service", "admit", "x", "--aeron-dir", client.config.aeron_dir)


def test_the_help_shows_the_options_of_a_copy_and_the_subcommands():
    assert all(word in output_of("service", "--help") for word in ("MODULE:CLASS", "--against", "retire"))
    assert "seriatim service skip [OPTIONS] NAME SEQ" in output_of("service", "skip", "-h")
