"""Lazy imports of libraries that most processes never use. Each is loaded on first attribute access.

Quote annotations that name them: an unquoted annotation would trigger the import.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

__all__ = ["np", "structlog", "zipfile"]


class Deferred:
    """Proxy for the named module."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __getattr__(self, name: str) -> Any:
        value = getattr(import_module(self._name), name)
        setattr(self, name, value)
        return value


if TYPE_CHECKING:
    import zipfile

    import numpy as np
    import structlog
else:
    np = Deferred("numpy")
    structlog = Deferred("structlog")
    zipfile = Deferred("zipfile")
