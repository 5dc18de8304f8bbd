"""Loads the pickles of dataclasses that have gained fields."""

from dataclasses import fields
from typing import Any, TypeVar

T = TypeVar("T")


def loads_older_pickles(cls: type[T]) -> type[T]:
    """Make a frozen, slotted dataclass use defaults for fields missing from a pickle. Apply above `dataclass`,
    which replaces a class's own `__setstate__` on Python 3.11.2.
    """

    def set_state(self: Any, values: list[Any]) -> None:
        stored = list(zip(fields(self), values, strict=False))
        self.__init__(*(value for field, value in stored if field.init))
        for field, value in stored:
            object.__setattr__(self, field.name, value)

    type.__setattr__(cls, "__setstate__", set_state)
    return cls
