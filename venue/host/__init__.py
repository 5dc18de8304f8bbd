"""`seriatim up` on one host of a cluster."""
