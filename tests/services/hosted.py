"""Services that the tests run as processes."""

import json
import os
import time
import zlib
from pathlib import Path
from typing import ClassVar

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


class Account(Service):
    """Adds each amount times its version, and replies with the version and the total."""

    topics = ("add",)
    reserves_replies = True
    total = 0

    def on_message(self, message: SequencedMessage) -> None:
        self.total += 1_000_000  # a failure leaves a wrong state
        self.total += int(message.payload) * self.logic_version - 1_000_000
        self.reply(message, b"%d %d" % (self.logic_version, self.total))

    def snapshot(self) -> bytes:
        return b"%d" % self.total

    def restore(self, data: bytes) -> None:
        self.total = int(data)


class AccountV2(Account):
    logic_version = 2


class AccountV3(Account):
    logic_version = 3


class Unannounced(Account):
    """Behaves like version 2, under the number 1."""

    def on_message(self, message: SequencedMessage) -> None:
        self.total += 2 * int(message.payload)
        self.reply(message, b"2 %d" % self.total)


class Large(Account):
    """Its snapshot takes hundreds of parts."""

    def snapshot(self) -> bytes:
        return super().snapshot().ljust(5_000_000)


class Unsaveable(Account):
    def snapshot(self) -> bytes:
        raise RecursionError


class Seen(Account):
    """Keeps a set, in its class. Its replies end with the order of that."""

    seen = {0, 8}  # noqa: RUF012

    def on_message(self, message: SequencedMessage) -> None:
        hang_on_request()
        self.seen ^= {8 * self.total % 64, 8 * len(message.payload)}
        self.total += int(message.payload) * self.logic_version
        self.reply(message, b"%d %d %a" % (self.logic_version, self.total, list(self.seen)))

    def snapshot(self) -> bytes:
        return json.dumps([self.total, sorted(self.seen)]).encode()

    def restore(self, data: bytes) -> None:
        self.total, seen = json.loads(data)
        self.seen.clear()
        self.seen.update(seen)


class Reformatted(Seen):
    snapshot_version = 2


class Rows(Service):
    """Has no snapshot, and keeps its state in its class."""

    topics = ("add",)
    rows: ClassVar[list[bytes]] = []

    def on_message(self, message: SequencedMessage) -> None:
        self.rows.append(message.payload)
        self.reply(message, b"%d of %d" % (int(message.payload), len(self.rows)))


class Dealers(Service):
    topics = ("rfq",)

    def on_message(self, message: SequencedMessage) -> None:
        self.reply(message, " ".join(set(message.payload.decode().split())).encode())


HANG_FILE = Path(os.environ["HANG_FILE"]) if "HANG_FILE" in os.environ else None


def hang_on_request() -> None:
    while HANG_FILE and HANG_FILE.exists():
        time.sleep(0.01)
