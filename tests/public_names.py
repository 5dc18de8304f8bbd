"""Lists the names that users may rely on: Python's, and the commands, routes, settings and metrics.

Each is promised for ever once it is released, so a change of the list must be deliberate.
`python -m tests.public_names` writes it to `public_names.txt`.
"""

import dataclasses
import inspect
import runpy
from collections.abc import Iterator
from enum import Enum
from importlib import import_module
from pathlib import Path
from unittest.mock import MagicMock

import click
from fastapi.routing import iter_route_contexts

from seriatim._aliases import MEMBERS, MODULES, NAMES
from seriatim.auth._api_keys import ApiKey
from seriatim.gateways import settings as gateway_settings
from seriatim.gateways.fix import hours
from seriatim.gateways.grpc.settings import GrpcConfig
from seriatim.gateways.http import app
from seriatim.gateways.http.settings import HttpConfig, PublicAccess
from seriatim.schemas.runtime import Composite, Message
from seriatim.tools.main import cli
from seriatim.tools.output.metric_help import HELP
from seriatim.venue import calendar_file, file, funds_file, service_tables

COMMITTED = Path(__file__).with_suffix(".txt")
DOCS = Path(__file__).parents[1] / "docs"
REFERENCE = runpy.run_path(str(DOCS / "_site/reference.py"))
"""The generator of the manual's reference, which decides what is public in Python."""


def listing() -> list[str]:
    return sorted({*python_names(), *commands(cli, click.Context(cli, info_name="seriatim")), *routes(), *others()})


def python_names() -> Iterator[str]:
    listed = set()
    for path in REFERENCE["MODULE_ROW"].findall((DOCS / REFERENCE["API_PAGE"]).read_text()):
        module = import_module(path)
        for name in REFERENCE["public_names"](module):
            value = getattr(module, name)
            yield f"python {path}.{name}{parameters(value)}"
            # A generated codec has the members of its base, and its constructor's parameters as fields.
            if inspect.isclass(value) and value not in listed and not set(value.__bases__) & {Composite, Message}:
                listed.add(value)
                yield from (f"python {path}.{name}.{member}" for member in members(value))
    yield from (f"alias {former}" for former in MODULES)
    yield from (f"alias {owner}.{former}" for owner, names in (NAMES | MEMBERS).items() for former in names)


def members(cls: type) -> Iterator[str]:
    """The members that our classes define. A field is left to the constructor's parameters."""
    if issubclass(cls, Enum):
        yield "{" + ", ".join(f"{name}={member.value}" for name, member in cls.__members__.items()) + "}"
        return
    fields = {field.name for field in dataclasses.fields(cls)} if dataclasses.is_dataclass(cls) else set()
    names = {name for base in cls.__mro__ if base.__module__.startswith("seriatim.") for name in vars(base)}
    for name in names - fields:
        if not name.startswith("_"):
            yield name + parameters(getattr(cls, name, None))


def parameters(value: object) -> str:
    """The parameters of a function or a class of ours, without types or the values of defaults."""
    function = value.__init__ if inspect.isclass(value) else value
    if isinstance(value, type(Enum)) or not (inspect.isfunction(function) or inspect.ismethod(function)):
        return ""
    bare = [
        each.replace(annotation=each.empty, default=each.empty if each.default is each.empty else ...)
        for each in inspect.signature(function).parameters.values()
        if each.name != "self"
    ]
    return str(inspect.Signature(bare)).replace("=Ellipsis", "=")


def commands(command: click.Command, context: click.Context) -> Iterator[str]:
    """A line for each command. The options of the processes are also the keys of their tables in `venue.toml`."""
    options = (name for each in command.params if isinstance(each, click.Option) for name in each.opts)
    yield " ".join(("command", context.info_name, *sorted(options)))
    if isinstance(command, click.Group):
        for name in command.list_commands(context):
            child = command.get_command(context, name)
            yield from commands(child, click.Context(child, info_name=f"{context.info_name} {name}"))


def routes() -> Iterator[str]:
    """The routes of an application that serves nothing."""
    config, *parts = (MagicMock(origins=()) for _ in range(6))
    application = app.make_app(config, *parts[:-1], reader=parts[-1])
    sockets = (route for route in iter_route_contexts(application.routes) if not route.methods)
    yield from (f"route {route.path} WebSocket" for route in sockets)
    for path, operations in application.openapi()["paths"].items():
        for method, operation in operations.items():
            names = sorted(parameter["name"] for parameter in operation.get("parameters", ()))
            yield " ".join(("route", path, method.upper(), *names))


def others() -> Iterator[str]:
    """The settings that are neither options nor fields of a public class, and the counters behind the metrics."""
    tables = {
        "venue.toml": (*file.TOP_LEVEL, *file.PROCESSES, *file.EMBEDDED, *file.LISTED),
        "[calendar]": calendar_file.KEYS,
        "[instrument]": funds_file.FUNDING_KEYS,
        "[service]": service_tables.KEYS,
        "[hours]": hours.FIELDS,
        "[venue]": gateway_settings.VENUE_FIELDS,
    }
    for kind in (ApiKey, GrpcConfig, HttpConfig, PublicAccess, gateway_settings.Tls):
        tables[kind.__name__] = [field.name for field in dataclasses.fields(kind)]
    yield from (" ".join(("settings", table, *sorted(keys))) for table, keys in tables.items())
    yield from (f"metric {process}: {counter}" for process, counters in HELP.items() for counter in counters)


if __name__ == "__main__":
    COMMITTED.write_text("\n".join(listing()) + "\n")
