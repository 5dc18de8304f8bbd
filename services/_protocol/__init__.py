"""Decides which copy of a service sends, and what it logs. The simulator runs this code too. Start at `runner.py`."""
