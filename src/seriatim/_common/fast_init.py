"""A faster `__init__` for the frozen dataclasses that a program creates for every order."""

from dataclasses import fields
from functools import update_wrapper
from typing import Any, TypeVar

from seriatim._core.engine import Slots

T = TypeVar("T")


def fast_init(cls: type[T]) -> type[T]:
    """Make a slotted dataclass set all its fields in one native call, instead of calling `object.__setattr__` for each.
    The signature stays the same. Apply above `dataclass`, to a class without factories and `__post_init__`.
    """
    kind: Any = cls
    names = [field.name for field in fields(kind)]
    keywords = [field.name for field in fields(kind) if field.kw_only]
    parameters = [*kind.__match_args__, *(["*", *keywords] if keywords else [])]

    def set_each(instance: T, values: tuple[object, ...]) -> None:
        """A subclass may shadow a slot."""
        for name, value in zip(names, values, strict=True):
            object.__setattr__(instance, name, value)

    scope = {"kind": cls, "fill": Slots(cls, names).fill, "set_each": set_each}
    body = f"(fill if self.__class__ is kind else set_each)(self, ({', '.join(names)},))"
    exec(f"def __init__(self, {', '.join(parameters)}): {body}", scope)
    init: Any = scope["__init__"]
    init.__defaults__, init.__kwdefaults__ = kind.__init__.__defaults__, kind.__init__.__kwdefaults__
    kind.__init__ = update_wrapper(init, kind.__init__)
    return cls
