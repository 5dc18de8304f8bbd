"""The services whose rate is measured."""

from seriatim.client._messages import SequencedMessage
from seriatim.services import Service
from seriatim.tools.bench.bus.payloads import TOPIC

COUNT_TOPIC = "count"


class Counter(Service):
    """Counts messages, and replies to a request with their number."""

    topics = TOPIC, COUNT_TOPIC

    def __init__(self) -> None:
        self.count = 0

    def on_message(self, message: SequencedMessage) -> None:
        if message.topic == TOPIC:
            self.count += 1
        else:
            self.reply(message, b"%d" % self.count)


class Forwarder(Counter):
    """Also publishes each payload under another topic."""

    def on_message(self, message: SequencedMessage) -> None:
        if message.topic == TOPIC:
            self.count += 1
            self.publish("forwarded", message.payload)
        else:
            super().on_message(message)
