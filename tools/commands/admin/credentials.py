"""The `seriatim admin` commands that add, rotate and remove users, keys, API keys and FIX clients."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import click

from seriatim._reload.change import Change
from seriatim.auth._topics import TOPIC_LISTS
from seriatim.auth.keys import read_key, write_key
from seriatim.auth.users import ROLES
from seriatim.errors import ConfigError
from seriatim.gateways.http.keys import Scope, hash_of
from seriatim.tools.commands.admin.added_owner import check_not_locked
from seriatim.tools.commands.admin.reload import RELOAD_GATEWAYS, change_options, deliver
from seriatim.tools.commands.admin.user import command as user
from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.shared import option, stacked

SECRET_LENGTH_MIN = 16
NEW_SECRET = "FILE holds the new secret, and is created with a random one if it is missing."

name_argument = click.argument("name")
file_argument = click.argument("file", type=NonEmptyPath(dir_okay=False))
keep_old_option = option("--keep-old", is_flag=True, help="Accept the old key too, until `revoke-old`.")
owner_option = option("--user", metavar="NAME", default="", help="User that owns its orders. [default: its own tenant]")

operator_key = click.Group("operator-key", help="Rotate the operator's key.")
api_key = click.Group("api-key", help="Add, rotate or remove a key of the HTTP gateway.")
fix_client = click.Group("fix-client", help="Add or remove a FIX client, or rotate its password.")


def _subcommand(group: click.Group, example: str, *parameters: Any) -> Callable[[Callable[..., None]], click.Command]:
    """Add a command whose name is the first word of its `example`."""

    def register(function: Callable[..., None]) -> click.Command:
        paragraphs = [function.__doc__ or "", *([NEW_SECRET] if file_argument in parameters else [])]
        text = "\n\n".join([*paragraphs, f"\b\nExample:\n  seriatim admin {group.name} {example}"])
        command = group.command(example.partition(" ")[0], help=text, short_help=function.__doc__)
        return command(stacked(*parameters, change_options)(function))

    return register


def secret_in(file: Path) -> str:
    """Read the secret in `file`, or create it there, so that a repeated command sends the same secret."""
    if not file.exists():
        write_key(file)
    secret = read_key(file).decode("latin-1")
    if len(secret) < SECRET_LENGTH_MIN or not all("!" <= letter <= "~" for letter in secret):
        raise ConfigError(
            f"{file} must hold one word of at least {SECRET_LENGTH_MIN} ASCII characters; name a new file to have one "
            "created"
        )
    return secret


def _table(**settings: Any) -> dict[str, Any]:
    return {name.replace("_", "-"): value for name, value in settings.items() if value}


def _numbers(texts: tuple[str, ...]) -> list[int | str]:
    return [int(text) if text.isdecimal() else text for text in texts]


def _topic_options(metavar: str, help_text: str) -> list[Any]:
    """An option for each list of topics. `help_text` has a placeholder for what the list allows."""
    return [
        option(f"--{right}-topic", f"{right}_topics", multiple=True, metavar=metavar, help=help_text.format(use))
        for right, use in (("publish", "publish on"), ("reply", "reply on"), ("read", "subscribe to"))
    ]


def _take_topics(options: dict[str, Any]) -> dict[str, list[str]]:
    return {name: list(options.pop(name)) for name in TOPIC_LISTS.values()}


@_subcommand(
    user,
    "add desk desk.key --role trade --account 100-199",
    name_argument,
    file_argument,
    option("--role", type=click.Choice(list(ROLES)), multiple=True, default=["trade"], help="Its role. Repeatable."),
    option("--account", multiple=True, metavar="N[-M]", help="Accounts to reserve for it. Repeatable."),
    option("--self-trade-group", "group", multiple=True, metavar="N[-M]", help="Groups to reserve for it. Repeatable."),
    *_topic_options("TOPIC[*]", "Topic that the role `topics` may {}. Repeatable."),
)
def add_user(
    *, name: str, file: Path, role: tuple[str, ...], account: tuple[str, ...], group: tuple[str, ...], **options: Any
) -> None:
    """Add a user."""
    topics = _take_topics(options)
    table = _table(roles=list(role), accounts=_numbers(account), self_trade_groups=_numbers(group), **topics)
    deliver(Change("add", "users", name, secret_in(file), table), **options)
    check_not_locked(name, **options)


@_subcommand(
    user,
    "change desk --role observe",
    name_argument,
    option("--role", type=click.Choice(list(ROLES)), multiple=True, help="Replace its roles. Repeatable."),
    option("--account", multiple=True, metavar="N[-M]|none", help="Replace its accounts. Repeatable."),
    option("--self-trade-group", "group", multiple=True, metavar="N[-M]|none", help="Replace its groups. Repeatable."),
    *_topic_options("TOPIC[*]|none", "Replace the topics that it may {}. Repeatable."),
)
def change_user(
    *, name: str, role: tuple[str, ...], account: tuple[str, ...], group: tuple[str, ...], **options: Any
) -> None:
    """Change the roles, accounts, groups or topics of a user."""
    topics = _take_topics(options)
    if not (given := _table(roles=list(role), accounts=_numbers(account), self_trade_groups=_numbers(group), **topics)):
        raise click.UsageError("Give --role, --account, --self-trade-group, or a topic to publish, reply or read.")
    table: dict[str, Any] = {setting: [] if values == ["none"] else values for setting, values in given.items()}
    deliver(Change("change", "users", name, table=table), **options)


@_subcommand(user, "rotate desk desk-2.key --keep-old", name_argument, file_argument, keep_old_option)
def rotate_user_key(*, name: str, file: Path, keep_old: bool, **options: Any) -> None:
    """Replace a user's key, and end logons that use the old one."""
    deliver(Change("rotate", "users", name, secret_in(file), keeps_old=keep_old), RELOAD_GATEWAYS, **options)


@_subcommand(user, "revoke-old desk", name_argument)
def revoke_old_user_key(*, name: str, **options: Any) -> None:
    """Revoke the key that `rotate --keep-old` has kept."""
    deliver(Change("revoke-old", "users", name), **options)


@_subcommand(user, "remove desk", name_argument)
def remove_user(*, name: str, **options: Any) -> None:
    """Remove a user and end its logons. Orders and funds stay."""
    deliver(Change("remove", "users", name), **options)


@_subcommand(operator_key, "rotate venue-2.key --keep-old", file_argument, keep_old_option)
def rotate_operator_key(*, file: Path, keep_old: bool, **options: Any) -> None:
    """Replace the key, and end logons that use the old one."""
    deliver(Change("rotate", "key", secret=secret_in(file), keeps_old=keep_old), RELOAD_GATEWAYS, **options)


@_subcommand(operator_key, "revoke-old")
def revoke_old_operator_key(**options: Any) -> None:
    """Revoke the key that `rotate --keep-old` has kept."""
    deliver(Change("revoke-old", "key"), **options)


@_subcommand(
    api_key,
    "add bot bot.key --user desk",
    name_argument,
    file_argument,
    owner_option,
    option(
        "--scope",
        type=click.Choice([*map(str, Scope)]),
        multiple=True,
        default=["trade"],
        help="Its scope. Repeatable.",
    ),
)
def add_api_key(*, name: str, file: Path, user: str, scope: tuple[str, ...], **options: Any) -> None:
    """Add an API key. Only its hash is stored."""
    deliver(Change("add", "http", name, hash_of(secret_in(file)), _table(user=user, scopes=list(scope))), **options)
    check_not_locked(f"key:{name}", **options)


@_subcommand(api_key, "rotate bot bot-2.key", name_argument, file_argument)
def rotate_api_key(*, name: str, file: Path, **options: Any) -> None:
    """Replace an API key. The new one keeps its orders."""
    deliver(Change("rotate", "http", name, hash_of(secret_in(file))), **options)


@_subcommand(api_key, "remove bot", name_argument)
def remove_api_key(*, name: str, **options: Any) -> None:
    """Remove an API key and close its WebSockets. Orders and funds stay."""
    deliver(Change("remove", "http", name), **options)


@_subcommand(fix_client, "add ACME acme.password --user desk", name_argument, file_argument, owner_option)
def add_fix_client(*, name: str, file: Path, user: str, **options: Any) -> None:
    """Add a client whose SenderCompID is NAME."""
    deliver(Change("add", "fix", name, secret_in(file), _table(user=user)), **options)
    check_not_locked(f"fix:{name}", **options)


@_subcommand(fix_client, "rotate ACME acme-2.password", name_argument, file_argument)
def rotate_fix_password(*, name: str, file: Path, **options: Any) -> None:
    """Replace a client's password."""
    deliver(Change("rotate", "fix", name, secret_in(file)), **options)


@_subcommand(fix_client, "remove ACME", name_argument)
def remove_fix_client(*, name: str, **options: Any) -> None:
    """Remove a client and log it out. Orders and funds stay."""
    deliver(Change("remove", "fix", name), **options)
