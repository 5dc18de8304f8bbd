"""Click parameter types."""

import math
import os
import re
from pathlib import Path
from typing import Any

import click


class Integer(click.IntRange):
    """An integer within bounds."""

    name = "integer"


class Number(click.FloatRange):
    """A finite number within bounds. NaN would pass any range check."""

    name = "number"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        number = super().convert(value, param, ctx)
        if not math.isfinite(number):
            self.fail(f"{value!r} is not a valid number.", param, ctx)
        return number


class Duration(click.ParamType):
    """A duration with a unit, such as 10ms, converted to seconds."""

    name = "duration"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        match = re.fullmatch(r"(\d+(?:\.\d+)?)(us|ms|s)", value) if isinstance(value, str) else None
        if match is None or not float(match[1]):
            self.fail(f"{value!r} is not a duration such as 10ms, 500us or 1.5s.", param, ctx)
        return float(match[1]) * {"us": 1e-6, "ms": 1e-3, "s": 1.0}[match[2]]


class IntegerList(Integer):
    """A comma-separated list of integers within bounds."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        entries: list[Any] = value.split(",") if isinstance(value, str) else value
        return [super(IntegerList, self).convert(entry, param, ctx) for entry in entries]


class NonEmptyPath(click.Path):
    """A path that must not be empty, so that an unset shell variable does not mean the current directory.

    A leading `~` is expanded, because shells do not expand it in `--journal=~/venue`.
    """

    def __init__(self, **settings: Any) -> None:
        super().__init__(path_type=Path, **settings)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        if value == "":
            self.fail("the path is empty.", param, ctx)
        return super().convert(os.path.expanduser(value), param, ctx)


class ClusterFile(NonEmptyPath):
    """A cluster file, or the directory that has it."""

    def __init__(self, *, exists: bool = True) -> None:
        super().__init__(exists=exists, dir_okay=False)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        is_folder = os.path.isdir(os.path.expanduser(value))
        return super().convert(os.path.join(value, "cluster.toml") if is_folder else value, param, ctx)
