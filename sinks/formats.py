"""The format versions of the stores. They are apart from the sinks, which need optional packages."""

PARQUET_FORMAT = 2
"""Format 1 has no `format`, `epochs`, `commit` or `removals` in its manifest."""
REDIS_FORMAT = 2
"""Format 1 has no `format`, `epochs`, `restores` or `taking_back` field in its checkpoint."""
