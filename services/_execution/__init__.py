"""Executes a service: batches of the log go in, and outputs and snapshots come out. Start at `executor.py`."""
