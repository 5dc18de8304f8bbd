"""One change costs the same beside any number of credentials, and full settings still take a withdrawal."""

import json
import random
import sys
from collections.abc import Callable
from pathlib import Path
from unittest.mock import patch

import pytest

from seriatim._common.deltas import DerivedTable, changes_between, with_changes
from seriatim._reload.change import Change
from seriatim.auth._api_keys import ApiKey, hash_of
from seriatim.cluster.settings.commands import plan_command
from seriatim.cluster.settings.entry_lines import EntryLines
from seriatim.cluster.settings.gateways.entries import node_rules
from seriatim.cluster.settings.gateways.view import GatewayView, view_of
from seriatim.cluster.settings.store import SettingsStore
from seriatim.cluster.settings.table import Settings
from seriatim.gateways.http.cluster_keys import effective_keys, key_values
from seriatim.gateways.http.settings import HttpConfig
from seriatim.venue.settings.declared import Declared
from seriatim.venue.settings.sync import FileSync
from tests.cluster.hosts import Hosts, request
from tests.cluster.settings_model.memory import MemoryLog
from tests.command_line import run_main
from tests.waiting import wait_for


def declared(*names: str) -> Declared:
    values = key_values(ApiKey(name=name, hash=hash_of(name)) for name in names)
    secrets = {value["secrets"][0]: hash_of(name) for name, value in values.items()}
    return Declared(("api-key",), {f"api-key/{name}": value for name, value in values.items()}, secrets=secrets)


def started(folder: Path, *names: str) -> tuple[MemoryLog, FileSync]:
    log = MemoryLog(has_listing=False)
    sync = FileSync(log, SettingsStore(folder / "journal"), "host", declared(*names), lambda: log.settings)
    sync.start_access()
    return log, sync


def calls_of(work: Callable[[], object]) -> int:
    """The number of calls of named Python functions."""
    names: list[str] = []
    sys.setprofile(lambda frame, event, _: event == "call" and names.append(frame.f_code.co_name))
    try:
        work()
    finally:
        sys.setprofile(None)
    return sum(not name.startswith("<") for name in names)


def test_a_command_calls_no_function_for_the_other_keys(tmp_path: Path):
    log, sync = started(tmp_path, *map(str, range(1_000)))
    config, writer, reader, served = HttpConfig(), EntryLines(), EntryLines(), list[int]()

    def command(action: str) -> None:
        settings = log.update(lambda it: plan_command(Change(action, "http", "new", hash_of(action)), it))
        sync.store.write(settings)
        node_rules(settings := reader.decode(writer.encode(settings)))
        served.append(len(effective_keys(config, view_of(settings, "api-key", {}), is_cluster=True)))

    command("add")
    assert max(calls_of(lambda: command("rotate")), calls_of(lambda: command("remove"))) < 1_000
    assert served == [1_001, 1_001, 1_000]


def test_a_reload_sends_only_its_edits_and_a_gateway_gets_only_the_changes(tmp_path: Path):
    log, sync = started(tmp_path, "kept", "dropped")
    before = view_of(log.settings, "api-key", {})
    with patch.object(log, "call", wraps=log.call) as call:
        sync.reload(declared("kept", "added"))
    after = view_of(log.settings, "api-key", {})
    assert after.issued.keys() == {"kept", "added"}
    assert "kept" not in str(call.call_args_list) + (changes := json.dumps(after.since(before)))
    assert GatewayView(**before.completed(json.loads(changes))) == after
    sync.reload(declared("added"))
    assert view_of(log.settings, "api-key", {}).issued.keys() == {"added"}


def test_stored_settings_are_plain_json_and_a_reader_may_miss_revisions(tmp_path: Path):
    rng, settings, writer, reader = random.Random(1), Settings(1), EntryLines(), EntryLines()
    for revision in range(2, 200):
        values = None, None, {}, True, ',\n"a": 1', {"entries": {"ü": [revision]}}
        settings = settings.changed(
            {f"{rng.choice(('user', 'reach'))}/{rng.randrange(3)}": rng.choice(values)}, revision=revision
        )
        assert json.loads(text := writer.encode(settings)) == settings.as_json()
        if rng.random() < 0.5:
            assert (read := reader.decode(text)) == settings
            assert read.section("reach") == Settings(0, settings.entries).section("reach")
    SettingsStore(tmp_path / "journal").write(settings)
    assert Settings(**(store := SettingsStore(tmp_path / "journal")).load("current")) == store.read() == settings
    assert store.read_core() == Settings(settings.revision, settings.of_kind("user"))


def test_changes_and_derived_values_are_exact_between_any_two_tables():
    rng, tables, negated = random.Random(1), [{}], DerivedTable(lambda _, value: -value)
    for _ in range(2_000):
        changes = {rng.randrange(8): rng.choice((None, 0, 1, 2)) for _ in range(rng.randrange(3))}
        tables.append(with_changes(rng.choice(tables[-4:]), changes))
        old, new = (rng.choice(tables[-12:]) for _ in range(2))
        assert changes_between(old, new) == {it: new.get(it) for it in range(8) if old.get(it) != new.get(it)}
        assert negated(new) == {name: -value for name, value in new.items()}


@pytest.mark.system
def test_a_host_whose_additions_do_not_fit_starts_without_its_withdrawn_keys(tmp_path: Path, monkeypatch):
    def write(**secrets: str) -> None:
        tables = (f'[http.key.{name}]\nhash = "{hash_of(secret)}"\n' for name, secret in secrets.items())
        (host.folder / "venue.toml").write_text("".join(tables))

    with Hosts(tmp_path) as hosts:
        host = hosts.create(start=False)
        write(kept="kept", gone="gone", rotated="old")
        host.start()
        host.stop()
        (tmp_path / "sitecustomize.py").write_text(
            "import seriatim.cluster.settings.logged as it; it.SETTINGS_BYTES_MAX = 0"
        )
        monkeypatch.setenv("PYTHONPATH", str(tmp_path))
        write(kept="kept", added="added", rotated="new")
        host.start()
        statuses = {it: request(host.ports["http"], "/orders", it)[0] for it in ("gone", "old", "added", "kept", "new")}
        assert statuses == {"gone": 401, "old": 401, "added": 401, "kept": 200, "new": 200}
        wait_for(lambda: "api-key added: pending" in host.log.read_text())
        write(added="added", rotated="new")
        assert run_main("admin", "reload", "--aeron-dir", host.aeron_dir).returncode == 1
        assert [request(host.ports["http"], "/orders", it)[0] for it in ("kept", "new")] == [401, 200]
