"""A shared query's pooled connection, and its failures."""

import asyncio
import errno
from unittest.mock import Mock

import pytest

from seriatim._transport.recorder_connection import RecorderConnection, RecorderConnectionPool
from seriatim.config import ClientConfig
from seriatim.errors import Disconnected
from seriatim.gateways.http import shared_query


@pytest.mark.parametrize(("recorders", "is_kept"), [(1, False), (2, True)])
def test_a_slow_query_keeps_its_connections_if_it_can_fail_over(monkeypatch, recorders: int, is_kept: bool):
    monkeypatch.setattr(shared_query, "POOLED_TIMEOUT_S", -1)
    config = ClientConfig(recorders=tuple(f"aeron:ipc?alias={number}" for number in range(recorders)))
    pool, tables = RecorderConnectionPool(), []
    pool.release(RecorderConnection.for_client(config, config.recorders[0], tables.append))

    async def refresh() -> None:
        query = shared_query.SharedQuery(lambda _, check: check() or ["row"], pool, tables.append, config)
        await query.refresh(0)
        await query.close()

    asyncio.run(refresh())
    assert (tables, pool.has_idle) == ([["row"]], is_kept)


def test_a_shortage_of_descriptors_fails_only_its_query():
    async def refresh() -> None:
        fetch = Mock(side_effect=OSError(errno.EMFILE, "Too many open files"))
        query = shared_query.SharedQuery(fetch, RecorderConnectionPool(), print, ClientConfig())
        with pytest.raises(Disconnected, match="open files"):
            await query.refresh(0)
        await query.close()

    asyncio.run(refresh())
