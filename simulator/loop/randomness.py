"""Makes a program's random numbers follow the seed of its run. Secrets do not: `os.urandom` stays as it is."""

import random
import threading
import uuid
from collections.abc import Callable, Generator
from contextlib import ExitStack, contextmanager
from copy import deepcopy
from functools import cache, wraps
from types import ModuleType
from typing import Any

import numpy as np
from numpy.random import bit_generator

from seriatim._common.virtual import VIRTUAL
from seriatim.simulator.loop.isolation import is_importing_library

ENTROPY_BITS = 128
_RUNNING = threading.local()
"""Its `venue` is that of the loop in this thread, also while the venue's services run in real time."""


class GlobalGenerator:
    """The generator whose methods are the functions of `random` or `numpy.random`.

    A program may hold those functions, as after `from random import choice`, so a run borrows the generator itself.
    While it does, the module's names lead other threads to a copy, and other runs to generators of their own.
    """

    def __init__(self, module: ModuleType, shared: Any, state_methods: tuple[str, str], **aliases: str) -> None:
        """`aliases` names the methods behind those functions that are not bound methods."""
        self._module, self._shared, (self._getter, self._setter) = module, shared, state_methods
        methods = {name: it.__name__ for name, it in vars(module).items() if getattr(it, "__self__", None) is shared}
        self._functions = {name: vars(module)[name] for name in methods | aliases}
        self._switches = {name: self._switch(name, method) for name, method in (methods | aliases).items()}
        self._lock = threading.Lock()
        self._by_venue: dict[object, Any] = {}
        """With None for the threads outside all runs. The default is the shared generator."""

    @contextmanager
    def seeded(self, venue: object, seed: int) -> Generator[None]:
        """Seed it for one run, and restore it afterwards."""
        with self._lock:
            is_borrowed = None in self._by_venue
            own = self._shared if not is_borrowed or self._of_caller() is self._shared else type(self._shared)(0)
            saved = deepcopy(own)
            self._by_venue[venue] = own
            self._by_venue.setdefault(None, saved)
            if threading.active_count() > 1:
                self._rebind(self._functions, self._switches)
            own.seed(seed)
        try:
            yield
        finally:
            with self._lock:
                getattr(own, self._setter)(getattr(saved, self._getter)())
                del self._by_venue[venue]
                if not is_borrowed:
                    del self._by_venue[None]
                if not self._by_venue:
                    self._rebind(self._switches, self._functions)

    def _of_caller(self) -> Any:
        return self._by_venue.get(VIRTUAL.venue or getattr(_RUNNING, "venue", None), self._shared)

    def _switch(self, name: str, method: str) -> Callable[..., Any]:
        function = self._functions[name]

        @wraps(function)
        def call(*args: Any, **kwargs: Any) -> Any:
            own = self._of_caller()
            return (function if own is self._shared else getattr(own, method))(*args, **kwargs)

        call.__module__, call.__qualname__ = self._module.__name__, name  # pickle finds it there
        return call

    def _rebind(self, old: dict[str, Any], new: dict[str, Any]) -> None:
        """Leave a function that the program has replaced, as with a mock."""
        names = vars(self._module)
        names.update({name: function for name, function in new.items() if names.get(name) is old[name]})


GLOBAL_GENERATORS = (
    GlobalGenerator(random, vars(random)["_inst"], ("getstate", "setstate")),
    GlobalGenerator(
        np.random,
        np.random.mtrand._rand,
        ("get_state", "set_state"),
        seed="seed",
        sample="random_sample",
        ranf="random_sample",
    ),
)


@contextmanager
def seeded(venue: object, seed: int) -> Generator[None]:
    """Seed the global generators of `random`, NumPy and `uuid7` for a venue's run, and restore them afterwards."""
    _replace_numpy_entropy()
    last_uuid = {name: vars(uuid)[name] for name in ("_last_timestamp_v7", "_last_counter_v7") if name in vars(uuid)}
    with ExitStack() as stack:
        stack.callback(uuid.__dict__.update, last_uuid)
        uuid.__dict__.update(dict.fromkeys(last_uuid, 0))
        for generator in GLOBAL_GENERATORS:
            stack.enter_context(generator.seeded(venue, seed))
        stack.callback(setattr, _RUNNING, "venue", getattr(_RUNNING, "venue", None))
        _RUNNING.venue = venue
        yield


def entropy(bits: int = ENTROPY_BITS) -> int | None:
    """Return the seed of a generator that is created without one; None to leave that to the system.

    A library's own generator outlives the run, and only the first run in a process imports that library.
    """
    if VIRTUAL.venue is None or is_importing_library():
        return None
    return VIRTUAL.venue.loop.seeds.getrandbits(bits)


@cache
def _replace_numpy_entropy() -> None:
    """Every unseeded generator of NumPy gets a `SeedSequence`, which calls `randbits`."""
    real = vars(bit_generator)["randbits"]
    bit_generator.__dict__["randbits"] = lambda bits: real(bits) if (seed := entropy(bits)) is None else seed
