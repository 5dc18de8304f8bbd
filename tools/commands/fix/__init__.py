"""`seriatim fix`: a FIX client for the shell."""

import json
import re
import ssl
import sys
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import click

from seriatim.errors import ConfigError, FixRejected, NoAnswer
from seriatim.gateways.fix.client import REJECT, RESERVED_TAGS, SESSION_KINDS, FixClient
from seriatim.gateways.fix.message import Message, format_value
from seriatim.tools.groups import LazyGroup
from seriatim.tools.options.param_types import Duration, NonEmptyPath, Number
from seriatim.tools.options.shared import FILE, option

ORDER_ENTRY_TYPES = ("D", "F", "G", "q")
"""MsgType (35) values of order entry messages, which need ClOrdID (11) and TransactTime (60)."""
HANDL_INST_TYPES = ("D", "G")
EXECUTION_REPORT, CANCEL_REJECT, BUSINESS_REJECT, MARKET_DATA_REJECT = "8", "9", "j", "Y"
FIELD_SEPARATOR = re.compile(r"[|\x01](?=\d+=|$)")


class Address(click.ParamType):
    """`host:port`."""

    name = "address"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> tuple[str, int]:
        host, _, port = value.rpartition(":")
        if not host or not re.fullmatch(r"[0-9]{1,5}", port) or not 0 < int(port) < 2**16:
            self.fail(f"{value!r} is not an address such as localhost:9878.", param, ctx)
        return host.strip("[]"), int(port)


class FieldList(click.ParamType):
    """A field such as `55=OAK`, or several separated by `|` as in a FIX log."""

    name = "field"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> list[tuple[int, str]]:
        fields = []
        for text in filter(None, FIELD_SEPARATOR.split(value)):
            tag, equals, content = text.partition("=")
            if not equals or not re.fullmatch(r"[0-9]{1,9}", tag):
                self.fail(f"{text!r} is not a field such as 55=OAK.", param, ctx)
            fields.append((int(tag), content))
        return fields


@click.group(
    "fix",
    cls=LazyGroup,
    tasks={"Commands": ("send", "account")},
    module_of=lambda name: f"{__name__}.{name}",
    summaries={"account": "Map Account (1) names to account numbers."},
)
def command() -> None:
    """Send FIX messages from the shell.

    \b
    Example:
      seriatim fix send localhost:9878 --sender DESK --target SERIATIM \\
          35=D 55=OAK 54=1 38=10 40=2 44=50.25
    """


@command.command("send", short_help="Log on, send one message and print the responses.")
@click.argument("address", type=Address())
@click.argument("fields", type=FieldList(), nargs=-1)
@option("--sender", metavar="ID", required=True, help="Your SenderCompID (49).")
@option("--target", metavar="ID", required=True, help="TargetCompID (56): the venue's CompID.")
@option("--fix", "version", metavar="VERSION", default="4.4", help="FIX version, e.g. 4.2 or 5.0SP2.")
@option(
    "--header", type=FieldList(), multiple=True, help="Header field for every message, such as 50=JANE. Repeatable."
)
@option("--username", metavar="NAME", default="", help="Username (553) for the Logon.")
@option(
    "--password-file",
    type=FILE,
    help="File with the Password (554) for the Logon; sent as RawData (96) before FIX 4.3.",
)
@option("--tls", is_flag=True, help="Use TLS with this machine's trusted certificates.")
@option("--ca", type=FILE, help="Use TLS and trust only the certificates in this PEM file.")
@option("--certificate", type=FILE, help="Use TLS with the client certificate and key in this PEM file.")
@option(
    "--sequence-file",
    "--numbers",
    "numbers",
    type=NonEmptyPath(dir_okay=False),
    help="File that stores the sequence numbers between runs. Delete it to reset them to 1.",
)
@option(
    "--timeout",
    "timeout_s",
    type=Number(0.1, 3_600),
    default=10.0,
    metavar="SECONDS",
    help="Timeout for the Logon and for the first response.",
)
@option(
    "--wait", "wait_s", type=Duration(), default="500ms", help="Exit when no further message arrives for this long."
)
@option(
    "--verbose",
    "-v",
    is_flag=True,
    help="Print every message in both directions to stderr, including Logon and Logout.",
)
@option("--json", "as_json", is_flag=True, help="Print JSON lines keyed by tag; a repeated tag has a list.")
def send_command(
    *,
    address: tuple[str, int],
    fields: tuple[list[tuple[int, str]], ...],
    numbers: Path | None,
    timeout_s: float,
    wait_s: float,
    as_json: bool,
    **options: Any,
) -> None:
    """Log on to the FIX venue at ADDRESS, send one message and print the responses.

    The message consists of FIELDS; without any, the command only listens. Each received message is printed on one line.
    The exit code is 1 if the venue rejects the message.

    ClOrdID (11), TransactTime (60) and, in FIX 4.2, HandlInst (21) are added to an order that lacks them. You can paste
    a line from a FIX log in quotes; its session-level fields are dropped.

    Each run resets the sequence numbers; live orders are not affected. With --sequence-file the session continues
    instead, and the next run also prints the reports that you missed.

    \b
    Examples:
      seriatim fix send localhost:9878 --sender DESK --target SERIATIM \\
          35=D 55=OAK 54=1 38=10 40=2 44=50.25
      seriatim fix send localhost:9878 --sender DESK --target SERIATIM \\
          --fix 4.2 '35=F|41=one|11=two|55=OAK|54=1'
      seriatim fix send localhost:9878 --sender DESK --target SERIATIM \\
          --sequence-file desk.json --wait 60s
    """
    message = [field for argument in fields for field in argument if field[0] not in RESERVED_TAGS - {35}]
    kind, body = msg_type_and_body(message, options["version"]) if message else ("", [])
    client = make_client(address, timeout_s, numbers, **options)
    rejection = None
    client.log_on()
    try:
        seq_num = client.send(kind, body) if kind else 0
        for response in responses(client, seq_num, timeout_s, wait_s):
            print(message_json(response) if as_json else response, flush=True)
            rejection = rejection or (response if is_rejection(response, seq_num, dict(body).get(11)) else None)
    finally:
        client.log_out()
        if numbers:
            numbers.write_text(json.dumps({"next_out": client.next_out, "next_in": client.next_in}) + "\n")
    if rejection:
        raise FixRejected(f"the venue rejected the message: {rejection.get(58) or 'no reason given'}")


def msg_type_and_body(message: list[tuple[int, str]], version: str) -> tuple[str, list[tuple[int, str]]]:
    """The MsgType and the body, with missing fields added. Raises UsageError if the message cannot be sent."""
    kind = dict(message).get(35, "")
    if not kind:
        raise click.UsageError("a message needs a MsgType (35), such as 35=D for an order.")
    if kind in SESSION_KINDS:
        raise click.UsageError(f"35={kind} is a session-level message, which is sent automatically; -v shows those.")
    now = datetime.now(UTC)
    defaults = {11: f"{now:%Y%m%d-%H%M%S-%f}", 60: format_value(now)} if kind in ORDER_ENTRY_TYPES else {}
    if kind in HANDL_INST_TYPES and version.removeprefix("FIX.") == "4.2":
        defaults[21] = "1"
    body = [field for field in message if field[0] != 35]
    tags = {tag for tag, _ in body}
    return kind, [*((tag, value) for tag, value in defaults.items() if tag not in tags), *body]


def make_client(
    address: tuple[str, int],
    timeout_s: float,
    numbers: Path | None,
    *,
    sender: str,
    target: str,
    version: str,
    header: tuple[list[tuple[int, str]], ...],
    username: str,
    password_file: Path | None,
    tls: bool,
    ca: Path | None,
    certificate: Path | None,
    verbose: bool,
) -> FixClient:
    """Create a client from the options. It continues from the sequence numbers in the file `numbers`."""

    def show(message: Message) -> None:
        print(">" if message.get(49) == sender else "<", message, file=sys.stderr, flush=True)

    return FixClient(
        *address,
        sender=sender,
        target=target,
        version=f"FIX.{version.removeprefix('FIX.')}",
        timeout_s=timeout_s,
        tls=tls_context(ca, certificate) if tls or ca or certificate else False,
        username=username,
        password=password_file.read_text().strip() if password_file else "",
        header=[field for fields in header for field in fields],
        watch=show if verbose else None,
        **load_sequence_numbers(numbers),
    )


def tls_context(ca: Path | None, certificate: Path | None) -> ssl.SSLContext:
    """Create the TLS context. Raises ConfigError for an invalid file."""
    try:
        context = ssl.create_default_context(cafile=ca)
        if certificate:
            context.load_cert_chain(certificate)
    except ssl.SSLError as error:
        files = " or ".join(str(path) for path in (ca, certificate) if path)
        raise ConfigError(f"{files} is not a PEM certificate, or lacks its private key: {error}") from error
    return context


def load_sequence_numbers(file: Path | None) -> dict[str, Any]:
    """Client arguments that continue from the sequence numbers in `file`, or reset them if there is no file."""
    if file is None or not file.exists():
        return {"reset": True}
    try:
        stored = json.loads(file.read_text())
        return {"reset": False, "next_out": int(stored["next_out"]), "next_in": int(stored["next_in"])}
    except (ValueError, TypeError, KeyError) as error:
        raise ConfigError(f"{file} holds no valid sequence numbers; delete it to reset them to 1") from error


def responses(client: FixClient, seq_num: int, timeout_s: float, wait_s: float) -> Iterator[Message]:
    """Yield messages until none arrives in time. Raises NoAnswer if message `seq_num` (0: none) gets no response."""
    has_response = seq_num == 0
    while True:
        try:
            message = client.receive(wait_s if has_response else timeout_s)
        except NoAnswer:
            if not has_response:
                raise
            break
        has_response = has_response or not message.is_poss_dup
        yield message
    yield from client.log_out()


def is_rejection(response: Message, seq_num: int, cl_ord_id: str | None) -> bool:
    """True if the response rejects message `seq_num` or the request with ClOrdID `cl_ord_id`."""
    if response.kind in (REJECT, BUSINESS_REJECT):
        return response.unsigned(45) == seq_num > 0 and not response.is_poss_dup
    if response.kind == MARKET_DATA_REJECT:
        return seq_num > 0
    is_reject = response.kind == CANCEL_REJECT or (response.kind == EXECUTION_REPORT and response.get(150) == "8")
    return is_reject and cl_ord_id is not None and response.get(11) == cl_ord_id


def message_json(message: Message) -> str:
    """The message as one line of JSON."""
    values = {tag: message.all(tag) for tag, _ in message.fields}
    return json.dumps(
        {str(tag): tag_values[0] if len(tag_values) == 1 else tag_values for tag, tag_values in values.items()}
    )
