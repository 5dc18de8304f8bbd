"""Converts schema names to Python names."""

import keyword
import re

from seriatim.schemas import runtime

# Attribute names that flyweights use. A field with such a name, or a Python keyword, gets a trailing underscore.
RESERVED = {"as_dict", "as_json", "acting_version", "encode", "encode_into", "encoded_length", "frames", "header"}
RESERVED |= {"view", "wrap", "self", "bytes", "decimal", "float", "int", "str", "tuple"}
# Names that a generated module imports or defines. A type or message with such a name gets a trailing underscore.
RESERVED_TYPES = {*runtime.__all__, "IntEnum", "IntFlag", "Iterable", "Mapping", "SCHEMA", "TEMPLATES"}


def snake(name: str) -> str:
    """`clOrdId` → `cl_ord_id`, as sbe-tool names it in Rust; `from` → `from_`."""
    name = re.sub(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])|(?<=[A-Za-z])(?=[0-9])", "_", name).lower()
    return f"{name}_" if keyword.iskeyword(name) or name in RESERVED else name


def pascal(name: str) -> str:
    """`fuelFigures` and `fuel_figures` → `FuelFigures`."""
    name = "".join(word[:1].upper() + word[1:] for word in name.split("_"))
    return f"{name}_" if keyword.iskeyword(name) or name in RESERVED_TYPES else name


def upper(name: str) -> str:
    """`GoodTillCancel` → `GOOD_TILL_CANCEL`."""
    name = snake(name).rstrip("_").upper()
    return f"{name}_" if name[:1].isdigit() else name
