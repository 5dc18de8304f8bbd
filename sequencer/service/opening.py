"""Reports a driver's refusal to open a channel as a configuration error, until one attempt has succeeded."""

from collections.abc import Iterator
from contextlib import contextmanager

from seriatim.aeron import ConfigurationError, RegistrationError, StorageSpaceError
from seriatim.errors import ConfigError


class ChannelOpenGuard:
    """Turns a driver's refusal into a ConfigError that begins with `error_prefix`. After one success the configuration
    is known to work, so Aeron's errors then propagate for the caller to retry.
    """

    def __init__(self, error_prefix: str) -> None:
        self._error_prefix = error_prefix
        self.has_opened = False
        """True after the first success."""

    @contextmanager
    def attempt(self) -> Iterator[None]:
        """Wrap one attempt to open."""
        try:
            yield
        except (RegistrationError, ConfigurationError) as error:
            if self.has_opened or isinstance(error, StorageSpaceError):
                raise
            raise ConfigError(f"{self._error_prefix}: {error}") from error
        self.has_opened = True
