"""Imports of optional libraries."""

from collections.abc import Iterator
from contextlib import contextmanager

from seriatim.errors import ConfigError


@contextmanager
def optional_extra(extra: str) -> Iterator[None]:
    """Turn a failed import into a ConfigError that names the extra to install."""
    try:
        yield
    except ImportError as error:
        library = (error.name or "a library").partition(".")[0]
        raise ConfigError(f"this needs {library}: pip install 'seriatim[{extra}]' ({error})") from None
