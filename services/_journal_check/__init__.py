"""Compares a service's outputs with those in a journal. Start at `journal_check.py`."""
