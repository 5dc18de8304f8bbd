"""The guide to a journal's questions, and a day on which to run its commands."""

import json
import re
import shlex
from pathlib import Path
from typing import NamedTuple

from seriatim.engine import Event
from tests.command_line import output_of

ROOT = Path(__file__).parents[2]
PAGE = (ROOT / "docs/guides/journal-questions.md").read_text()


class Day(NamedTuple):
    folder: Path
    events: list[tuple[int, int, Event]]
    """Seq, minute after the open, and event."""

    def of(self, kind: type) -> list:
        return [event for _, _, event in self.events if isinstance(event, kind)]

    def answer(self, heading: str, *options: str) -> str:
        """The output of the command below a heading."""
        line = re.search(rf"## {heading}\n\n```sh\n(.*?)\n```", PAGE, re.DOTALL)[1].replace("\\\n", "")
        arguments = shlex.split(line.partition(" --csv")[0])[1:]
        return output_of(*(self.folder if word == "monday" else word for word in arguments), *options)

    def rows(self, heading: str) -> list[dict]:
        return [json.loads(line) for line in self.answer(heading, "--json").splitlines()]
