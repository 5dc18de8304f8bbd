"""The Compose files use valid commands, existing files and pinned images. test_image.py runs the cluster's."""

import re
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from tests.root.page_reader import parse
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system

DEPLOY = Path(__file__).parents[2] / "deploy"
FILE = DEPLOY / "compose.yaml"
SERVICES = yaml.safe_load(FILE.read_text())["services"]
CLUSTER_FILE = DEPLOY / "compose.cluster.yaml"
CLUSTER_SERVICES = yaml.safe_load(CLUSTER_FILE.read_text())["services"]
ALL_SERVICES = [*SERVICES.values(), *CLUSTER_SERVICES.values()]
COMPOSE = shutil.which("docker-compose")


def test_every_third_party_image_is_pinned():
    images = {service["image"] for service in ALL_SERVICES} - {"seriatim"}
    images |= set(re.findall(r"^ARG \w+_BASE=(\S+)", (DEPLOY / "Dockerfile").read_text(), re.MULTILINE))
    assert len(images) == 6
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
    assert len(files) == 7
    assert not [path for path in files if not (DEPLOY / path).exists()]


@pytest.mark.skipif(COMPOSE is None, reason="docker-compose is not installed")
@pytest.mark.parametrize("file", [FILE, CLUSTER_FILE])
def test_docker_compose_accepts_the_file(file: Path):
    assert COMPOSE is not None
    subprocess.run([COMPOSE, "--file", file, "config", "--quiet"], check=True, timeout=TIMEOUT_S)
