"""Services that the tests run as processes."""

import json
import os
import time
import zlib
from pathlib import Path

from seriatim import SequencedMessage, Service


class Tally(Service):
    """Publishes the number of inputs so far, after each."""

    topics = ("in",)

    def __init__(self) -> None:
        self.count = self.crc = 0

    def on_message(self, message: SequencedMessage) -> None:  # noqa: ARG002
        hang_on_request()
        self.count += 1
        self.publish("out", b"%d" % self.count)

    def snapshot(self) -> bytes:
        return json.dumps(vars(self)).encode()

    def restore(self, data: bytes) -> None:
        vars(self).update(json.loads(data))


class Doubled(Tally):
    """A wrong version of `Tally`."""

    def on_message(self, message: SequencedMessage) -> None:
        self.count += 1
        super().on_message(message)


class Slow(Tally):
    def on_message(self, message: SequencedMessage) -> None:
        time.sleep(0.002)
        super().on_message(message)


class Fragile(Service):
    topics = ("in",)

    def on_message(self, message: SequencedMessage) -> None:
        print("more than a pipe holds " * 4_000)
        self.publish("parsed", b"%d" % int(message.payload))


class Front(Tally):
    """Asks `Back` about each input, and publishes its reply. Each output depends on all earlier inputs."""

    def on_message(self, message: SequencedMessage) -> None:
        hang_on_request()
        topic, self.crc = "done" if message.reply_to else "ask", zlib.crc32(message.payload, self.crc)
        self.publish(topic, b"<%s %s %d>" % (topic.encode(), message.payload.split()[1], self.crc))


class Back(Tally):
    topics = ("ask",)

    def on_message(self, message: SequencedMessage) -> None:
        hang_on_request()
        self.crc = zlib.crc32(message.payload, self.crc)
        self.reply(message, b"<reply %s %d>" % (message.payload.split()[1], self.crc))


HANG_FILE = Path(os.environ["HANG_FILE"]) if "HANG_FILE" in os.environ else None


def hang_on_request() -> None:
    while HANG_FILE and HANG_FILE.exists():
        time.sleep(0.01)
