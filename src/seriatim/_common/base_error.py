"""The base class of all errors. It is separate from `seriatim.errors`, which loads the native library."""

import copyreg
from typing import Any


class SeriatimError(Exception):
    """Base class of all errors of this package. Each pickles with its attributes, for use across processes."""

    __module__ = "seriatim.errors"

    def __reduce__(self) -> tuple[Any, ...]:
        # The default calls `__init__` with `args`, which is only the message and not the arguments of a subclass.
        return vars(copyreg)["__newobj__"], (type(self), *self.args), {**vars(self), "args": self.args}
