"""Payloads to publish, and the messages that a node's journal holds."""

import random

import seriatim
from seriatim.auth.keys import read_key
from seriatim.venue.supervisor.node import SupervisedNode
from tests.waiting import TIMEOUT_S

FIX_LIKE = "t" * ord("1"), b"=\x0135=D\x0111=forged\x0141=forged\x01"
"""A message whose first byte, the topic's length, is a digit, like that of a FIX gateway's fields."""


def numbered(count: int, size_bytes: int = 8) -> list[bytes]:
    """Return distinct, incompressible payloads."""
    rng = random.Random(count)
    return [index.to_bytes(4) + rng.randbytes(size_bytes - 4) for index in range(count)]


def logged(node: SupervisedNode, topic: str) -> dict[int, bytes]:
    """Return the payloads of a topic so far, by seq."""
    config, payloads = node.client_config(key=read_key(node.key_file)), {}
    with seriatim.Client(config) as client:
        end = client.publish(topic + " end", b"")
    with seriatim.subscribe(topic, topic + " end", journal=node.journal, config=config) as subscription:
        while messages := subscription.receive_many(TIMEOUT_S):
            payloads |= {message.seq: message.payload for message in messages if message.topic == topic}
            if messages[-1].seq >= end:
                return payloads
    raise AssertionError(f"the journal has not reached seq {end}")
