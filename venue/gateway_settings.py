"""Conflicts between command-line options and a gateway's settings file. Neither overrides the other silently."""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from seriatim._common.validation import read_toml
from seriatim.config import ClientConfig, driver_folder
from seriatim.errors import ConfigError

MARKET_KEYS = "market-channel", "market-per-second"
"""Settings that apply only to a gateway with a market data port."""


class SettingsFile:
    """The keys that a gateway's settings file sets; none without a file. Raises ConfigError."""

    def __init__(self, path: Path | None) -> None:
        self.path = path
        self._table: Mapping[str, Any] = {} if path is None else read_toml(path, dict)

    def __contains__(self, key: str) -> bool:
        return key in self._table

    def overrides(self, key: str, option: str, value: Sequence[str] | str | None) -> Iterator[str]:
        """Yield a warning if a given option replaces a different value in the file."""
        if value and key in self and _as_list(value) != _as_list(self._table[key]):
            yield f"{option} {', '.join(_as_list(value))} overrides {key} = {self._table[key]!r} in {self.path}"

    def unused_market_keys(self, port_key: str) -> Iterator[str]:
        """Yield a warning for each market data setting in the file. Call it if the gateway has no market data port."""
        for key in MARKET_KEYS:
            if key in self:
                yield f"{key} in {self.path} has no effect: there is no market data port until {port_key} names one"

    def check_driver(self, venue: ClientConfig, aeron_dir: str) -> None:
        """Raise ConfigError unless `venue`, as read from this file, uses the media driver in `aeron_dir`."""
        if Path(venue.aeron_dir).resolve() != Path(driver_folder(aeron_dir)).resolve():
            raise ConfigError(
                f"{self.path} has aeron-dir {venue.aeron_dir!r}, but --aeron-dir is {aeron_dir!r}; make them the same, "
                "or remove it from the file"
            )


def _as_list(value: Sequence[str] | str) -> list[str]:
    return [value] if isinstance(value, str) else list(value)
