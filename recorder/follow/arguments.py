"""Validates the arguments of `follow` before anything is opened."""

import operator
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from seriatim.auth.keys import check_channel
from seriatim.auth.users import check_user_name
from seriatim.config import check_time, driver_folder
from seriatim.errors import ConfigError
from seriatim.recorder.event_log.position import LogPosition

SEQ_MAX, INDEX_MAX, EPOCH_MAX, TIME_MAX = 2**64 - 2, 2**32 - 2, 2**32 - 2, 2**63 - 1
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


def check_start(
    from_seq: Any, from_index: Any, epoch: Any, after: Any, content: str
) -> tuple[int, int, LogPosition | None]:
    """The first seq and event index to return, and the position to verify. Raises ConfigError."""
    seq, index = check_integer("from_seq", from_seq, 1, SEQ_MAX), check_integer("from_index", from_index, 0, INDEX_MAX)
    if after is None:
        epoch = None if epoch is None else check_integer("epoch", epoch, 1, EPOCH_MAX)
        return seq, 0 if content == "order" else index, None if epoch is None else LogPosition("", seq - 1, epoch, None)
    if (seq, index, epoch) != (1, 0, None):
        raise ConfigError("`after` already gives the position; omit from_seq, from_index and epoch")
    after = _check_after(after)
    if after.event_index is None or content == "order":
        return after.seq + 1, 0, after
    return after.seq, after.event_index + 1, after


def _check_after(after: Any) -> LogPosition:
    if not isinstance(after, LogPosition):
        raise ConfigError(f"after is {after!r}; it must be a LogPosition, such as a follower's `position`")
    if not isinstance(after.journal_id, str) or not re.fullmatch("([0-9a-f]{32})?", after.journal_id):
        raise ConfigError(f"after.journal_id is {after.journal_id!r}; it must be 32 lower-case hexadecimal digits")
    time_ns, index = after.time_ns, after.event_index
    return LogPosition(
        after.journal_id,
        check_integer("after.seq", after.seq, 1, SEQ_MAX - 1),
        check_integer("after.epoch", after.epoch, 1, EPOCH_MAX),
        None if time_ns is None else check_integer("after.time_ns", time_ns, 0, TIME_MAX),
        None if index is None else check_integer("after.event_index", index, 0, INDEX_MAX - 1),
    )


def check_sources(journal: Any, log: Any, channel: Any) -> None:
    """Raise ConfigError for an invalid path, or if both a local and a remote source are given."""
    for name, folder in (("journal", journal), ("log", log)):
        if folder is not None and (not isinstance(folder, str | Path) or not str(folder)):
            raise ConfigError(f"{name} is {folder!r}; it must be the path of a directory")
    if channel is not None and (journal is not None or log is not None):
        raise ConfigError("channel is for following remotely, journal and log locally: specify one or the other")


def check_channels(channel: Any) -> Sequence[str]:
    """The channels as a sequence. It is not copied, because it may track a cluster file. Raises ConfigError."""
    channels: Sequence[Any] = channel if _is_sequence(channel) and len(channel) else [channel]
    for each in channels:
        check_channel("channel", each)
    return channels


def _is_sequence(value: object) -> bool:
    return isinstance(value, Sequence) and not isinstance(value, str | bytes)


def check_connection(settings: dict[str, Any]) -> None:
    """Raise ConfigError for an invalid channel, directory, user or timeout."""
    if settings["response_channel"] is not None:
        check_channel("response_channel", settings["response_channel"])
    if settings["aeron_dir"] is not None:
        driver_folder(settings["aeron_dir"])
    check_user_name(settings["user"])
    check_time("timeout_s", settings["timeout_s"])
    check_time("reconnect_s", settings["reconnect_s"], positive=False)
