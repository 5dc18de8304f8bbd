"""The `seriatim` command."""

import io
import signal
import sys
from collections.abc import Callable

import click

from seriatim._common.base_error import SeriatimError
from seriatim.tools.groups import LazyGroup
from seriatim.tools.output import is_output_closed
from seriatim.venue.runtime.signals import INTERRUPTED, Terminated, exit_on_interrupt, raise_on_terminate

PIPE_CLOSED = 128 + signal.SIGPIPE
TASKS = {
    "Run a venue": {
        "up": "Run a venue, or this host's part of a cluster.",
        "cluster": "Create, join, inspect and operate a cluster.",
        "doctor": "Check a host and the paths to its peers.",
        "keygen": "Generate a logon key, or a key pair for seals.",
    },
    "Operate it": {
        "admin": "Manage instruments, users, funds, limits and halts.",
        "service": "Run and manage your own logic on the log, with failover.",
        "journal": "Query, verify, back up and restore a journal; backtest.",
        "sink": "Export orders and trades to PostgreSQL, Redis or Parquet.",
        "top": "Show live rates, latencies and process lag.",
    },
    "Trade, publish and watch": {
        "fix": "Send a message to a FIX venue and print the responses.",
        "book": "Show the order books, live.",
        "trades": "Print trades as they happen.",
        "publish": "Publish messages under a topic.",
        "subscribe": "Print the messages of some topics.",
        "codecs": "Generate Python codecs for your own SBE schema.",
    },
    "Try, measure and test": {
        "demo": "Run a node with simulated traders, then verify the replay.",
        "flow": "Send recorded or synthetic order flow through a new node.",
        "bench": "Measure throughput and latency on this machine.",
        "sim": "Run deterministic fault simulations.",
        "drill": "Inject faults into real processes and check the outcome.",
    },
    "Run one process, without `up`": {
        "node": "Run a node: sequencer, journal and matching engine.",
        "driver": "Run a standalone Aeron media driver.",
        "recorder": "Write a journal's event log and serve it to followers.",
        "marketdata": "Publish market data and serve retransmissions.",
        "gateway": "Run a FIX, HTTP or gRPC gateway.",
        "metrics": "Serve Prometheus metrics.",
    },
}
"""The commands under each heading of `--help`. Their summaries are here so that `--help` imports none of them."""
COMMANDS = {name: summary for commands in TASKS.values() for name, summary in commands.items()}
TEST_COMMANDS = "bench", "demo", "drill", "flow", "sim"
"""The commands that measure and test Seriatim itself. All others are in `commands`."""


def module_of(name: str) -> str:
    """The module that defines a command."""
    return f"seriatim.tools.{name}" if name in TEST_COMMANDS else f"seriatim.tools.commands.{name}"


def print_version(context: click.Context, _: click.Parameter, is_given: bool) -> None:
    if not is_given or context.resilient_parsing:
        return
    with exit_on_interrupt():
        from seriatim.tools.version import version_text  # noqa: PLC0415 - it imports every part that has a format
    click.echo(version_text(context.info_name or "seriatim"))
    context.exit()


@click.group(
    cls=LazyGroup,
    tasks=TASKS,
    summaries=COMMANDS,
    module_of=module_of,
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 110},
)
@click.option(
    "--version",
    is_flag=True,
    is_eager=True,
    expose_value=False,
    callback=print_version,
    help="Show the release, its commit and its format versions, and exit.",
)
def cli() -> None:
    """Run and operate Seriatim: an Aeron message bus with a sequencer and a matching engine.

    \b
    Examples:
      seriatim demo                       watch simulated traders on a node
      seriatim up                         run a venue on this machine
      seriatim admin halt --all           stop its trading
      seriatim cluster create venue --host 10.0.0.1
                                          set up the first of three hosts
      seriatim sim --seeds 100            run 100 fault simulations
    """


def main(*, on_loaded: Callable[[], None] | None = None) -> None:
    """Run the command line. A known error prints its message and exits with 1; Ctrl-C exits with 130, SIGTERM with
    143. `on_loaded` is called when the chosen command has been imported.
    """
    if isinstance(sys.stdout, io.TextIOWrapper) and sys.stdout.errors == "strict":
        sys.stdout.reconfigure(errors="backslashreplace")  # the locale may lack a character, such as `…`
    try:
        with raise_on_terminate():
            cli(standalone_mode=False, obj=on_loaded)
    except click.ClickException as error:
        error.show()
        sys.exit(error.exit_code)
    except Terminated as end:
        sys.exit(end.exit_code)
    except (click.Abort, KeyboardInterrupt):
        sys.exit(INTERRUPTED)
    except BrokenPipeError:
        sys.exit(PIPE_CLOSED)
    except SystemExit as end:
        # Rich and click exit with 1 at a closed pipe, which would report a fault. Only rich keeps the cause.
        if isinstance(end.__context__, BrokenPipeError) or (end.code == 1 and is_output_closed()):
            sys.exit(PIPE_CLOSED)
        raise
    except Exception as error:
        if not is_expected(error):
            raise
        print_error(error)
        sys.exit(1)


def print_error(error: Exception) -> None:
    """Print an error on a new console: in a forked process, an inherited one has the colours of its parent's stream."""
    from rich.console import Console  # noqa: PLC0415 - rich is slow to import
    from rich.markup import escape  # noqa: PLC0415

    Console(stderr=True).print("[bold red]seriatim:[/]", escape(str(error)), highlight=False, soft_wrap=True)


def is_expected(error: Exception) -> bool:
    """True for Seriatim's own errors and OSError, which are reported without a traceback."""
    return isinstance(error, OSError | SeriatimError)
