"""Runs the manual's commands on the hosts of `tests.cluster.hosts`."""

import re
import shlex
from contextlib import chdir
from unittest.mock import patch

from tests.cluster.hosts import Host
from tests.command_line import output_of


def follow(host: Host, line: str, *options: str) -> str:
    """Run a line of the manual in a host's directory."""
    host.folder.mkdir(exist_ok=True)
    with chdir(host.folder), patch.dict("os.environ", AERON_DIR=host.aeron_dir):
        line = re.sub(" (my-)?venue", " .", line).replace("10.0.0.1", "127.0.0.1")
        return output_of(*shlex.split(line)[1:], *options)
