"""Standbys: copies of a cluster's committed log in another site, which have no vote."""
