"""The project's own Rust, with one submodule per part. Each has a stub in this directory.

They share a library with `seriatim._native`, Aeron's C API, so that a process has one copy of Aeron.
"""

import sys
from importlib.machinery import ExtensionFileLoader, ModuleSpec
from importlib.util import module_from_spec
from types import ModuleType

from seriatim import _native


def _load() -> None:
    loader = ExtensionFileLoader(__name__, _native.__file__)
    extension = module_from_spec(ModuleSpec(__name__, loader, origin=loader.path))
    loader.exec_module(extension)
    for name, module in vars(extension).items():
        if isinstance(module, ModuleType):
            module.__name__ = f"{__name__}.{name}"
            globals()[name] = sys.modules[module.__name__] = module


_load()
