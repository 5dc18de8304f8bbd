"""Clients, followers and receivers whose servers' names are absent, wrong, or never answered."""

import socket
import subprocess
import sys
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path

import pytest

from seriatim import Client
from seriatim.client._instruments import instruments
from seriatim.client._native_link import NativeLink
from seriatim.errors import ConfigError, Disconnected
from seriatim.marketdata import PublisherChannels, Receiver
from seriatim.recorder.follow import follow
from seriatim.venue.supervisor.services import SMALL_LOG
from tests.bus.bus_help import external_driver, order
from tests.recorder.recorder_help import take_until
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

UNSHARE = ["unshare", "--map-root-user", "--net", "--mount"]
VENUE, NOBODY = "127.0.0.1", "127.0.0.9"
INGRESS, RECORDER, REQUESTS = (f"aeron:udp?endpoint={{}}:{port}".format for port in (9301, 9302, 9303))
FEED = "aeron:udp?control={}:9304|control-mode=dynamic".format
NAME_SERVICE = {
    "hosts": "",
    "nsswitch.conf": "passwd: files\nhosts: files dns\n",
    "resolv.conf": "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n",
}
SILENT_LOOKUP_S = 150
"""The duration of a lookup that gets no response."""


class Site:
    """A venue, a driver for its clients, and a private name service."""

    def __init__(self, stack: ExitStack, folder: Path) -> None:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        for name, text in NAME_SERVICE.items():
            (folder / name).write_text(text)
            subprocess.run(["mount", "--bind", folder / name, f"/etc/{name}"], check=True)
        self.hosts = folder / "hosts"
        parts = {"node": ("--ingress", INGRESS(VENUE)), "recorder": (*SMALL_LOG, "--serve", RECORDER(VENUE))}
        parts["publisher"] = "--channel", FEED(VENUE), "--requests", REQUESTS(VENUE)
        venue = stack.enter_context(Venue(folder / "venue", **parts))
        self.config = venue.client_config(aeron_dir=stack.enter_context(external_driver()))

    def client(self, *hosts: str) -> Client:
        return Client(replace(self.config, members=tuple(map(INGRESS, hosts)), recorders=tuple(map(RECORDER, hosts))))

    def receiver(self, *hosts: str) -> Receiver:
        publishers = [PublisherChannels(FEED(host), REQUESTS(host)) for host in hosts]
        return Receiver(publishers=publishers, aeron_dir=self.config.aeron_dir)


def an_unknown_name_is_reported(site: Site) -> None:
    with pytest.raises(Disconnected, match="cannot resolve unknown:9301"), site.client("unknown"):
        pass
    with pytest.raises(ConfigError, match="cannot resolve unknown:9304"):
        site.receiver("unknown")


def a_name_is_looked_up_again(site: Site, name: str, first_hosts: str) -> None:
    site.hosts.write_text(first_hosts)
    with closing(NativeLink(site.client(name, "127.0.0.8").config, is_shared=True)) as link:
        link.open()
        with site.receiver(name, "127.0.0.8") as receiver:
            site.hosts.write_text(f"{VENUE} {name}\n")
            receiver.wait_until_current(TIMEOUT_S)
        wait_for(lambda: link.core.is_connected)


def a_silent_lookup_delays_nothing(site: Site) -> None:
    site.hosts.write_text(f"{VENUE} known\n")
    hosts, config = ("silent", "known"), site.config
    with socket.socket(type=socket.SOCK_DGRAM) as name_server:
        name_server.bind(("127.0.0.1", 53))
        with site.client(*hosts) as client, site.receiver(*hosts) as receiver:
            seq = int(client.call(order(1))["seq"][-1])
            assert len(instruments(site.client("mute", "known").config)) == 1
            receiver.wait_until_current(TIMEOUT_S)
        site.hosts.write_text("")  # the last known address serves
        with follow(seq, channel=list(map(RECORDER, hosts)), aeron_dir=config.aeron_dir, key=config.key) as follower:
            assert len(take_until(follower, seq))


def test_name_lookups(tmp_path: Path):
    if subprocess.run([*UNSHARE, "true"], check=False).returncode:
        pytest.skip("needs network and mount namespaces")
    command = [*UNSHARE, sys.executable, "-m", "tests.bus.faults.test_name_lookups", tmp_path]
    subprocess.run(command, cwd=Path(__file__).parents[3], check=True, timeout=SILENT_LOOKUP_S)


if __name__ == "__main__":
    with ExitStack() as resources:
        private = Site(resources, Path(sys.argv[1]))
        an_unknown_name_is_reported(private)
        a_name_is_looked_up_again(private, "absent", "")
        a_name_is_looked_up_again(private, "moved", f"{NOBODY} moved\n")
        a_silent_lookup_delays_nothing(private)
