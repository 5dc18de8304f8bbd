"""The hosts of a cluster on loopback, each a directory and one `seriatim up`."""

import json
import re
import time
from contextlib import ExitStack, closing, suppress
from http.client import HTTPConnection
from pathlib import Path
from typing import Any, Self
from unittest.mock import patch

from seriatim._common.ports import free_ports
from tests.command_line import output_of, run_main
from tests.venue import Up
from tests.waiting import TIMEOUT_S, wait_for

NODE_PORTS = "peer", "ingress", "recorder", "publisher"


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


class Host(Up):
    """A machine, which keeps its `ports` across starts and joins."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder, log=Path(f"{folder}.log"))
        self.file, self.id = folder / "cluster.toml", 0
        self.ports |= zip(("metrics", *NODE_PORTS), free_ports(5, set(), 2), strict=True)
        self.options = (f"--metrics=127.0.0.1:{self.ports['metrics']}",)

    def port_options(self, *, is_standby: bool = False) -> list[str]:
        return [f"--{name}-port={self.ports[name]}" for name in NODE_PORTS[: 1 if is_standby else None]]

    def join(self, token: str, *options: object) -> dict[str, Any]:
        ports = self.port_options(is_standby="--standby" in options)
        result = json.loads(output_of("cluster", "join", self.folder, token, *ports, *options, "--json"))
        self.id = result["id"]
        return result

    def run(self, *arguments: object) -> str:
        """The output of a command that takes `--cluster`, on this machine."""
        with patch.dict("os.environ", AERON_DIR=self.aeron_dir):
            return output_of(*arguments, "--cluster", self.file)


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
