"""Applies the retention policy: removes the oldest segments of a journal, an event log or a public log."""
