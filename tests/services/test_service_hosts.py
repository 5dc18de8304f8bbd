"""A service outlives its versions, its hosts and its cluster, and nobody copies one of its files."""

import os
import shutil
import signal
import time
from pathlib import Path

import pytest

from seriatim import Client, ClientConfig
from seriatim.journal.storage.bounds import journal_start
from seriatim.recorder.event_log.layout import segments
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.cluster.hosts import Host, Hosts
from tests.command_line import output_of
from tests.services.copies import HOSTED, Requests, counters
from tests.venue import Up
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.serial, pytest.mark.timeout(600)]

VENUE = """keep = 0.02
[recorder]
snapshot-every = 2000
[marketdata]
snapshot-every = 2000
[service.account]
class = "hosted.py:AccountV%d"
snapshot-interval = 1
"""


def install(folder: Path, version: int) -> None:
    shutil.copy(HOSTED, folder)
    (folder / "venue.toml").write_text((VENUE % version).replace("V1", ""))


def running(hosts: Hosts) -> list[Host]:
    return [host for host in hosts.all if host.is_running]


def await_copies(hosts: Hosts, requests: Requests) -> None:
    count = requests.count
    for host in running(hosts):
        wait_for(lambda host=host: max(counters(host.aeron_dir, "outputs").values(), default=0) > count)


def outlast_the_history(hosts: Hosts, desk: ClientConfig) -> None:
    """Fill the logs until no host has any of the present commands."""
    with Client(desk) as client:
        seq, deadline = client.publish("bulk", b""), time.monotonic() + 4 * TIMEOUT_S
        while any(
            min(journal_start(it.folder / "journal"), *segments(it.folder / "log")[:1]) <= seq for it in running(hosts)
        ):
            assert time.monotonic() < deadline, "retention is held back"
            client.publish_many("bulk", (os.urandom(1_024) for _ in range(4_096)))
            time.sleep(0.5)


def test_two_deployments_three_new_hosts_and_a_restore_keep_the_total(tmp_path: Path):
    with Hosts(tmp_path) as hosts:
        for add in hosts.create, hosts.join, hosts.join:
            install((host := add(start=False)).folder, 1)
            host.start()
        hosts.await_voters(3)
        (desk := hosts.add()).folder.mkdir()
        for name in "cluster.toml", "ca.pem", "operator.key":
            shutil.copy(hosts.all[0].folder / name, desk.folder)
        hosts.enter_context(SupervisedProcess(("driver", "--aeron-dir", desk.aeron_dir)))
        with Requests(desk.client_config) as requests:
            for version in 2, 3:
                requests.await_replies()
                for host in running(hosts):
                    install(host.folder, version)
                    host.process.send_signal(signal.SIGHUP)
                requests.await_replies(version)
                await_copies(hosts, requests)
            deployment_s = requests.longest_s
            for old in running(hosts):
                outlast_the_history(hosts, desk.client_config())
                token, new = hosts.token(), hosts.add()
                old.kill()
                shutil.rmtree(old.folder)
                new.ports = old.ports
                new.join(token)
                install(new.folder, 3)
                new.start()
                wait_for(lambda new=new: new.id in hosts.await_voters(3)["voters"])
                await_copies(hosts, requests)
        with Client(desk.client_config()) as client:
            client.publish("bulk", b"")  # the last reply is then on every disk that has this
        source = hosts.all[-1].folder
        wait_for(lambda: list(counters(hosts.all[-1].aeron_dir, "outputs").values()) == [requests.count])
        output_of("journal", "backup", source / "journal", tmp_path / "backup")
        print(f"\n{requests.count} requests; longest {deployment_s:.2f} s, with hosts {requests.longest_s:.2f} s")

    (elsewhere := tmp_path / "elsewhere").mkdir()
    output_of("journal", "restore", tmp_path / "backup", elsewhere / "journal")
    assert journal_start(elsewhere / "journal") > 1
    install(elsewhere, 3)
    with Up(elsewhere) as restored:
        config = restored.client_config()
        with Client(config) as client:
            assert client.request("add", b"1").payload == b"3 %d" % (requests.total + 3)
