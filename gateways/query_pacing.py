"""Bounds the load that a gateway's clients put on the recorder, through the queries that they cause."""

PAUSE_S, ROWS_PER_S = 0.01, 100_000
"""Minimum time between the starts of two queries for one table, and their maximum rows per second."""
RETRY_S = 0.5
"""Minimum time between a failed query and the next, because each new connection allocates log buffers."""


def pause_after(rows: int) -> float:
    """The time from the start of a query that has returned this many rows to the start of the next."""
    return max(PAUSE_S, rows / ROWS_PER_S)
