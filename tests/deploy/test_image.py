"""The image runs its default command, and the commands of the cluster's Compose file.

Buildah runs them in a chroot, as the image's user. Each container has its own processes, System V memory and /dev/shm.
"""

import json
import os
import re
import shlex
import signal
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, closing, suppress
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import pytest
import yaml

from seriatim.gateways.fix.client import FixClient
from seriatim.tools.network.namespaces import CLIENTS, Network
from tests.command_line import run_process
from tests.deploy import images
from tests.deploy.images import BUILDAH, ROOT, output
from tests.gateways.deployment import order as fix_order
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.slow, pytest.mark.timeout(3_600)]  # it may have to build the image

SERVICES = yaml.safe_load((ROOT / "deploy/compose.cluster.yaml").read_text())["services"]
BUY = {"instrument": "OAK", "side": "buy", "quantity": "3", "price": "50.25"}
SELL = BUY | {"side": "sell", "quantity": "1"}


@pytest.fixture(scope="module")
def image() -> str:
    return images.image()


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as stack:
        yield stack


class Container:
    """A Compose service on a host of the network. Its named volumes are directories in `folder`."""

    def __init__(self, stack: ExitStack, image: str, service: Any, folder: Path, host: tuple[Network, int]) -> None:
        self._stack, (self._network, self._host) = stack, host
        name = output(*BUILDAH, "from", "--pull=never", image)
        stack.callback(output, *BUILDAH, "rm", name)
        output(*BUILDAH, "config", "--volume=/var/lib/seriatim-", name)  # Buildah would prefer it to the service's
        self._log = folder / f"{name}.log"
        environment = service.get("environment", {})
        self.address = environment.get("ADDRESS", "127.0.0.1")
        options = [f"--env={key}={value}" for key, value in environment.items()]
        for volume in service["volumes"]:
            source, target = volume.split(":")[:2]
            if not (folder / source).exists():  # a new volume is a copy of the image's directory
                output("cp", "--archive", output(*BUILDAH, "mount", name) + target, folder / source)
            options.append(f"--volume={folder}/{volume}")
        config = json.loads(output(*BUILDAH, "inspect", name))["OCIv1"]["config"]
        words = service.get("entrypoint", config["Entrypoint"]) + (
            shlex.split(service.get("command", "")) or config["Cmd"]
        )
        words = [word.replace("${RETENTION_OPTIONS:-}", "--keep 20").replace("$$", "$") for word in words]
        mount = f'mount -t tmpfs -o size={service["shm_size"]} tmpfs "$0" && exec "$@"'
        isolation = "unshare", "--ipc", "--pid", "--mount-proc", "--kill-child", "sh", "-c", mount, "/dev/shm"
        run = *BUILDAH, "run", "--isolation=chroot", "--cap-drop=all", *options, name, "--", *words
        self._command = [*self._network.launcher(self._host), *isolation, *run]

    def start(self) -> None:
        with self._log.open("w") as log:
            self._process = subprocess.Popen(self._command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self._stack.callback(self.kill)

    def await_output(self, pattern: str) -> re.Match[str]:
        def search() -> re.Match[str] | None:
            assert self._process.poll() is None, self._log.read_text()
            return re.search(pattern, self._log.read_text())

        return wait_for(search)

    def stop(self) -> int:
        """Send SIGTERM to the container's command, as an engine does, and return its exit code."""
        pid = self._process.pid
        while Path(f"/proc/{pid}/comm").read_text() != "seriatim\n":
            (pid,) = children(pid)
        os.kill(pid, signal.SIGTERM)
        return self._process.wait(TIMEOUT_S)

    def kill(self) -> None:
        """Kill the first process of the container's PID namespace, and with it all others."""
        if self._process.poll() is None:
            for pid in children(self._process.pid) or [self._process.pid]:
                os.kill(pid, signal.SIGKILL)
            self._process.wait(TIMEOUT_S)
            print(self._log.read_text())

    def http(self, path: str, key: str = "", body: Any = None, port: int = 8080) -> Any:
        """Repeat a request until it succeeds, and return the body of the response."""
        headers = {"Authorization": f"Bearer {key}"} | ({"Idempotency-Key": os.urandom(8).hex()} if body else {})

        def request() -> bytes | None:
            with suppress(OSError), closing(HTTPConnection(self.address, port, timeout=TIMEOUT_S)) as connection:
                connection.request("POST" if body else "GET", path, body and json.dumps(body), headers)
                if (response := connection.getresponse()).status < 500:
                    assert response.status < 300, response.read()
                    return response.read()
            return None

        with self._network.inside(self._host):
            return json.loads(wait_for(request))


def children(pid: int) -> list[int]:
    return list(map(int, subprocess.run(["pgrep", "-P", str(pid)], capture_output=True, check=False).stdout.split()))


def test_the_default_command_trades_stops_on_sigterm_and_continues(image: str, tmp_path: Path, stack: ExitStack):
    network, service = Network(stack, ()), {"volumes": ["venue:/var/lib/seriatim"], "shm_size": "128m"}
    venue = Container(stack, image, service, tmp_path, (network, CLIENTS))
    venue.start()
    key = venue.await_output(r"API key (\S+)\n")[1]
    venue.http("/orders", key, BUY)
    assert venue.stop() == 0
    assert (tmp_path / "venue/venue/journal").stat().st_uid != 0

    venue.start()
    venue.await_output("Trading page")
    with (
        network.inside(CLIENTS),
        FixClient("127.0.0.1", 9878, sender="DESK", target="SERIATIM", timeout_s=TIMEOUT_S) as desk,
    ):
        desk.send("D", fix_order("1", 2, 1, "50.25"))
        assert [desk.receive(TIMEOUT_S)[39] for _ in range(2)] == ["0", "2"]


@pytest.mark.parametrize("hosts", [(CLIENTS,) * 3, (1, 2, 3)], ids=["as written", "on three hosts"])
def test_the_compose_cluster_trades_through_a_failover(image: str, tmp_path: Path, stack: ExitStack, hosts: list[int]):
    network, members = Network(stack, {*hosts} - {CLIENTS}), dict[str, Container]()
    for host, service in zip(hosts, (each for each in SERVICES.values() if each["image"] == "seriatim"), strict=True):
        assert service["network_mode"] == "host"
        address, changes = service["environment"]["ADDRESS"], {}
        if host != CLIENTS:
            address = network.address(host)
            changes["entrypoint"] = [
                word.replace("--host $$ADDRESS", f"--host {address}") for word in service["entrypoint"]
            ]
        members[address] = Container(stack, image, service | changes, tmp_path, (network, host))
    first, *_ = members.values()
    for member in members.values():
        member.start()
    (job,) = yaml.safe_load((ROOT / "deploy/cluster/prometheus.yml").read_text())["scrape_configs"]
    assert job["static_configs"][0]["targets"] == [f"{member.address}:9464" for member in members.values()]
    for member in members.values():
        member.await_output("Trading page")
        assert member.http("/ready", port=9464)["recorder"]["running"]
    key = (tmp_path / "member-1/venue/api.key").read_text().strip()
    first.http("/orders", key, BUY)

    def status_with_three_voters() -> Any:
        with network.inside(CLIENTS):
            status = json.loads(run_process("cluster", "status", tmp_path / "member-1/venue", "--json").stdout)
        return status["leader"] and len(status["voters"]) == 3 and status

    status = wait_for(status_with_three_voters)
    (peer,) = (member["peer"] for member in status["members"] if member["id"] == status["leader"])
    leader = members.pop(peer.partition(":")[0])
    leader.kill()
    follower, other = members.values()
    assert follower.http("/orders", key, SELL)["status"] == "filled"

    for returning, leaving in ((leader, follower), (follower, other)):  # each majority needs the restarted member
        returning.start()
        returning.await_output("Trading page")
        returning.http("/ready", port=9464)
        assert leaving.stop() == 0
        assert returning.http("/orders", key, SELL)["status"] == "filled"
