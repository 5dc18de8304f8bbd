"""Imports an exchange's market data as a journal. Start with `importer.py`; see docs/reference/importing.md."""
