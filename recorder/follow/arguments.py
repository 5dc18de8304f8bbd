"""Validates the arguments of `follow` before anything is opened."""

import operator
from pathlib import Path
from typing import Any

from seriatim.auth.keys import check_channel
from seriatim.auth.users import check_user_name
from seriatim.config import check_time, driver_folder
from seriatim.errors import ConfigError

SEQ_MAX, INDEX_MAX, EPOCH_MAX = 2**64 - 2, 2**32 - 2, 2**32 - 2
"""The largest values that the schema's types can hold."""


def check_integer(name: str, value: Any, minimum: int, maximum: int) -> int:
    """`value` as an integer within bounds. Raises ConfigError."""
    try:
        number = operator.index(value)
    except TypeError:
        raise ConfigError(f"{name} is {value!r}; it must be an integer of at least {minimum}") from None
    if not minimum <= number <= maximum:
        raise ConfigError(f"{name} is {number}; it must be from {minimum} to {maximum}")
    return number


def check_position(from_seq: Any, from_index: Any, epoch: Any) -> tuple[int, int, int | None]:
    """The start position as plain integers. Raises ConfigError."""
    return (
        check_integer("from_seq", from_seq, 1, SEQ_MAX),
        check_integer("from_index", from_index, 0, INDEX_MAX),
        None if epoch is None else check_integer("epoch", epoch, 1, EPOCH_MAX),
    )


def check_sources(journal: Any, log: Any, channel: Any) -> None:
    """Raise ConfigError for an invalid path, or if both a local and a remote source are given."""
    for name, folder in (("journal", journal), ("log", log)):
        if folder is not None and (not isinstance(folder, str | Path) or not str(folder)):
            raise ConfigError(f"{name} is {folder!r}; it must be the path of a directory")
    if channel is not None and (journal is not None or log is not None):
        raise ConfigError("channel is for following remotely, journal and log locally: specify one or the other")


def check_channels(channel: Any) -> list[str]:
    """One channel or several, as a list. Raises ConfigError."""
    channels: list[Any] = list(channel) if isinstance(channel, list | tuple) and channel else [channel]
    for each in channels:
        check_channel("channel", each)
    return channels


def check_connection(settings: dict[str, Any]) -> None:
    """Raise ConfigError for an invalid channel, directory, user or timeout."""
    if settings["response_channel"] is not None:
        check_channel("response_channel", settings["response_channel"])
    if settings["aeron_dir"] is not None:
        driver_folder(settings["aeron_dir"])
    check_user_name(settings["user"])
    check_time("timeout_s", settings["timeout_s"])
    check_time("reconnect_s", settings["reconnect_s"], positive=False)
