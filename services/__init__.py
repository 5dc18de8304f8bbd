"""Runs your own deterministic logic on the log, with outputs that enter the log exactly once."""

from seriatim.services._service import Service

__all__ = ["Service"]
