"""Runs the PROGRAM of `seriatim journal backtest`."""

import inspect
import sys
from collections.abc import Callable, Sequence

import click

from seriatim.errors import ConfigError, ServiceFailed
from seriatim.services._process.loading import load_module, print_user_traceback

NESTED_LOOP_MESSAGES = "from a running event loop", "event loop is already running", "another loop is running"
"""Parts of asyncio's messages for a second event loop, which have no error class of their own."""


async def run_program(target: str, arguments: Sequence[str]) -> None:
    """Import and call `source[:function]`, with `arguments` in `sys.argv`. Raises ConfigError and ClickException.

    The import runs on the backtest's loop too, so that a script that trades at its top level cannot reach a live venue.
    """
    source, _, name = target.rpartition(":")
    if not source or not name.isidentifier():
        source, name = target, "main"
    own_arguments, sys.argv = sys.argv, [source, *arguments]
    try:
        function = _load(source, name)
        try:
            if inspect.isawaitable(result := function()):
                await result
        except (Exception, SystemExit) as error:
            if not isinstance(error, SystemExit) or error.code:
                raise _failure(source, error) from None
    finally:
        sys.argv = own_arguments


def _load(source: str, name: str) -> Callable[[], object]:
    try:
        module = load_module(source, name)
    except ServiceFailed as failure:
        raise _failure(source, failure.__cause__ or failure) from None
    if not callable(function := getattr(module, name, None)):
        raise ConfigError(f"{source} has no function {name}; name the one to run, as in {source}:FUNCTION")
    try:
        inspect.signature(function).bind()
    except TypeError as error:
        raise ConfigError(f"{source}:{name} is called without arguments, but is {error}; give it a default") from None
    return function


def _failure(source: str, error: BaseException) -> Exception:
    """The error that ends the command. Prints the program's traceback where that helps."""
    if isinstance(error, SystemExit):
        return click.ClickException(f"{source} exited with {error.code!r}")
    if isinstance(error, RuntimeError) and any(part in str(error) for part in NESTED_LOOP_MESSAGES):
        return ConfigError(
            f"{source} starts an event loop, but the backtest has its own: call asyncio.run only under "
            f'`if __name__ == "__main__":`, and name the async function, as in {source}:FUNCTION'
        )
    print_user_traceback(error)
    return click.ClickException(f"{source} raised {type(error).__name__}")
