"""Loads a session's orders, executions and positions from a recorder: a checkpoint, and the events after it."""

import time
from collections.abc import Callable
from contextlib import closing
from typing import TypeVar

from seriatim._common.limits import FIRST_GENERATION, RESTORED_GENERATION_MIN
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.client.checkpoint import CheckpointQuery
from seriatim.client.history import SessionHistory
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError, Disconnected
from seriatim.gateways.http.trading_session import TradingSession

T = TypeVar("T")

RESUMABLE_EVENTS = 100_000
"""Events replayed at a logon, if the event log has them. Mirrors `src/limits.rs`, which gives the reason."""
NO_EPOCH = 2**32 - 1
"""Greater than every epoch."""
POLL_PAUSE_S = 0.0005


def load_session(
    config: ClientConfig, pool: RecorderConnectionPool, trader: TradingSession, session: int, last_event: int
) -> None:
    """Bring `trader.orders` up to the last event before the logon. Blocks, and raises SeriatimError."""
    orders = trader.orders
    restored_epoch = NO_EPOCH if trader.generation == FIRST_GENERATION else RESTORED_GENERATION_MIN
    if last_event:
        with closing(CheckpointQuery(config, session, max(last_event - RESUMABLE_EVENTS, 0), lines=pool)) as query:
            checkpoint = _wait_for(query.poll, trader)
        if checkpoint.last_event > last_event:
            raise Disconnected("the event log was truncated during the logon")
        if not orders.start_at(checkpoint.data, restored_epoch):
            raise ConfigError("the recorder's checkpoint cannot be read; run the same release in recorder and gateway")

    def replay(_: int, rows: memoryview, commands: memoryview) -> None:
        if history.epoch >= restored_epoch:
            orders.mark_restored()
        orders.replay(rows, commands)

    with closing(SessionHistory(config, session, orders.last_event + 1, last_event, replay, lines=pool)) as history:
        _wait_for(history.poll, trader)
    if trader.generation != FIRST_GENERATION:
        orders.mark_restored()


def _wait_for(poll: Callable[[], T | None], trader: TradingSession) -> T:
    while not (result := poll()):
        if trader.is_logged_off:  # after a restore, the recorder may never have the events
            raise Disconnected("the logon ended while the session was loaded")
        time.sleep(POLL_PAUSE_S)
    return result
