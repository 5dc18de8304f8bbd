"""A journal as a dataset: its commands and their effects as tables, and its state at any moment."""
