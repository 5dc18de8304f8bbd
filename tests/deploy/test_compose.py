"""The Compose files use valid commands, existing files and pinned images, and the cluster's commands work together."""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from contextlib import ExitStack, closing, suppress
from glob import glob
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import pytest
import yaml

from seriatim.config import memory_folder
from seriatim.gateways.fix.client import FixClient
from seriatim.venue.supervisor.process import SupervisedProcess, start_together
from tests.command_line import run_process
from tests.gateways.deployment import order as fix_order
from tests.root.page_reader import parse
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

DEPLOY = Path(__file__).parents[2] / "deploy"
FILE = DEPLOY / "compose.yaml"
SERVICES = yaml.safe_load(FILE.read_text())["services"]
CLUSTER_FILE = DEPLOY / "compose.cluster.yaml"
CLUSTER_SERVICES = yaml.safe_load(CLUSTER_FILE.read_text())["services"]
ALL_SERVICES = [*SERVICES.values(), *CLUSTER_SERVICES.values()]
HOST = "127.0.35.1"
COMPOSE = shutil.which("docker-compose")


def test_every_third_party_image_is_pinned():
    images = {service["image"] for service in ALL_SERVICES} - {"seriatim"}
    images |= set(re.findall(r"^FROM (\S+)", (DEPLOY / "Dockerfile").read_text(), re.MULTILINE))
    assert len(images) > 4
    assert not [image for image in images if not re.search(r":v?\d+\.\d+", image)]


def test_containers_run_valid_commands_and_share_memory():
    seriatim_services = [service for service in SERVICES.values() if service["image"] == "seriatim"]
    assert len(seriatim_services) == 4
    for service in seriatim_services:
        parse(shlex.split(service["command"].replace("${RETENTION_OPTIONS:-}", "--keep 20")))
        assert any(volume["target"] == "/dev/shm" for volume in service["volumes"] if isinstance(volume, dict))


def test_every_mounted_file_exists():
    volumes = [volume for service in ALL_SERVICES for volume in service.get("volumes", [])]
    files = [volume.split(":")[0] for volume in volumes if isinstance(volume, str) and volume.startswith("./")]
    assert len(files) == 8
    assert not [path for path in files if not (DEPLOY / path).exists()]


@pytest.mark.skipif(COMPOSE is None, reason="docker-compose is not installed")
@pytest.mark.parametrize("file", [FILE, CLUSTER_FILE])
def test_docker_compose_accepts_the_file(file: Path):
    assert COMPOSE is not None
    subprocess.run([COMPOSE, "--file", file, "config", "--quiet"], check=True, timeout=TIMEOUT_S)


def on_this_machine(text: str) -> str:
    """Give a container's command or script an address and media drivers that no other test uses."""
    text = text.replace("${RETENTION_OPTIONS:-}", "--keep 20")
    return text.replace("127.0.0.1", HOST).replace("compose-", f"compose{os.getpid()}-")


def http(port: int, path: str, key: str = "", body: object = None) -> Any:
    """The body of a successful response, or None."""
    headers = {"Authorization": f"Bearer {key}"} | ({"Idempotency-Key": "one"} if body else {})
    with suppress(OSError), closing(HTTPConnection(HOST, port, timeout=TIMEOUT_S)) as connection:
        connection.request("POST" if body else "GET", path, body and json.dumps(body), headers)
        if (response := connection.getresponse()).status < 300:
            return json.loads(response.read())
    return None


@pytest.mark.timeout(900)
def test_the_compose_cluster_keeps_trading_after_the_leader_is_killed(tmp_path: Path):
    """Runs the commands without Docker, as processes that share files, network and /dev/shm like the containers."""
    path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    environment = {"AERON_DIR": f"compose{os.getpid()}-gateways", "PATH": path}
    options = {"cwd": tmp_path, "env": os.environ | environment}
    create = ["sh", "-c", on_this_machine((DEPLOY / "cluster/create.sh").read_text())]
    key, second_key = (subprocess.check_output(create, text=True, **options).split()[-1] for _ in range(2))
    assert key == second_key
    commands = {
        name: shlex.split(on_this_machine(service["command"]))
        for name, service in CLUSTER_SERVICES.items()
        if service["image"] == "seriatim" and name != "create"
    }
    define = commands.pop("instrument")
    containers = {
        name: SupervisedProcess(arguments, environment=environment, runs_alone=arguments[0] == "recorder")
        for name, arguments in commands.items()
    }
    with ExitStack() as stack:
        stack.callback(lambda: [shutil.rmtree(each) for each in glob(f"{memory_folder()}-compose{os.getpid()}-*")])
        for container in containers.values():
            container.command[:0] = "env", "-C", str(tmp_path)
            stack.callback(container.close)
        start_together([containers["driver"]])
        start_together(container for container in containers.values() if not container.is_running)
        for _ in range(2):  # must be idempotent: every `docker compose up` runs it
            defined = run_process(*define, "--timeout", TIMEOUT_S, **options)
            assert defined.returncode == 0, defined.stderr
        targets = yaml.safe_load((DEPLOY / "cluster/prometheus.yml").read_text())["scrape_configs"][0]
        for target in targets["static_configs"][0]["targets"][:3]:
            wait_for(lambda: http(int(target.partition(":")[2]), "/ready"))  # noqa: B023 - called at once

        buy = {"instrument": "OAK", "side": "buy", "quantity": "3", "price": "50.25"}
        wait_for(lambda: http(8080, "/orders", key, buy))
        with FixClient(HOST, 9878, sender="DESK", target="SERIATIM", timeout_s=TIMEOUT_S) as desk:
            leader = wait_for(lambda: (http(8080, "/cluster", key) or {}).get("leader"))
            for name in ("member", "recorder"):
                containers[f"{name}-{leader}"].kill()
            desk.send("D", fix_order("1", 2, 1, "50.25"))
            assert [desk.receive(TIMEOUT_S)[39] for _ in range(2)] == ["0", "2"]
        wait_for(lambda: http(8080, "/instruments/OAK/trades", key))
