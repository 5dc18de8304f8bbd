"""docs/operations/growing.md and disaster-recovery.md, on hosts that each run one `seriatim up`."""

import json
import re
import shutil
from pathlib import Path

import pytest
from manual_hosts import follow
from operations_manual import SECTIONS, instructions, outputs_of
from page_reader import check_excerpt

from seriatim import Client
from seriatim.cluster.clients import venue_config
from seriatim.cluster.config import load_cluster
from seriatim.cluster.settings.store import SettingsStore
from seriatim.journal.storage.bounds import journal_end
from seriatim.venue.supervisor.cluster import SupervisedCluster
from tests.bus.bus_help import SMALL_SEGMENTS
from tests.cluster.conversions import crash_at_each_step, run_node
from tests.cluster.hosts import Host, Hosts, request, trade
from tests.command_line import error_of, output_of, run_process
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.timeout(600)]


def lines_of(name: str) -> list[str]:
    """All instructions of a page, except the one that `Host.start` runs."""
    lines = (line for (page, _), text in SECTIONS.items() if page == name for line in instructions(text))
    return [line for line in lines if not line.startswith("seriatim up ")]


(CREATE,) = lines_of("growing")
JOIN, STATUS, DRY_RUN, RECOVER, RESUME, _STEPS = lines_of("disaster-recovery")


def grow(hosts: Hosts, host: Host) -> None:
    hosts.tokens = json.loads(follow(host, CREATE, *host.port_options(), "--json"))["tokens"]
    host.file.write_text(re.sub(r"(stall-timeout-ms =).*", r"\1 20000", host.file.read_text()))
    host.file.write_text(re.sub(r"(election-timeout-ms =).*", r"\1 2000", host.file.read_text()))
    host.start()


def test_a_node_grows_its_standby_is_promoted_and_a_backup_outlives_them(tmp_path: Path):
    def check_keys(host: Host) -> None:
        trade(host.ports["http"], (tmp_path / "kept").read_text().strip())
        assert request(host.ports["http"], "/orders", first_key)[0] == 401

    def resume(host: Host) -> None:
        assert "the restored venue is halted" in host.log.read_text()
        follow(host, RESUME, f"--timeout={TIMEOUT_S}")

    with Hosts(tmp_path) as hosts:
        first, standby = hosts.add(), hosts.add()
        first.start()
        first_key, journal = first.locations["key"], first.folder / "journal"
        output_of("journal", "backup", journal, tmp_path / "single")
        first.stop()
        output_of("journal", "restore", tmp_path / "single", journal)
        first.start()
        assert "the restored venue is open for trading" in first.log.read_text()
        first.stop()

        grow(hosts, first)
        trade(first.ports["http"], first_key)
        follow(standby, JOIN.replace("TOKEN", hosts.token()), *standby.port_options(is_standby=True))
        shutil.copy(first.folder / "http.toml", standby.folder)
        standby.start()
        first.run("admin", "api-key", "add", "kept", tmp_path / "kept")
        first.run("admin", "api-key", "remove", "first")
        revision = SettingsStore(journal).read().revision
        wait_for(lambda: journal_end(standby.folder / "journal") >= revision)
        wait_for(lambda: "101 is copying" in follow(standby, STATUS))
        check_excerpt(*outputs_of("disaster-recovery", "Watch a standby"), follow(standby, STATUS))
        output_of("journal", "backup", journal, tmp_path / "copy")
        first.kill()

        standby.stop()
        assert "name only this host" in error_of("cluster", "recover", standby.folder, "--nodes=3", code=2)
        mistyped = run_process("cluster", "recover", standby.folder, "--hosts=192.0.2.1", "--dry-run")
        assert "cannot serve at 192.0.2.1" in mistyped.stderr
        assert "revocations after seq" in follow(standby, DRY_RUN)
        hosts.tokens = re.findall(r"cluster join \S+ (\S+)", follow(standby, RECOVER))
        assert load_cluster(standby.file).require_tls
        standby.start()
        resume(standby)
        check_keys(standby)
        assert "To join anew" in error_of("cluster", "join", first.folder, hosts.tokens[0])
        joined = hosts.join()
        hosts.await_voters(2)
        check_keys(joined)
        standby.kill(), joined.kill()

        shutil.rmtree(journal)
        output_of("journal", "restore", tmp_path / "copy", journal, "--halt")
        grow(hosts, first)
        resume(first)
        check_keys(first)


def test_a_hosts_cluster_file_can_be_recovered_into_separate_members_that_keep_tls(tmp_path: Path):
    with Hosts(tmp_path) as hosts:
        file = hosts.create(start=False).file
    assert len(json.loads(output_of("cluster", "recover", file.parent, "--force", "--json"))["tokens"]) == 2
    output_of("cluster", "recover", file, "--force")
    with SupervisedCluster(file, SMALL_SEGMENTS) as cluster:
        config = venue_config(file, aeron_dir=cluster.leader().aeron_dir, key=cluster.key, timeout_s=TIMEOUT_S)
        with Client(config) as client:
            assert (bool(config.tls_ca), client.generation > 1) == (True, True)


def test_a_node_grows_into_a_host_after_a_crash_at_any_step(tmp_path: Path):
    run_node(tmp_path / "venue/journal")
    assert crash_at_each_step("create", tmp_path / "venue", every=19) >= 4
