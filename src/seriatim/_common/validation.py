"""Validation of configuration classes, and the reader of TOML settings files.

A configuration class is a frozen dataclass whose `__post_init__` calls `check_types`. Its annotations are the schema: a
new field is validated, and `from_table` accepts it in a file, without further code.

The annotations are compiled to pydantic-core schemas directly. `pydantic.TypeAdapter` would add 0.1 s to the start of
every process, five times the cost of this approach.
"""

import os
import re
import tomllib
import unicodedata
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import MISSING, dataclass, fields, is_dataclass
from enum import Enum
from functools import cache
from numbers import Integral, Real
from pathlib import Path
from types import NoneType, UnionType
from typing import Annotated, Any, TypeVar, Union, get_args, get_origin

from pydantic_core import CoreSchema, SchemaValidator, ValidationError, core_schema

from seriatim._common.limits import AdaptiveInterval
from seriatim._common.numbers import U64_MAX
from seriatim._common.text_files import open_text
from seriatim._common.toml_runs import parse_toml
from seriatim.errors import ConfigError

T = TypeVar("T")

DESCRIPTIONS = {
    bool: "true or false, without quotes",
    int: "a whole number of at most 64 bits, without quotes",
    float: "a number",
    str: "text in quotes",
    Path: "a path",
}


@dataclass(frozen=True)
class Range:
    """Inclusive bounds of an integer field, as in `Annotated[int, Range(1, 50)]`. `hint` is added to the error."""

    minimum: int
    maximum: int = U64_MAX  # native code stores integers in 64 bits
    hint: str = ""

    def __str__(self) -> str:
        bounds = f"from {self.minimum} to {self.maximum}" if self.maximum < U64_MAX else f"of at least {self.minimum}"
        return f"a whole number {bounds}" + (f" ({self.hint})" if self.hint else "")


def check_types(config: Any, table: str | None = None) -> None:
    """Validate each field of a dataclass against its annotation, and store it as that type. Raises ConfigError.

    Only unambiguous conversions are made: a list to a tuple, one string to a tuple of one, a string to a path, 1e6 to
    an integer. With `table`, such as `[key.desk]` or "" for the top level, errors use the file's hyphenated keys.
    """
    for field in fields(config):
        if isinstance(value := getattr(config, field.name), AdaptiveInterval):
            continue  # the conversion would make it a fixed one
        try:
            object.__setattr__(config, field.name, _validator(field.type).validate_python(value))
        except ValidationError:
            name = field.name if table is None else f"{table}: {_toml_key(field.name)}".removeprefix(": ")
            shown = repr(value) if field.repr else f"of type {type(value).__name__}"  # a secret stays out of logs
            raise ConfigError(f"{name} is {shown}; it must be {_describe(field.type)}") from None


@cache
def _validator(kind: Any) -> SchemaValidator:
    return SchemaValidator(_schema(kind))


def _schema(kind: Any) -> CoreSchema:
    origin, arguments = get_origin(kind), get_args(kind)
    convert_first = core_schema.no_info_before_validator_function
    if origin in (Union, UnionType):
        choices = sorted(arguments, key=lambda choice: choice is Path)  # a string stays a string where both are allowed
        return core_schema.union_schema([_schema(choice) for choice in choices], mode="left_to_right")
    if origin is tuple:
        return convert_first(_to_list, core_schema.tuple_schema([_schema(arguments[0])], variadic_item_index=0))
    if origin is frozenset:
        return convert_first(_to_list, core_schema.frozenset_schema(_schema(arguments[0])))
    if origin is Annotated or kind is int:
        bounds = arguments[1] if arguments else Range(-U64_MAX)
        return convert_first(_to_int, core_schema.int_schema(strict=True, ge=bounds.minimum, le=bounds.maximum))
    if origin is not None or not isinstance(kind, type):
        return core_schema.any_schema()  # the class checks other generic types itself
    instance = core_schema.is_instance_schema(Real if kind is float else kind)
    return instance if is_dataclass(kind) else convert_first(lambda value: _to_scalar(value, kind), instance)


def _to_list(value: Any) -> Any:
    return ([value] if value else []) if isinstance(value, str) else value


def _to_int(value: Any) -> Any:
    is_integral = isinstance(value, Integral) or (isinstance(value, Real) and float(value).is_integer())
    return int(value) if is_integral and not isinstance(value, bool) else value  # pyright: ignore[reportArgumentType]


def _to_scalar(value: Any, kind: type) -> Any:
    if kind is bool:
        # 0, 1 and "true" are in use in deployed files. Any other text could have been meant as false.
        return bool(value) if value in (False, True) or (isinstance(value, str) and value.lower() == "true") else value
    if isinstance(value, bool):
        raise ValueError("a bool is not a number")
    if kind is Path and (isinstance(value, os.PathLike) or (isinstance(value, str) and value and "\0" not in value)):
        return Path(value)
    return kind(value) if issubclass(kind, Enum) else value


def _describe(kind: Any) -> str:
    origin, arguments = get_origin(kind), get_args(kind)
    if origin in (Union, UnionType):
        return " or ".join(_describe(choice) for choice in arguments if choice is not NoneType)
    if origin is Annotated:
        return str(arguments[1])
    if origin is not None:
        return f"a list, each item {_describe(arguments[0])}"
    if issubclass(kind, Enum):
        names = (member.value if isinstance(member, str) else f"{kind.__name__}.{member.name}" for member in kind)
        return f"one of {', '.join(names)}"
    return DESCRIPTIONS.get(kind, f"of type {kind.__name__}")


def _toml_key(name: str) -> str:
    return name.replace("_", "-")


def read_toml(path: Path, read: Callable[[dict[str, Any]], T]) -> T:
    """Parse a TOML file and return `read(table)`. Raises ConfigError, which names the file."""
    try:
        with open_text(path) as file:
            text = file.read()
    except OSError as error:
        raise ConfigError(f"{path} cannot be read: {error.strerror}") from None
    try:
        return read(parse_toml(text))
    except tomllib.TOMLDecodeError as error:
        raise ConfigError(f"{path} is not valid TOML: {error}{_non_ascii_hint(text, error)}") from None
    except (ConfigError, OSError) as error:
        raise ConfigError(f"{path}: {error}") from None


def _non_ascii_hint(text: str, error: tomllib.TOMLDecodeError) -> str:
    """Name the character at the error if it is not ASCII: a pasted no-break space or curly quote is hard to see."""
    if match := re.search(r"line (\d+), column (\d+)", str(error)):
        character = text.split("\n")[int(match[1]) - 1][int(match[2]) - 1 :][:1]
        if not character.isascii():
            return f"; replace the {unicodedata.name(character, 'character').lower()} there"
    return ""


def check_keys(table: Any, known: Collection[str], what: str) -> None:
    """Raise ConfigError unless `table` is a table with known keys only."""
    if not isinstance(table, Mapping):
        raise ConfigError(f"{what} must be a table, not a value of type {type(table).__name__}")
    if unknown := sorted(table.keys() - set(known)):
        raise ConfigError(f"{what} has {unknown[0]!r}; it may have {', '.join(sorted(known))}")


def path_in(folder: Path, name: str, value: Any) -> Path:
    """Resolve a path from a settings file in `folder`. Raises ConfigError, which calls the setting `name`."""
    try:
        return folder / os.path.expanduser(_validator(Path).validate_python(value))
    except ValidationError:
        raise ConfigError(f"{name} is {value!r}; it must be the name of a file") from None


def from_table(kind: type[T], table: Any, what: str, folder: Path, /, tables: Collection[str] = (), **given: Any) -> T:
    """Build a configuration class from a TOML table whose keys are its fields, with hyphens. Raises ConfigError.

    `what` names the table in errors, and relative paths start at `folder`. The caller supplies the fields in `given`,
    and has read the keys in `tables` itself.
    """
    config_class: Any = kind
    settable = {_toml_key(field.name): field for field in fields(config_class) if field.name not in given}
    check_keys(table, {*settable, *tables}, what)
    for key, field in settable.items():
        if key in table:
            is_path = field.type is Path or Path in get_args(field.type)
            given[field.name] = path_in(folder, f"{what}: {key}", table[key]) if is_path else table[key]
        elif field.default is MISSING and field.default_factory is MISSING:
            raise ConfigError(f"{what} lacks {key}; add it")
    return kind(**given)


def named_tables(table: Mapping[str, Any], key: str) -> Iterable[tuple[str, Any]]:
    """The tables `[key.NAME]` of a file, each with its name. Raises ConfigError."""
    subtables = table.get(key, {})
    if not isinstance(subtables, dict) or not all(isinstance(subtable, dict) for subtable in subtables.values()):
        raise ConfigError(f"each {key} must be a table with a name: [{key}.NAME]")
    return subtables.items()


def typed_tables(table: Mapping[str, Any], key: str, *context: object) -> dict[str, tuple[Any, ...]]:
    """The `named_tables` for a `DerivedTable`: each with `context`, and with its types, because `true` equals `1`."""
    return {name: (each, *context, *map(type, each.values())) for name, each in named_tables(table, key)}


def check_reloadable(old: Any, new: Any, reloadable: Collection[str]) -> None:
    """Raise ConfigError if two instances of a configuration class differ in a field that is not in `reloadable`."""
    fixed = (field.name for field in fields(old) if field.compare and field.name not in reloadable)
    if changed := [_toml_key(name) for name in fixed if getattr(old, name) != getattr(new, name)]:
        raise ConfigError(f"a change of {' and '.join(changed)} needs a restart; undo it to reload the other settings")
