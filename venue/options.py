"""Converts a TOML table to the options of a command, so that each of its options is also a setting."""

from collections.abc import Collection, Iterator
from pathlib import Path
from typing import Any

import click

from seriatim._common.validation import DESCRIPTIONS, check_keys, path_in
from seriatim.config import IPC
from seriatim.errors import ConfigError


def arguments_of(
    command: click.Command, table: Any, table_name: str, folder: Path, reserved: Collection[str] = ()
) -> tuple[str, ...]:
    """Return the options that a table sets, in a fixed order. `table_name` is used in errors, and relative paths
    start at `folder`. Raises ConfigError.
    """
    options = {max(each.opts, key=len)[2:]: each for each in command.params if isinstance(each, click.Option)}
    check_keys(table, options.keys() - set(reserved), table_name)
    arguments: list[str] = []
    for key, option in options.items():
        if key in table:
            arguments += _option_arguments(option, key, table[key], f"{table_name}: {key}", folder)
        elif option.required:
            raise ConfigError(f"{table_name} lacks {key}; add it")
    return tuple(arguments)


def _option_arguments(option: click.Option, key: str, setting: Any, name: str, folder: Path) -> Iterator[str]:
    values = setting if option.multiple and isinstance(setting, list) else [setting]
    if option.default == [IPC] and IPC not in values:
        values = [IPC, *values]  # the venue's own processes connect over IPC
    kind = _kind_of(option)
    for value in values:
        if not (type(value) is kind or (kind is float and type(value) is int)) or "\0" in str(value):
            raise ConfigError(f"{name} must be {DESCRIPTIONS[kind]}")  # without the value, which may hold a password
        if option.is_flag:
            yield from [f"--{key}"] if value else option.secondary_opts
            continue
        text = str(path_in(folder, name, value) if isinstance(option.type, click.Path) else value)
        try:
            option.type.convert(text, None, None)
        except click.BadParameter as error:
            raise ConfigError(f"{name}: {error.message}") from None
        yield f"--{key}={text}"


def _kind_of(option: click.Option) -> type:
    match option.type:
        case click.types.BoolParamType():
            return bool
        case click.types.IntParamType() | click.Choice(choices=[int(), *_]):
            return int
        case click.types.FloatParamType():
            return float
        case _:
            return str
