"""A shared query's failures."""

import asyncio
import errno
from unittest.mock import Mock

import pytest

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.errors import Disconnected
from seriatim.gateways.http import shared_query


def test_a_shortage_of_descriptors_fails_only_its_query():
    async def refresh() -> None:
        fetch = Mock(side_effect=OSError(errno.EMFILE, "Too many open files"))
        query = shared_query.SharedQuery(fetch, RecorderConnectionPool(), print)
        with pytest.raises(Disconnected, match="open files"):
            await query.refresh(0)
        await query.close()

    asyncio.run(refresh())
