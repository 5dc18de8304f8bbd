"""Drives a native batch from asyncio. It is separate so that a blocking client does not import asyncio."""

import asyncio
from collections.abc import AsyncIterable, Iterable
from contextlib import suppress

from seriatim._core import client as core
from seriatim.client._messages import Payload
from seriatim.client._waiters import Lane, Waiters
from seriatim.errors import Disconnected, NoAnswer, SeriatimError

MESSAGES_PER_TURN = 1_024
"""Number of messages after which a batch yields to the event loop."""
ALL_RESPONSES, BATCH_CAPACITY = Lane(core.Goal.ALL_RESPONSES), Lane(core.Goal.BATCH_CAPACITY)


async def publish_all_async(
    batch: core.Batch, payloads: Iterable[Payload] | AsyncIterable[Payload], waiters: Waiters
) -> int:
    """Like `publish_all`. A cancellation does not wait for acks."""
    push, count = batch.push, 0
    try:
        async for payload in payloads if isinstance(payloads, AsyncIterable) else _as_async(payloads):
            while request := push(payload):
                await waiters.wait(request, BATCH_CAPACITY)
            count += 1
            if count % MESSAGES_PER_TURN == 0:
                await asyncio.sleep(0)
        await waiters.wait(batch.all_responses(), ALL_RESPONSES)
    except (NoAnswer, Disconnected):
        raise
    except Exception:
        with suppress(SeriatimError):
            await waiters.wait(batch.all_responses(), ALL_RESPONSES)
        raise
    return batch.last_seq()


async def _as_async(payloads: Iterable[Payload]) -> AsyncIterable[Payload]:
    for payload in payloads:
        yield payload
