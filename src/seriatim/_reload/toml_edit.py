"""Adds, changes and removes one table of a TOML text, and keeps the rest as it was written.

Each result is parsed and compared with the intended content, so an unusual layout is refused, never corrupted.
"""

import json
import re
import tomllib
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import reduce
from typing import Any

from seriatim.errors import ConfigError

VALUE = r"""\[[^\]]*\]|"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|[^\s#]+"""
"""Matches a flat array, a string on one line, or a bare value."""


def with_table(text: str, path: Sequence[str], table: Mapping[str, Any]) -> str:
    """Append a table of strings, numbers and lists. Raises ConfigError."""
    lines = [_header(path), *(f"{key} = {_encode(value)}" for key, value in table.items())]
    return _checked(text, "\n".join([text.rstrip("\n"), "", *lines, ""]).lstrip("\n"), path, table)


def with_string(text: str, path: Sequence[str], key: str, value: str) -> str:
    """Set a string in a table. Raises ConfigError."""
    return with_replaced(text, path, _descend(tomllib.loads(text), path) | {key: value})


def with_replaced(text: str, path: Sequence[str], table: Mapping[str, Any]) -> str:
    """Replace a table where it stands. Its unchanged lines and its comments stay. Raises ConfigError."""
    (before, body, after), old = _split(text, path), _descend(tomllib.loads(text), path)
    for key in (key for key in old | dict(table) if old.get(key) != table.get(key)):
        value = _encode(table[key]) if key in table else ""
        assignment = rf"""(?m)^([ \t]*["']?{re.escape(key)}["']?[ \t]*=[ \t]*)({VALUE})"""
        body, count = re.subn(assignment, lambda match, value=value: value and match[1] + value, body)
        body += f"{key} = {value}\n" if value and not count else ""
    return _checked(text, before + body + after, path, table)


def without_table(text: str, path: Sequence[str]) -> str:
    """Remove a table, which may be an inline one on its own line. The comments around it stay. Raises ConfigError."""
    for line in re.finditer(rf"(?m)^[^#=\n]*{re.escape(path[-1])}[^=\n]*=[ \t]*\{{.*\n?", text):
        with suppress(ConfigError):
            return _checked(text, text[: line.start()] + text[line.end() :], path, None)
    before, _, after = _split(text, path)
    return _checked(text, re.sub(r"\n\n\Z", "\n", before) + after, path, None)


def _split(text: str, path: Sequence[str]) -> tuple[str, str, str]:
    """The text before a table, its lines from the header to its last value, and the rest."""
    lines = [f"{line}\n" for line in text.removesuffix("\n").split("\n")]
    headers = {}
    for index, line in enumerate(lines):
        if line.lstrip().startswith("["):
            with suppress(tomllib.TOMLDecodeError):
                headers[index] = tomllib.loads(line)
    wanted = tomllib.loads(_header(path))
    if (start := next((index for index, header in headers.items() if header == wanted), None)) is None:
        raise _unusual_layout(path)
    end = next((index for index in headers if index > start), len(lines))
    while not lines[end - 1].partition("#")[0].strip():
        end -= 1
    return "".join(lines[:start]), "".join(lines[start:end]), "".join(lines[end:])


def _checked(text: str, edited: str, path: Sequence[str], table: Mapping[str, Any] | None) -> str:
    with suppress(tomllib.TOMLDecodeError):
        old, new = tomllib.loads(text), tomllib.loads(edited)
        _descend(old, path[:-1]).pop(path[-1], None)
        if _descend(new, path[:-1]).pop(path[-1], None) == table and new == old:
            return edited
    raise _unusual_layout(path)


def _descend(document: dict[str, Any], path: Sequence[str]) -> dict[str, Any]:
    return reduce(lambda table, name: table.setdefault(name, {}), path, document)


def _header(path: Sequence[str]) -> str:
    return f"[{'.'.join(name if re.fullmatch('[A-Za-z0-9_-]+', name) else _encode(name) for name in path)}]"


def _encode(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False).replace("\x7f", "\\u007f")


def _unusual_layout(path: Sequence[str]) -> ConfigError:
    return ConfigError(
        f"only tables with a header like {_header(path)} can be edited; edit the file manually and reload"
    )
