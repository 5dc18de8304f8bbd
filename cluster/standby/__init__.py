"""Standbys: non-voting copies of a cluster's committed log at another site."""
