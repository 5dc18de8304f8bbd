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
    named = [(_long_names(each), each) for each in command.params if isinstance(each, click.Option)]
    options = [(names, option) for names, option in named if names[0] not in reserved]
    check_keys(table, {name for names, _ in options for name in names}, table_name)
    arguments: list[str] = []
    for names, option in options:
        match [name for name in names if name in table]:
            case [key]:
                arguments += _option_arguments(option, names[0], table[key], f"{table_name}: {key}", folder)
            case [key, alias, *_]:
                raise ConfigError(f"{table_name} has both {key} and its alias {alias}; remove one")
            case _ if option.required:
                raise ConfigError(f"{table_name} lacks {names[0]}; add it")
    return tuple(arguments)


def _long_names(option: click.Option) -> list[str]:
    """The option's name and then its aliases, without the dashes."""
    return [name[2:] for name in option.opts if name.startswith("--")]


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
