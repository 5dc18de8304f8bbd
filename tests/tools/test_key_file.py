"""Key files. A file without a key must never be treated as the empty key, which is public."""

import re
from collections.abc import Callable
from dataclasses import replace
from inspect import signature
from pathlib import Path
from typing import Any

import pytest

from seriatim._common.limits import KEY_BYTES_MAX
from seriatim.auth.keys import read_key, write_key
from seriatim.auth.users import User
from seriatim.config import ClientConfig, NodeConfig, RecorderConfig
from seriatim.errors import ConfigError
from seriatim.marketdata import PublisherConfig
from seriatim.schemas import Roles
from tests.command_line import error_of


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "venue.key"


def test_without_a_file_the_key_is_empty():
    assert read_key(None) == b""


@pytest.mark.parametrize("blank", [b"", b"\n", b"\r\n", b"  \t\n\n"])
@pytest.mark.parametrize("command", [("node",), ("recorder", "j"), ("journal", "state"), ("journal", "skip", "1")])
def test_every_command_refuses_a_file_without_a_key(path: Path, command: tuple[str, ...], blank: bytes):
    path.write_bytes(blank)
    folder = str(path.with_name("folder"))
    assert f"{path} holds no key" in error_of(*command, folder, "--key-file", path)
    assert not Path(folder).exists()


KEY = "66f2c3505d12d7a9"


@pytest.mark.parametrize(
    "content",
    [
        *(KEY + suffix for suffix in ("", "\n", "\n\n", "\r\n", "\r\n\r\n", "\r", " \n", "\n  \n", "\t\n")),
        *(f"{prefix}{KEY}\n" for prefix in (" ", "\n", "\r\n")),
    ],
)
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_text_key_ignores_surrounding_whitespace_and_encoding(path: Path, content: str, encoding: str):
    path.write_bytes(content.encode(encoding))
    assert read_key(path) == KEY.encode()


def test_a_binary_key_loses_only_one_trailing_newline(path: Path):
    for content, key in ((b"\x00k\n", b"\x00k"), (b" \x00k\t\n\n", b" \x00k\t\n"), (b"\x0b\x85 ", b"\x0b\x85 ")):
        path.write_bytes(content)
        assert read_key(path) == key


CONFIGURATIONS: dict[str, Callable[..., Any]] = {
    "node": lambda **key: NodeConfig(journal=Path("j"), **key),
    "recorder": lambda **key: RecorderConfig(journal=Path("j"), log=Path("l"), **key),
    "publisher": lambda **key: PublisherConfig(journal=Path("j"), log=Path("l"), **key),
    "client": ClientConfig,
}


@pytest.mark.parametrize("name", CONFIGURATIONS)
def test_every_configuration_takes_a_key_or_the_file_that_holds_it(
    name: str, path: Path, monkeypatch: pytest.MonkeyPatch
):
    configure = CONFIGURATIONS[name]
    path.write_text(f"{KEY}\n\n")
    assert configure(key_file=path) == configure(key_file=str(path)) == configure(key=KEY.encode())
    monkeypatch.setenv("HOME", str(path.parent))
    assert replace(configure(key_file=f"~/{path.name}"), aeron_dir="/a").key == KEY.encode()
    with pytest.raises(ConfigError, match=r"key and key_file .*venue\.key"):
        configure(key=b"k", key_file=path)
    with pytest.raises(ConfigError, match=r"key .*type str"):
        configure(key=KEY)


@pytest.mark.parametrize("name", CONFIGURATIONS)
def test_the_raw_contents_of_a_key_file_are_accepted_as_the_key(name: str, path: Path):
    configure = CONFIGURATIONS[name]
    write_key(path)
    key = read_key(path)
    assert configure(key=path.read_bytes()).key == User("desk", path.read_bytes(), Roles.TRADE).key == key
    assert configure(key=b"\x00 no text\n").key == b"\x00 no text\n"
    with pytest.raises(ConfigError, match="key is blank"):
        configure(key=b"\n")


@pytest.mark.parametrize("kind", [NodeConfig, RecorderConfig, PublisherConfig, ClientConfig])
def test_help_describes_every_setting(kind: type):
    described = re.findall(r"^(?: {4}| {8})(\w+): \S", kind.__doc__ or "", re.MULTILINE)
    assert described == list(signature(kind).parameters)


def test_an_oversized_file_is_not_read_to_its_end(path: Path):
    path.write_bytes(bytes([1]) * KEY_BYTES_MAX)
    assert len(read_key(path)) == KEY_BYTES_MAX
    with pytest.raises(ConfigError, match=r"/dev/zero .*4096 bytes"):
        read_key(Path("/dev/zero"))
