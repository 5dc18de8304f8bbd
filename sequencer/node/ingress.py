"""The channels on which a node receives commands. Problems with them are reported as configuration errors."""

import re
from collections.abc import Iterable

from seriatim._common.limits import CLIENT_TERM_BYTES
from seriatim.aeron import Aeron, AeronError, Channel, ConfigurationError, Subscription
from seriatim.config import INGRESS_STREAM
from seriatim.errors import ConfigError
from seriatim.sequencer.service.channel_lock import address, has_fixed_address
from seriatim.sequencer.service.request_streams import subscribe_to_requests


def check_channels(channels: Iterable[str]) -> None:
    """Raise ConfigError for a malformed or duplicate channel, before anything is started or created."""
    by_address: dict[str, str] = {}
    for channel in channels:
        try:
            Channel.parse(channel)
        except ConfigurationError as error:
            raise ingress_error(channel, str(error)) from error
        if not has_fixed_address(channel):
            continue
        if (key := address(channel)) in by_address:
            suffix = "" if by_address[key] == channel else f", also as {by_address[key]!r}"
            raise ConfigError(f"the ingress channel {channel!r} is given twice{suffix}; specify it once")
        by_address[key] = channel


def open_ingress(aeron: Aeron, channel: str) -> Subscription:
    """Subscribe to commands on a channel. Raises ConfigError if the driver cannot open it."""
    try:
        return subscribe_to_requests(aeron, channel, INGRESS_STREAM, CLIENT_TERM_BYTES)
    except AeronError as error:
        raise ingress_error(channel, cause(error)) from error


def ingress_error(channel: str, reason: str) -> ConfigError:
    """The error for an unusable ingress channel."""
    hint = "a channel looks like aeron:ipc, or like aeron:udp?endpoint=127.0.0.1:9301"
    return ConfigError(f"cannot receive commands on channel {channel!r}: {reason}; {hint}")


def cause(error: AeronError) -> str:
    """The line of an Aeron error that states the cause. The first line names the call, and later ones the location."""
    lines = [re.sub(r"^\(-?\d+\) ", "", line.strip()) for line in str(error).splitlines()]
    return next((line for line in lines[1:] if line and "registration error" not in line), lines[0])
