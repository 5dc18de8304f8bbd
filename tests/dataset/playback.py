"""Plays a journal into a running node."""

import json
from pathlib import Path
from typing import Any

from seriatim.client import Client
from seriatim.venue.supervisor.node import SupervisedNode
from tests.command_line import output_of
from tests.waiting import TIMEOUT_S


def up_to_date_journal(node: SupervisedNode) -> Path:
    """Return the node's journal once every acknowledged command is visible in it.

    A node publishes each block before it writes the next, so a new logon acts as a barrier.
    """
    with Client(node.client_config(timeout_s=TIMEOUT_S)):
        return node.journal


def play(node: SupervisedNode, journal: Path, *options: object) -> dict[str, Any]:
    return json.loads(output_of("journal", "play", journal, "--aeron-dir", node.aeron_dir, "--json", *options))
