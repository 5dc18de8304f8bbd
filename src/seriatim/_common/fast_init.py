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
    scope = {"fill": Slots(cls, names).fill}
    exec(f"def __init__(self, {', '.join(parameters)}): fill(self, ({', '.join(names)},))", scope)
    init: Any = scope["__init__"]
    init.__defaults__, init.__kwdefaults__ = kind.__init__.__defaults__, kind.__init__.__kwdefaults__
    kind.__init__ = update_wrapper(init, kind.__init__)
    return cls
