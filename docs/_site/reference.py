"""MkDocs hook that generates the CLI and Python API reference from the installed package."""

import ast
import dataclasses
import inspect
import re
import sys
import textwrap
from collections.abc import Iterator
from enum import Enum
from functools import cache, cached_property
from importlib import import_module
from itertools import pairwise
from pathlib import Path
from types import ModuleType
from typing import Any

import click
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files, InclusionLevel
from mkdocs.structure.pages import Page

from seriatim._aliases import MEMBERS, MODULES, NAMES
from seriatim.tools.main import cli

API_PAGE = "reference/python-api.md"
MODULE_ROW = re.compile(r"^\| `(seriatim[\w.]*)` \|", re.MULTILINE)
"""A row of the table in `API_PAGE`, which selects the modules to document."""
LINE_COLUMNS = 80


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Add a page for each public module."""
    for name in MODULE_ROW.findall((Path(config.docs_dir) / API_PAGE).read_text()):
        content = "\n\n".join(module_page(import_module(name)))
        path = f"reference/api/{name}.md"
        files.append(File.generated(config, path, content=content, inclusion=InclusionLevel.NOT_IN_NAV))
    return files


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    """Replace the `generated` markers, and link the modules to their pages."""
    if page.file.src_uri == API_PAGE:
        markdown = MODULE_ROW.sub(r"| [`\1`](api/\1.md) |", markdown)
        return markdown.replace("<!-- generated: aliases -->", "\n".join(alias_table()))
    if "<!-- generated: commands -->" in markdown:
        root = click.Context(cli, info_name="seriatim")
        return markdown.replace("<!-- generated: commands -->", "\n\n".join(subcommands(cli, root)))
    return markdown


def alias_table() -> Iterator[str]:
    yield "| Former | Current |\n|---|---|"
    yield from (f"| `{former}` | `{current}` |" for former, current in MODULES.items())
    for owner, names in (NAMES | MEMBERS).items():
        yield from (f"| `{former}` | `{owner}.{current}` |" for former, current in names.items())


def subcommands(group: click.Group, parent: click.Context) -> Iterator[str]:
    """Yield the Markdown blocks of a group's commands, recursively."""
    for name in group.list_commands(parent):
        command = group.get_command(parent, name)
        if command is None or command.hidden:
            continue
        context = click.Context(command, parent, info_name=name, **command.context_settings)
        yield f"{'###' if parent.parent else '##'} {context.command_path.removeprefix('seriatim ')}"
        yield fenced(" ".join([context.command_path, *command.collect_usage_pieces(context)]), "text")
        yield from help_blocks(command.help)
        records = filter(None, (parameter.get_help_record(context) for parameter in command.params))
        yield from (f"`{option}`\n:   {escaped(text)}" for option, text in records if text)
        yield from help_blocks(command.epilog)
        if isinstance(command, click.Group):
            yield from subcommands(command, context)


def help_blocks(text: str | None) -> Iterator[str]:
    """Yield the Markdown blocks of a command's help text or epilog."""
    for paragraph in inspect.cleandoc(text or "").split("\n\n"):
        if paragraph.startswith("\b"):
            yield fenced(textwrap.dedent(paragraph.removeprefix("\b\n").removeprefix("Examples:\n")), "text")
        else:
            yield escaped(paragraph)


def module_page(module: ModuleType) -> Iterator[str]:
    """Yield the Markdown blocks of a module's page."""
    yield f"# {module.__name__}"
    yield prose(module.__doc__)
    values = {name: getattr(module, name) for name in public_names(module)}
    constants = [name for name, value in values.items() if not (inspect.isclass(value) or inspect.isfunction(value))]
    for name, value in values.items():
        if name not in constants:
            yield f"## `{name}`"
            yield from class_section(value) if inspect.isclass(value) else [declaration(name, value), doc(value)]
    if constants:
        yield "## Constants and types"
        yield from (definition(name, constant_doc(name, values[name])) for name in constants)


def public_names(module: ModuleType) -> list[str]:
    """Return `__all__`, or else the public names that the module defines; aliases are left out."""
    defined = [name for name, value in vars(module).items() if getattr(value, "__module__", "") == module.__name__]
    names = getattr(module, "__all__", [*defined, *attribute_docs(module.__name__, "")])
    former = NAMES.get(module.__name__, {})
    return sorted({name for name in names if not name.startswith("_") and name not in former})


def class_section(cls: type) -> Iterator[str]:
    """Yield a class's declaration, docstring, attributes and methods, including those of our base classes."""
    owners = [base for base in reversed(cls.__mro__) if base.__module__.startswith("seriatim.")]
    docs = {name: text for base in owners for name, text in attribute_docs(base.__module__, base.__name__).items()}
    if issubclass(cls, Enum):
        yield prose(cls.__doc__)
        yield from (
            definition(f"{item.name} = {item.value!r}", docs.get(item.name)) for item in cls.__members__.values()
        )
        return
    if issubclass(cls, BaseException):
        yield fenced(f"class {cls.__name__}({', '.join(base.__name__ for base in cls.__bases__)})")
    else:
        yield declaration(f"class {cls.__name__}", cls)
    yield prose(cls.__doc__)
    if any("__init__" in vars(base) for base in owners) and not dataclasses.is_dataclass(cls):
        yield prose(cls.__init__.__doc__)
    yield from (definition(name, text) for name, text in docs.items() if not name.startswith("_"))
    former = {name for base in owners for name in MEMBERS.get(f"{base.__module__}.{base.__name__}", ())}
    public = (name for base in owners for name in vars(base) if not name.startswith("_") and name not in former)
    for name in dict.fromkeys(public):
        member = getattr(cls, name, None)
        if isinstance(member, property | cached_property):
            yield definition(name, inspect.getdoc(member))
        elif inspect.isfunction(member) or inspect.ismethod(member):
            yield definition(name + signature(member), inspect.getdoc(member))


@cache
def attribute_docs(module: str, owner: str) -> dict[str, str]:
    """Return the docstrings that follow assignments in the class `owner`, or at module level if that is empty."""
    body = syntax_tree(module).body
    if owner:
        body = next((node.body for node in body if isinstance(node, ast.ClassDef) and node.name == owner), [])
    initializers = [node.body for node in body if isinstance(node, ast.FunctionDef) and node.name == "__init__"]
    docs = {}
    for node, following in (pair for block in (body, *initializers) for pair in pairwise(block)):
        if isinstance(node, ast.Assign | ast.AnnAssign) and isinstance(following, ast.Expr):
            target = node.targets[0] if isinstance(node, ast.Assign) else node.target
            if isinstance(following.value, ast.Constant):
                names = re.findall(r"\w+", ast.unparse(target).replace("self.", ""))
                docs |= dict.fromkeys(names, str(following.value.value))
    return docs


@cache
def syntax_tree(module: str) -> ast.Module:
    path = getattr(sys.modules[module], "__file__", None) or ""
    return ast.parse(Path(path).read_text() if path.endswith(".py") else "")


def constant_doc(name: str, value: object) -> str | None:
    """Return a constant's docstring by searching the loaded modules, because constants have no `__module__`."""
    ours = [path for path in list(sys.modules) if path.startswith("seriatim.")]
    holders = [path for path in ours if vars(sys.modules[path]).get(name) is value]
    return next((attribute_docs(path, "")[name] for path in holders if name in attribute_docs(path, "")), None)


def signature(function: Any, max_columns: int | None = None) -> str:
    """Return a signature without `self` and module paths, with one parameter per line if it exceeds `max_columns`."""
    parsed = inspect.signature(function)
    parsed = parsed.replace(
        parameters=[parameter for parameter in parsed.parameters.values() if parameter.name != "self"]
    )
    if inspect.isclass(function):
        parsed = parsed.replace(return_annotation=inspect.Signature.empty)
    text = re.sub(r"<([A-Z][\w.]+): [^>]+>", r"\1", str(parsed))  # enum members
    text = re.sub(r"b'((?:\\x00)+)'", lambda zeros: f"bytes({len(zeros[1]) // 4})", text)
    text = re.sub(r"<[^,]+? at 0x\w+>|<factory>", "...", text)
    text = re.sub(r"(?<![\w.])(?:seriatim|collections|pathlib|typing|decimal)(?:\.[a-z_]\w*)*\.(?=\w)", "", text)
    text = re.sub(r"(: |-> )'([^']+)'", r"\1\2", text)  # annotations in quotes
    if max_columns is None or len(text) <= max_columns:
        return text
    parameters, arrow, result = text.partition(" -> ")
    lines = re.sub(r", (?=\*|\w+[:=])", ",\n    ", parameters[1:-1])
    return f"(\n    {lines},\n){arrow}{result}"


def declaration(name: str, value: Any) -> str:
    return fenced(name + signature(value, LINE_COLUMNS - len(name)))


def definition(term: str, docstring: str | None) -> str:
    return f"`{term}`\n:   {textwrap.indent(prose(docstring), '    ').lstrip() or '&nbsp;'}"


def doc(value: object) -> str:
    return prose(inspect.getdoc(value))


def prose(docstring: str | None) -> str:
    """Convert a docstring to Markdown. Doctests become code blocks; indented text already is one."""
    paragraphs = inspect.cleandoc(docstring or "").split("\n\n")
    return "\n\n".join(
        fenced(text, "pycon") if text.startswith(">>>") else text if text.startswith("    ") else escaped(text)
        for text in paragraphs
    )


def escaped(text: str) -> str:
    """Escape brackets and asterisks outside code spans."""
    return re.sub(r"(`+[^`]+`+)|[<\[*]", lambda match: match[1] or f"&#{ord(match[0])};", text)


def fenced(code: str, language: str = "python") -> str:
    return f"```{language}\n{code}\n```"
