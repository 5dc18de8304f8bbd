"""Imports an exchange's market data as a journal. Start with `importer.py`; docs/guides/importing.md has the rules."""
