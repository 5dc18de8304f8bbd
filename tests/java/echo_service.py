"""The service that replies to the Java client's requests."""

from seriatim import SequencedMessage, Service


class Echo(Service):
    topics = ("echo",)

    def on_message(self, message: SequencedMessage) -> None:
        if not message.reply_to:
            self.reply(message, b"echo " + message.payload)
