"""The Compose file uses valid commands, existing files and pinned images."""

import re
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from tests.root.page_reader import parse

DEPLOY = Path(__file__).parents[2] / "deploy"
FILE = DEPLOY / "compose.yaml"
SERVICES = yaml.safe_load(FILE.read_text())["services"]
COMPOSE = shutil.which("docker-compose")


def test_every_third_party_image_is_pinned():
    images = {service["image"] for service in SERVICES.values()} - {"seriatim"}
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
    volumes = [volume for service in SERVICES.values() for volume in service.get("volumes", [])]
    files = [volume.split(":")[0] for volume in volumes if isinstance(volume, str) and volume.startswith("./")]
    assert len(files) == 3
    assert not [path for path in files if not (DEPLOY / path).exists()]


@pytest.mark.skipif(COMPOSE is None, reason="docker-compose is not installed")
def test_docker_compose_accepts_the_file():
    assert COMPOSE is not None
    subprocess.run([COMPOSE, "--file", FILE, "config", "--quiet"], check=True, timeout=60)
