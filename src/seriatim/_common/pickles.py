"""Loads the pickles of slotted dataclasses that have gained fields. Such a pickle holds values without names."""

from dataclasses import MISSING, fields
from typing import Any, TypeVar

T = TypeVar("T")

INSERTED_FIELDS = {
    ("FixConfig", 10): {"publishers"},
    ("NodeConfig", 15): {"retiring_key", "backlog_bytes"},
    ("NodeConfig", 19): {"retiring_key", "keep_ns"},
    ("RecorderConfig", 10): {"retiring_key"},
    ("RecorderConfig", 11): {"retiring_key"},
}
"""By class and its number of fields in a release: the fields that were later inserted rather than appended."""


def loads_older_pickles(cls: type[T]) -> type[T]:
    """Make a frozen, slotted dataclass use defaults for fields missing from a pickle. Apply above `dataclass`,
    which replaces a class's own `__setstate__` on Python 3.11.2.
    """

    def set_state(self: Any, values: list[Any]) -> None:
        inserted = INSERTED_FIELDS.get((cls.__name__, len(values)), ())
        stored = dict(zip((field.name for field in fields(self) if field.name not in inserted), values, strict=False))
        for field in fields(self):
            if field.name in stored:
                object.__setattr__(self, field.name, stored[field.name])
            elif field.init:
                default = field.default if field.default_factory is MISSING else field.default_factory()
                object.__setattr__(self, field.name, default)
            else:
                self.__post_init__()  # derives the field from the preceding ones

    type.__setattr__(cls, "__setstate__", set_state)
    return cls
