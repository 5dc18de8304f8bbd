"""Venue files that host the services of `hosted.py`."""

import shutil
from pathlib import Path

from seriatim import Client, ClientConfig, subscribe
from seriatim.auth.keys import write_key
from tests.services.copies import HOSTED
from tests.waiting import TIMEOUT_S

TALLY = '[service.tally]\nclass = "hosted.py:Tally"\n'


def write_venue(folder: Path, text: str) -> None:
    shutil.copy(HOSTED, folder)
    write_key(folder / "alice.key")
    (folder / "venue.toml").write_text(text)


def tally(config: ClientConfig) -> tuple[str, int]:
    with Client(config) as client, subscribe("out", start=client.publish("in", b"x"), config=config) as outputs:
        output = outputs.receive(TIMEOUT_S)
    return output.user, int(output.payload)
