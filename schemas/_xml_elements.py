"""Reads an SBE schema's XML and the files that it includes, as elements that know their file and line."""

import re
from dataclasses import dataclass, field
from difflib import get_close_matches
from pathlib import Path
from xml.parsers import expat

from seriatim.schemas.errors import CodecError

_ENCODING_ATTRIBUTES = (
    *("blockLength", "byteOrder", "characterEncoding", "dimensionType", "headerType", "length", "nullValue"),
    *("offset", "presence", "sinceVersion", "valueRef", "version"),
)
"""Optional attributes that change the encoding. Schemas may have attributes of their own, but not misspelt ones."""


@dataclass(eq=False, slots=True)
class Element:
    """An XML element. Its `tag` has no namespace prefix."""

    tag: str
    attributes: dict[str, str]
    location: str
    text: str = ""
    children: list["Element"] = field(default_factory=list)

    def error(self, problem: str) -> CodecError:
        """Return an error that names this element."""
        subject = f"{self.tag} {self.attributes['name']!r}" if "name" in self.attributes else f"<{self.tag}>"
        return CodecError(f"{self.location}: {subject} {problem}")

    def get(self, attribute: str, default: str | None = None) -> str:
        """Return an attribute, which is required unless it has a default."""
        if (value := self.attributes.get(attribute, "").strip() or default) is None:
            raise self.error(f"needs the attribute {attribute}")
        return value

    def count(self, attribute: str, default: int | None = None, *, least: int = 0, most: int = 2**31 - 1) -> int:
        """Return an attribute that is a whole number."""
        text = self.get(attribute, None if default is None else str(default))
        if not re.fullmatch(r"\+?[0-9]{1,20}", text) or not least <= int(text) <= most:
            raise self.error(f"has {attribute} {text!r}; it must be a whole number from {least} to {most}")
        return int(text)

    def one_of(self, attribute: str, values: tuple[str, ...], default: str | None = None) -> str:
        """Return an attribute that has one of these values."""
        if (value := self.get(attribute, default)) not in values:
            raise self.error(f"has {attribute} {value!r}; it must be one of {', '.join(values)}")
        return value

    def only(self, *tags: str) -> list["Element"]:
        """Return the children, all of which must have one of these tags."""
        for child in self.children:
            if child.tag not in tags:
                raise child.error(f"is not supported in <{self.tag}>, which may contain {', '.join(tags)}")
        return self.children

    @property
    def name(self) -> str:
        """The name without leading underscores, which mark internals in Python."""
        if not re.fullmatch("[A-Za-z][A-Za-z0-9_]*", name := self.get("name").lstrip("_")):
            raise self.error("needs another name: a letter, then only ASCII letters, digits and underscores")
        return name

    @property
    def description(self) -> str:
        """The description; empty if there is none."""
        return self.attributes.get("description", "")


def read_elements(path: Path, includers: tuple[Path, ...] = ()) -> Element:
    """Return the root element of a file. Raises CodecError and OSError."""
    parser, stack = expat.ParserCreate(), [Element("", {}, "")]

    def start(tag: str, attributes: dict[str, str]) -> None:
        stack.append(Element(tag.rpartition(":")[2], attributes, f"{path}, line {parser.CurrentLineNumber}"))
        _check_spelling(stack[-1])

    def end(_tag: str) -> None:
        element = stack.pop()
        stack[-1].children.append(_included(element, (*includers, path)) if element.tag == "include" else element)

    def add_text(text: str) -> None:
        stack[-1].text += text

    def refuse_entity(*_: object) -> int:
        raise stack[-1].error("uses an external entity, which is not supported; use <xi:include>")

    parser.StartElementHandler, parser.EndElementHandler, parser.CharacterDataHandler = start, end, add_text
    parser.ExternalEntityRefHandler = refuse_entity
    try:
        parser.Parse(path.read_bytes(), True)
    except CodecError:
        raise
    except expat.ExpatError as error:
        raise CodecError(f"{path} is not valid XML: {error}") from None
    except (LookupError, ValueError) as error:
        raise CodecError(f"{path} has an unsupported encoding: save and declare it as UTF-8 ({error})") from None
    return stack[0].children[0]


def _included(element: Element, includers: tuple[Path, ...]) -> Element:
    path = includers[-1].parent / element.get("href")
    if "xpointer" in element.attributes or element.get("parse", "xml") != "xml":
        raise element.error("can only include a whole XML file")
    if not path.is_file():
        raise element.error(f"names {element.get('href')!r}, which is not a file in {includers[-1].parent.absolute()}")
    if any(map(path.samefile, includers)):
        raise element.error(f"makes {path} include itself")
    return read_elements(path, includers)


def _check_spelling(element: Element) -> None:
    for name in element.attributes.keys() - _ENCODING_ATTRIBUTES:
        if ":" not in name and (meant := get_close_matches(name, _ENCODING_ATTRIBUTES, 1, 0.83)):
            raise element.error(f"has the unknown attribute {name}; did you mean {meant[0]}?")
