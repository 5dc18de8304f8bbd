"""Imports a user's module or service class."""

import importlib
import importlib.util
import os
import sys
import traceback
from collections import Counter, defaultdict, deque
from collections.abc import Callable
from contextlib import suppress
from copy import deepcopy
from pathlib import Path
from types import ModuleType
from typing import Any

from seriatim.errors import ConfigError, ServiceFailed
from seriatim.services._execution.sets import own_classes
from seriatim.services._service import Service


def load_class(target: str) -> type[Service]:
    """Import `module:Class` or `file.py:Class`. Raises ConfigError, and ServiceFailed if the module's code raises."""
    source, _, name = target.rpartition(":")
    if not source or not name.isidentifier():
        raise ConfigError(f"{target!r} names no class; write module:Class or file.py:Class")
    module = load_module(source, name)
    classes = {key: each for key, each in vars(module).items() if isinstance(each, type) and each is not Service}
    services = {key: each for key, each in classes.items() if issubclass(each, Service)}
    if name not in services:
        raise ConfigError(f"{source} has no seriatim.Service named {name}; it has {', '.join(services) or 'none'}")
    return services[name]


def load_module(source: str, name: str) -> ModuleType:
    """Import the module or file that defines `name`. Raises ConfigError, and ServiceFailed if its code raises."""
    if source.endswith(".py") and not Path(source).is_file():
        raise ConfigError(f"there is no file {source}")
    try:
        return _import_file(Path(source).resolve()) if source.endswith(".py") else _import_module(source)
    except (Exception, SystemExit) as error:
        if isinstance(error, ModuleNotFoundError) and f"{source}.".startswith(f"{error.name}."):
            raise ConfigError(f"there is no module {source}; install it, or name its file: file.py:{name}") from None
        raise ServiceFailed(f"importing {source} raised {error!r}", 0) from error


def print_user_traceback(error: BaseException) -> None:
    """Print an exception from the user's first frame on."""
    frames = error.__traceback__
    while frames and frames.tb_frame.f_globals.get("__name__", "").startswith(("seriatim.", "importlib")):
        frames = frames.tb_next
    traceback.print_exception(type(error), error, frames)


def new_service(service_class: type[Service]) -> Service:
    """Return a new instance. Raises ServiceFailed if the constructor raises."""
    try:
        return service_class()
    except (Exception, SystemExit) as error:
        raise ServiceFailed(f"{service_class.__name__}() raised {error!r}", 0) from error


def resetting(service_class: type[Service]) -> Callable[[], Service]:
    """Like `new_service`, for a process that may start over. Containers in the class's body return to their first
    values, because an earlier instance may have filled them.
    """
    initial: list[tuple[Any, Any]] = []
    for value in (value for kind in own_classes(service_class) for value in vars(kind).values()):
        if type(value) in (set, dict, list, deque, defaultdict, Counter):
            with suppress(Exception):  # it holds something that is no state, such as a lock
                initial.append((value, deepcopy(value)))

    def create() -> Service:
        for value, first in initial:
            value.clear()
            (value.extend if isinstance(value, list | deque) else value.update)(deepcopy(first))
        return new_service(service_class)

    return create


def _import_module(name: str) -> ModuleType:
    sys.path.append(os.getcwd())
    return importlib.import_module(name)


def _import_file(path: Path) -> ModuleType:
    """Import a file under its own name if that is free, because a pickled state names its classes' module."""
    is_taken = path.stem in sys.modules or path.stem in sys.stdlib_module_names
    spec = importlib.util.spec_from_file_location(f"_service_{path.stem}" if is_taken else path.stem, path)
    assert spec is not None
    assert spec.loader is not None
    sys.path.append(str(path.parent))
    module = sys.modules[spec.name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module
