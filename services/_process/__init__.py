"""Runs a copy as a process, with a real log, clients and snapshot files. Start at `process.py`."""
