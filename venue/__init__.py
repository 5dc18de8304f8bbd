"""Runs the processes of a venue: the venue file that describes them, their supervision and their reload."""
