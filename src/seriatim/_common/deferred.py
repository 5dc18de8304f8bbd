"""Lazy imports of libraries that most processes never use. Each is loaded on first attribute access.

Quote annotations that name them: an unquoted annotation would trigger the import.
"""

from collections.abc import Callable
from importlib import import_module
from typing import TYPE_CHECKING, Any

__all__ = ["asyncio", "lazy_exports", "np", "structlog", "zipfile"]


class Deferred:
    """Proxy for the named module."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __getattr__(self, name: str) -> Any:
        value = getattr(import_module(self._name), name)
        setattr(self, name, value)
        return value


def lazy_exports(
    namespace: dict[str, Any], modules: dict[str, str]
) -> tuple[Callable[[str], Any], Callable[[], list[str]]]:
    """The `__getattr__` and `__dir__` of a package that imports each name in `modules` from its module on first use."""

    def get(name: str) -> Any:
        if name not in modules:
            raise AttributeError(f"module {namespace['__name__']!r} has no attribute {name!r}")
        namespace[name] = getattr(import_module(modules[name]), name)
        return namespace[name]

    return get, lambda: sorted({*namespace, *modules})


if TYPE_CHECKING:
    import asyncio
    import zipfile

    import numpy as np
    import structlog
else:
    asyncio = Deferred("asyncio")
    np = Deferred("numpy")
    structlog = Deferred("structlog")
    zipfile = Deferred("zipfile")
