"""The hosts of a cluster on loopback, each a directory and one `seriatim up`."""

import json
import re
import shutil
import signal
import subprocess
import time
from contextlib import ExitStack, closing, suppress
from http.client import HTTPConnection
from os import kill
from pathlib import Path
from typing import Any, Self
from unittest.mock import patch

from seriatim._common.ports import free_ports
from seriatim.cluster.clients import venue_config
from seriatim.config import ClientConfig
from seriatim.venue.supervisor.driver import fresh_aeron_dir
from tests.command_line import SERIATIM, output_of, run_main
from tests.waiting import TIMEOUT_S, wait_for

UP_PORTS = "http", "http-market-data", "fix", "fix-market-data", "metrics"
NODE_PORTS = "peer", "ingress", "recorder", "publisher"


def kill_tree(pid: int) -> None:
    """Crash a child process and its descendants."""
    with suppress(FileNotFoundError, ProcessLookupError):
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        kill(pid, signal.SIGKILL)
        for child in children:
            kill_tree(int(child))


def request(port: int, path: str, key: str = "", body: object = None, idempotency_key: str = "") -> tuple[int, Any]:
    """The status and body of an HTTP request; 0 if nothing listens. It pauses after a failure, for polling."""
    headers = {"Authorization": f"Bearer {key}"} | ({"Idempotency-Key": idempotency_key} if idempotency_key else {})
    result = 0, None
    with suppress(ConnectionError), closing(HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_S)) as connection:
        connection.request("POST" if body else "GET", path, json.dumps(body) if body else None, headers)
        response = connection.getresponse()
        result = response.status, json.loads(response.read())
    time.sleep(0 if result[0] in (200, 201) else 0.2)
    return result


def trade(port: int, key: str) -> None:
    """Match two orders for OAK through an HTTP gateway, as soon as it accepts them."""

    def place(side: str) -> Any:
        order, name = {"instrument": "OAK", "side": side, "quantity": 1, "price": "50"}, str(time.time_ns())
        return wait_for(lambda: (result := request(port, "/orders", key, order, name))[0] in (200, 201) and result[1])

    wait_for(lambda: "OAK" in str(request(port, "/instruments", key)[1]))
    place("buy")
    assert place("sell")["filled"] == "1"


class Host:
    """A machine, which keeps its `ports` across starts and joins."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.file, self.aeron_dir, self.id = folder, folder / "cluster.toml", fresh_aeron_dir(), 0
        self.ports = dict(zip(UP_PORTS + NODE_PORTS, free_ports(9, set(), 2), strict=True))
        self.log, self._output = Path(f"{folder}.log"), Path(f"{folder}.out")
        self.process: subprocess.Popen[bytes] | None = None

    def port_options(self, *, is_standby: bool = False) -> list[str]:
        return [f"--{name}-port={self.ports[name]}" for name in NODE_PORTS[: 1 if is_standby else None]]

    def join(self, token: str, *options: object) -> dict[str, Any]:
        ports = self.port_options(is_standby="--standby" in options)
        result = json.loads(output_of("cluster", "join", self.folder, token, *ports, *options, "--json"))
        self.id = result["id"]
        return result

    @property
    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def start(self, *, wait: bool = True) -> None:
        """With `wait`, return once its gateways serve, which takes a leader."""
        addresses = [f"--{name}=127.0.0.1:{self.ports[name]}" for name in UP_PORTS]
        command = [*SERIATIM, "up", str(self.folder), "--aeron-dir", self.aeron_dir, "--json", *addresses]
        with self.log.open("a") as log, self._output.open("w") as output:
            self.process = subprocess.Popen(command, stdout=output, stderr=log)
        assert not wait or self.locations

    @property
    def locations(self) -> dict[str, Any]:
        """Wait for the announcement of `seriatim up`."""
        wait_for(lambda: self._output.read_text().endswith("\n") or not self.is_running)
        assert self.is_running
        return json.loads(self._output.read_text())

    def stop(self) -> None:
        assert self.process is not None
        self.process.terminate()
        assert self.process.wait(TIMEOUT_S) == 0

    def kill(self) -> None:
        """Lose all processes and the shared memory, as in a power cut."""
        if self.process is not None and self.is_running:
            kill_tree(self.process.pid)
            self.process.wait()
        shutil.rmtree(self.aeron_dir, ignore_errors=True)

    def run(self, *arguments: object) -> str:
        """The output of a command that takes `--cluster`, on this machine."""
        with patch.dict("os.environ", AERON_DIR=self.aeron_dir):
            return output_of(*arguments, "--cluster", self.file)

    def client_config(self, **settings: Any) -> ClientConfig:
        """The settings of a client on this machine, by default the operator."""
        key = {} if "key" in settings else {"key_file": self.folder / "operator.key"}
        return venue_config(self.file, **{"aeron_dir": self.aeron_dir, "timeout_s": TIMEOUT_S, **key, **settings})


class Hosts(ExitStack):
    """Leaving the context kills all hosts, and prints their logs."""

    def __init__(self, folder: Path) -> None:
        super().__init__()
        self.folder, self.all, self.tokens, self.api_key = folder, list[Host](), list[str](), ""

    def __enter__(self) -> Self:
        return self

    def add(self) -> Host:
        """A machine with no files yet."""
        self.all.append(host := Host(self.folder / f"host-{len(self.all) + 1}"))
        self.callback(lambda: host.log.exists() and print(host.log, host.log.read_text()[-3_000:], sep="\n"))
        self.callback(host.kill)
        return host

    def create(self, *options: object, start: bool = True) -> Host:
        """Its timeouts are long, so that a loaded machine causes no elections."""
        host = self.add()
        arguments = host.folder, "--host=127.0.0.1", *host.port_options(), *options, "--json"
        with patch("seriatim.cluster.peer_service.listener.SILENCE_S", 0):  # nobody calls a new port
            result = json.loads(output_of("cluster", "create", *arguments))
        host.id, self.tokens, self.api_key = result["id"], result["tokens"], result["key"]
        text = re.sub("(election-timeout-ms =).*", r"\1 2000", host.file.read_text())
        host.file.write_text(re.sub("(stall-timeout-ms =).*", r"\1 20000", text))
        if start:
            host.start()
        return host

    def token(self) -> str:
        return self.tokens.pop() if self.tokens else output_of("cluster", "token", self._running().file).strip()

    def join(self, *options: object, start: bool = True) -> Host:
        host = self.add()
        host.join(self.token(), *options)
        if start:
            host.start()
        return host

    def status(self) -> dict[str, Any]:
        return json.loads(run_main("cluster", "status", self._running().file, "--json").stdout)

    def await_voters(self, count: int) -> dict[str, Any]:
        """Return the status once it has a leader and this many voters."""

        def settled() -> dict[str, Any] | None:
            time.sleep(0.2)
            status = self.status()
            return status if status["leader"] and len(status["voters"]) == count else None

        return wait_for(settled)

    def _running(self) -> Host:
        return next(host for host in self.all if host.is_running)
