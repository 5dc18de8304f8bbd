"""Keeps the log of a running venue in step with its venue file (docs/internals/cluster-settings.md)."""
