"""Shared keys and channel checks: a network channel needs a key, and one beyond loopback needs explicit permission."""

import ipaddress
import os
import secrets
import socket
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from seriatim._aliases import add_aliases
from seriatim._common.limits import KEY_BYTES_MAX
from seriatim._common.text_files import encoding_of
from seriatim.aeron import Channel, ConfigurationError
from seriatim.errors import ConfigError

KEY_BYTES = 32
NEWLINES = (b"\r\n", b"\n")
KEYGEN = "`seriatim keygen FILE` creates one; pass it to both sides with --key-file"


def check_listening(channels: Sequence[str], key: bytes, beyond_loopback: bool) -> None:
    """Raise ConfigError for a network channel without a key, or one beyond loopback without permission.

    IPC needs no key: its buffers are files, protected by their owner and the umask. An invalid channel is reported
    later, when it is opened.
    """
    for text, _ in _network_channels(channels):
        if not key:
            raise ConfigError(f"channel {text!r} accepts messages from any sender, so it needs a key: {KEYGEN}")
    check_reach(channels, beyond_loopback)


def check_reach(channels: Sequence[str], beyond_loopback: bool) -> None:
    """Raise ConfigError for a channel beyond loopback, unless that is permitted."""
    for text, channel in _network_channels(channels):
        if not beyond_loopback and not resolves_to_loopback(channel):
            raise ConfigError(
                f"channel {text!r} listens beyond this machine, and plain Aeron traffic is not encrypted. Use "
                "127.0.0.1 or ::1, or pass --listen-beyond-loopback (listen_beyond_loopback). That option needs a "
                "network that you trust, or --require-tls on the node or recorder"
            )


def _network_channels(channels: Sequence[str]) -> Iterator[tuple[str, Channel]]:
    """The valid channels other than IPC, each as text and parsed."""
    for text in channels:
        with suppress(ConfigurationError):
            if (channel := Channel.parse(text)).media != "ipc":
                yield text, channel


def check_channel(what: str, text: str) -> None:
    """Raise ConfigError unless `text` is an Aeron channel other than a spy channel."""
    hint = "a channel looks like aeron:ipc, or like aeron:udp?endpoint=127.0.0.1:9301"
    if not isinstance(text, str):
        raise ConfigError(f"{what} is {text!r}, which is not a string; {hint}")
    try:
        is_spy = Channel.parse(text).is_spy
    except ConfigurationError as error:
        raise ConfigError(f"{what} is {text!r}: {error}; {hint}") from error
    if is_spy:
        raise ConfigError(f"{what} is {text!r}, a spy channel, which cannot be used here; {hint}")


def is_loopback(channel: Channel) -> bool:
    """True if all hosts of a UDP channel are `localhost` or a loopback address. No name is looked up."""
    return bool(hosts(channel)) and all(host == "localhost" or _is_loopback(host) for host in hosts(channel))


def resolves_to_loopback(channel: Channel) -> bool:
    """True if all hosts of a UDP channel resolve to loopback. The name lookup can take seconds."""
    return bool(hosts(channel)) and all(
        addresses and all(_is_loopback(address) for address in addresses)
        for addresses in map(_addresses, hosts(channel))
    )


def hosts(channel: Channel) -> list[str]:
    """The hosts of a UDP channel's `endpoint` and `control` parameters."""
    endpoints = (channel.parameters.get(name) for name in ("endpoint", "control"))
    return [endpoint.rpartition(":")[0].strip("[]") for endpoint in endpoints if endpoint is not None]


def _addresses(host: str) -> set[str]:
    try:
        return {str(sockaddr[0]) for *_, sockaddr in socket.getaddrinfo(host, None, type=socket.SOCK_DGRAM)}
    except OSError:
        return set()


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False


def read_key(path: Path | str | None) -> bytes:
    """Read the key in a file; empty if `path` is None.

    A text key is stripped of surrounding whitespace and a byte-order mark. A binary key loses only one final newline.
    Raises ConfigError if the file is blank or too large to be a key.
    """
    if path is None:
        return b""
    with Path(path).expanduser().open("rb") as file:
        content = file.read(KEY_BYTES_MAX + 1)
    if len(content) > KEY_BYTES_MAX:
        raise ConfigError(f"{path} is larger than any key ({KEY_BYTES_MAX} bytes); check that it is the key file")
    key = _parse_key(content)
    if not key:
        raise ConfigError(f"{path} holds no key: it is empty or blank; write a key into it, or omit --key-file")
    return key


def retiring_file(key_file: Path) -> Path:
    """The file that holds the old key during a rotation. Servers accept both keys while it exists."""
    return key_file.expanduser().with_name(f"{key_file.name}.retiring")


def read_retiring_key(key_file: Path | None) -> bytes:
    """Read the `retiring_file` of a key file; empty if there is none. Raises as `read_key`."""
    return read_key(retiring_file(key_file)) if key_file and retiring_file(key_file).exists() else b""


def strip_key(key: bytes) -> bytes:
    """Strip a text key as `read_key` does, since the caller may have read it from a file. Raises ConfigError if it is
    not bytes, or only whitespace.
    """
    if not isinstance(key, bytes):
        raise ConfigError(f"key is of type {type(key).__name__}; it must be bytes, such as text.encode()")
    text = _as_text(key)
    if key and text == "":
        raise ConfigError("key is blank; pass a key, or its file as key_file")
    return key if text is None else text.encode()


def _parse_key(content: bytes) -> bytes:
    text = _as_text(content)
    if text is None:
        return content.removesuffix(next((newline for newline in NEWLINES if content.endswith(newline)), b""))
    return text.encode()


def _as_text(content: bytes) -> str | None:
    """The stripped text, or None for binary data."""
    try:
        text = content.decode(encoding_of(content)).strip()
    except UnicodeDecodeError:
        return None
    return text if all(letter.isprintable() or letter.isspace() for letter in text) else None


def resolve_key(key: bytes, key_file: Path | str | None) -> bytes:
    """The key of a configuration, given either as bytes or as a file. Raises ConfigError if both are given, or if the
    key is invalid.
    """
    key = strip_key(key)
    if key_file is None:
        return key
    if not isinstance(key_file, str | os.PathLike):
        raise ConfigError(f"key_file is of type {type(key_file).__name__}; it must be a path")
    if key:
        raise ConfigError(f"both key and key_file ({key_file}) are set; use only one")
    return read_key(key_file)


def write_key(file: Path) -> None:
    """Create a file with a new random key, readable by its owner only. Raises ConfigError if the file exists."""
    try:
        handle = os.open(file, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    except FileExistsError:
        raise ConfigError(
            f"{file} already exists, and an overwritten key cannot be recovered: choose a new file name"
        ) from None
    except OSError as error:
        raise ConfigError(f"{file} cannot be created: {error.strerror}") from error
    with os.fdopen(handle, "w") as out:
        out.write(secrets.token_hex(KEY_BYTES) + "\n")


add_aliases(globals())
