"""The users and the operator's key."""
