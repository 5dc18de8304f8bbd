"""Makes a program's random numbers follow the seed of its run. Secrets do not: `os.urandom` stays as it is."""

import _random
import os
import random
import sys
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
UUID_STATE = "_last_timestamp", "_last_timestamp_v6", "_last_timestamp_v7", "_last_counter_v7"
_RUNNING = threading.local()
"""Its `venue` is that of the loop in this thread, also while the venue's services run in real time."""


class GlobalGenerator:
    """The generator whose methods are the functions of `random` or `numpy.random`.

    A program may hold those functions, as after `from random import choice`, so a run borrows the generator itself.
    While it does, the module's names lead other threads to a copy, and other runs to generators of their own.
    """

    def __init__(self, module: ModuleType, shared: Any, **aliases: str) -> None:
        """`aliases` names the methods behind those functions that are not bound methods."""
        self._module, self._shared = module, shared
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
            saved, copy = self._state_of(own), deepcopy(own)
            self._by_venue[venue] = own
            self._by_venue.setdefault(None, copy)
            if threading.active_count() > 1:
                self._rebind(self._functions, self._switches)
            self._seed(own, seed)
        try:
            yield
        finally:
            with self._lock:
                self._restore(own, saved)
                self._copy_state(copy, own)  # other threads may have drawn from it
                del self._by_venue[venue]
                if not is_borrowed:
                    del self._by_venue[None]
                if not self._by_venue:
                    self._rebind(self._switches, self._functions)

    def exchange_state(self, state: Any) -> Any:
        """Give the caller's generator an earlier result of this method or a seed, and return its previous state."""
        previous = self._state_of(own := self._of_caller())
        if isinstance(state, int):
            self._seed(own, state)
        else:
            self._restore(own, state)
        return previous

    def _state_of(self, generator: Any) -> Any:
        return generator.getstate()

    def _restore(self, generator: Any, state: Any) -> None:
        generator.setstate(state)

    def _copy_state(self, source: Any, target: Any) -> None:
        target.setstate(source.getstate())

    def _seed(self, generator: Any, seed: int) -> None:
        generator.seed(seed)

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


class NumpyGenerator(GlobalGenerator):
    """That of `numpy.random`, whose bit generator `set_bit_generator` can replace."""

    def _state_of(self, generator: Any) -> Any:
        return generator._bit_generator, generator.get_state(legacy=False)

    def _restore(self, generator: Any, state: Any) -> None:
        if generator is self._shared and generator._bit_generator is not state[0]:
            vars(np.random)["set_bit_generator"](state[0])
        generator.set_state(state[1])

    def _copy_state(self, source: Any, target: Any) -> None:
        target.set_state(source.get_state(legacy=False))

    def _seed(self, generator: Any, seed: int) -> None:
        (self._functions["seed"] if generator is self._shared else generator.seed)(seed)


GLOBAL_GENERATORS = (
    GlobalGenerator(random, vars(random)["_inst"]),
    NumpyGenerator(np.random, np.random.mtrand._rand, seed="seed", sample="random_sample", ranf="random_sample"),
)


class ProcessGenerators:
    """The states of the global generators in a worker of a process pool. They apply within `with`."""

    def __init__(self, seed: int) -> None:
        self._states: list[Any] = [seed] * len(GLOBAL_GENERATORS)

    def _exchange(self, *_: object) -> None:
        self._states = [it.exchange_state(state) for it, state in zip(GLOBAL_GENERATORS, self._states, strict=True)]

    __enter__ = __exit__ = _exchange


class Entropy:
    """The substitutes of the built-ins that draw entropy."""

    def __init__(self, source: random.Random) -> None:
        self._random = source

    def urandom(self, _: object, count: int) -> bytes:
        """Seed `uuid4`, the usual idempotency key. Other callers may be making secrets."""
        is_for_uuid = sys._getframe(1).f_globals.get("__name__") == "uuid"
        return self._random.randbytes(count) if is_for_uuid else os.urandom(count)

    def seed(self, generator: Any, seed: object = None) -> None:
        """Seed an unseeded `Random`, except the one from which `tempfile` draws its names."""
        if seed is None:
            frame = sys._getframe(1)
            while frame.f_back is not None and frame.f_globals.get("__name__") == "random":
                frame = frame.f_back
            seed = None if frame.f_globals.get("__name__") == "tempfile" else entropy()
        _random.Random.seed(generator, seed)


@contextmanager
def seeded(venue: object, seed: int) -> Generator[None]:
    """Seed the global generators of `random`, NumPy and `uuid` for a venue's run, and restore them afterwards."""
    _replace_numpy_entropy()
    _replace_system_uuid()
    last_uuid = {name: vars(uuid)[name] for name in UUID_STATE if name in vars(uuid)}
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


@cache
def _replace_system_uuid() -> None:
    """`uuid1` prefers the system's library, which reads the real clock and the machine's address."""
    real = vars(uuid)["_generate_time_safe"]

    def generate() -> tuple[bytes, int | None]:
        if sys._getframe(1).f_code.co_name != "uuid1" or (bits := entropy(48 + 14)) is None:
            return real()
        multicast = 1 << 40  # marks a node that is no real address
        return uuid.uuid1(node=bits >> 14 | multicast, clock_seq=bits).bytes, None

    if real is not None:
        uuid.__dict__["_generate_time_safe"] = generate
