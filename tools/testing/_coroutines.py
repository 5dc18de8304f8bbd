"""Turns `async def` tests and fixtures into functions that run them on a simulated venue's event loop."""

import inspect
from collections.abc import AsyncGenerator, Callable, Iterator
from types import MethodType
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from seriatim.simulator.loop import VirtualLoop

ENDED = object()


def is_async(function: object) -> bool:
    """True for a function that is defined with `async def`."""
    return inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function)


def synchronous(function: Callable[..., Any], loop: "VirtualLoop") -> Callable[..., Any]:
    """Return a function, or a generator function for a fixture that yields. Tasks continue from call to call."""
    if inspect.ismethod(function):  # pytest binds it again, to the test's instance
        return MethodType(synchronous(function.__func__, loop), function.__self__)

    def call(*args: Any, **kwargs: Any) -> Any:
        return loop.complete(function(*args, **kwargs))

    def generate(*args: Any, **kwargs: Any) -> Iterator[Any]:
        generator = function(*args, **kwargs)
        while (value := loop.complete(_next(generator))) is not ENDED:
            yield value

    return generate if inspect.isasyncgenfunction(function) else call


async def _next(generator: AsyncGenerator[Any]) -> Any:
    return await anext(generator, ENDED)
