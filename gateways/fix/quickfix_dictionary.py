"""Conversion of QuickFIX data dictionaries, in which firms define custom fields, to the native core's format.

`src/session/dictionary.rs` describes the format. A field that QuickFIX requires is required here too, unless its
component is optional or is part of a group.
"""

from collections.abc import Iterator
from itertools import chain
from pathlib import Path
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from seriatim.errors import ConfigError

SUPPORTED_KINDS = frozenset(["0", "1", "2", "3", "4", "5", "A", "D", "F", "G", "H", "q", "AF", "V", "e", "g", "x"])
"""Message types that the gateway accepts. Others are only listed as known."""


class _Dictionary:
    """A dictionary file: its messages, and the definitions to which they refer by name."""

    def __init__(self, path: Path) -> None:
        try:
            self.root = ElementTree.parse(path).getroot()
        except ElementTree.ParseError as error:
            raise ConfigError(f"{path} is not valid XML: {error}") from error
        except OSError as error:
            raise ConfigError(f"the dictionary {path} cannot be read: {error.strerror}") from error
        self.path = path
        self.fields = {field.get("name"): field for field in self.root.iterfind("fields/field")}
        self.components = {component.get("name"): component for component in self.root.iterfind("components/component")}
        self.messages = {message.get("msgtype", ""): message for message in self.root.iterfind("messages/message")}

    def error(self, reason: str) -> ConfigError:
        """Return an error that names the file."""
        return ConfigError(f"{self.path} is not a usable QuickFIX dictionary: {reason}")

    def part(self, name: str) -> str:
        """Return the line of the native format for the header or the trailer."""
        part = self.root.find(name)
        if part is None or not len(part):
            raise self.error(f"<{name}> is missing or empty")
        return " ".join([name, *self.tokens(part)])

    def tokens(
        self, parent: Element, is_required: bool = True, enclosing: tuple[str | None, ...] = ()
    ) -> Iterator[str]:
        """Yield a token for each field of a message, a component or a group."""
        for child in parent:
            name = child.get("name")
            is_child_required = is_required and child.get("required", "N").upper() == "Y"
            if child.tag == "component":
                if name not in self.components or name in enclosing:
                    raise self.error(f"the component {name} is not defined, or contains itself")
                in_group = parent.tag == "group"
                yield from self.tokens(self.components[name], is_child_required and not in_group, (*enclosing, name))
                continue
            if name not in self.fields:
                raise self.error(f"the field {name} is not defined in <fields>")
            members = (
                "{" + " ".join(self.tokens(child, is_child_required, enclosing)) + "}" if child.tag == "group" else ""
            )
            yield f"{self.fields[name].get('number')}{'*' if is_child_required else ''}{members}"


def dictionary_text(path: Path, transport: Path | None = None) -> str:
    """Convert a dictionary for FIX 4.0 to 4.4, or one for FIX 5.0 SP2 together with one for FIXT 1.1.

    QuickFIX calls the latter the transport dictionary. It has the header, the trailer and the session messages.
    """
    dictionary = _Dictionary(path)
    major, minor, service_pack = (dictionary.root.get(name) for name in ("major", "minor", "servicepack"))
    if transport is None:
        if major == "5" or dictionary.root.get("type") == "FIXT":
            raise dictionary.error("FIX 5.0 SP2 also needs the FIXT 1.1 dictionary; set it as transport-dictionary")
        return "".join(f"{line}\n" for line in _lines([dictionary]))
    if (major, minor) != ("5", "0") or service_pack not in (None, "2"):
        raise dictionary.error("only a FIX 5.0 SP2 dictionary takes a transport dictionary")
    session = _Dictionary(transport)
    if session.root.get("type") != "FIXT":
        raise session.error("a transport dictionary must be for FIXT 1.1")
    return "".join(f"{line}\n" for line in _lines([session, dictionary]))


def _lines(dictionaries: list[_Dictionary]) -> Iterator[str]:
    """Yield the lines. The first dictionary defines the session layer; fields and messages are merged from all."""
    first = dictionaries[0]
    yield f"version {first.root.get('type', 'FIX')}.{first.root.get('major')}.{first.root.get('minor')}"
    yield from (first.part(name) for name in ("header", "trailer"))
    owners = {msg_type: dictionary for dictionary in reversed(dictionaries) for msg_type in dictionary.messages}
    msg_types = dict.fromkeys(chain.from_iterable(dictionary.messages for dictionary in dictionaries))
    for msg_type in msg_types:
        if msg_type in SUPPORTED_KINDS:
            message = owners[msg_type].messages[msg_type]
            yield " ".join(["message", msg_type, message.get("name", msg_type), *owners[msg_type].tokens(message)])
    yield " ".join(["known", *(msg_type for msg_type in msg_types if msg_type not in SUPPORTED_KINDS)])
    fields: dict[str, list[Element]] = {}
    for field in chain.from_iterable(dictionary.fields.values() for dictionary in dictionaries):
        fields.setdefault(field.get("number", ""), []).append(field)
    for number, definitions in fields.items():
        values = [_values(field) for field in definitions]
        allowed = dict.fromkeys(chain.from_iterable(values)) if all(values) else ()
        yield " ".join(
            ["field", number, str(definitions[0].get("name")), definitions[0].get("type", "STRING").upper(), *allowed]
        )


def _values(field: Element) -> list[str]:
    """Return the allowed values of a field, or an empty list if any value is allowed."""
    values = [value.get("enum", "") for value in field.iterfind("value")]
    # An entry with a space is a description and not a value, such as `ISO Country Code` in FIX 4.2.
    is_open = field.get("allowOtherValues", "N").upper() == "Y" or any(value.split() != [value] for value in values)
    return [] if is_open else values
