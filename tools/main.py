"""The `seriatim` command."""

import sys
from collections.abc import Callable

import click

from seriatim._common.base_error import SeriatimError
from seriatim.tools.lazy_group import LazyGroup
from seriatim.venue.runtime.signals import INTERRUPTED, Terminated, exit_on_interrupt, raise_on_terminate

COMMANDS = {
    "up": "Run a complete venue: node, recorder, market data and gateways.",
    "node": "Run a node: sequencer, journal and matching engine.",
    "cluster": "Create, inspect and operate a cluster.",
    "doctor": "Check a host and the paths to its peers.",
    "driver": "Run a standalone Aeron media driver.",
    "keygen": "Generate a logon key, or a key pair for seals.",
    "recorder": "Write a journal's event log and serve it to followers.",
    "gateway": "Run a FIX, HTTP or gRPC gateway.",
    "admin": "Manage instruments, phases, risk limits and halts.",
    "publish": "Publish messages under a topic.",
    "book": "Show the order books, live.",
    "trades": "Print trades as they happen.",
    "marketdata": "Publish market data and serve retransmissions.",
    "metrics": "Serve Prometheus metrics.",
    "top": "Show live rates, latencies and process lag.",
    "sink": "Export orders and trades to PostgreSQL, Redis or Parquet.",
    "subscribe": "Print the messages of some topics.",
    "service": "Run and manage your own logic on the log, with failover.",
    "codecs": "Generate Python codecs for your own SBE schema.",
    "fix": "Send a message to a FIX venue and print the responses.",
    "demo": "Run a node with simulated traders, then verify the replay.",
    "flow": "Send recorded or synthetic order flow through a new node.",
    "journal": "Inspect, verify, back up and truncate a journal.",
    "bench": "Measure throughput and latency on this machine.",
    "sim": "Run deterministic fault simulations.",
    "drill": "Inject faults into real processes and check the outcome.",
}
"""Command names and summaries. Each command is `seriatim.tools.NAME.command` and is imported on demand; the summaries
are here so that `--help` imports none of them.
"""


def print_version(context: click.Context, _: click.Parameter, is_given: bool) -> None:
    if not is_given or context.resilient_parsing:
        return
    with exit_on_interrupt():
        from seriatim.tools.version import version_text  # noqa: PLC0415 - it imports every part that has a format
    click.echo(version_text(context.info_name or "seriatim"))
    context.exit()


@click.group(
    cls=LazyGroup,
    prefix="seriatim.tools.",
    summaries=COMMANDS,
    modules={"service": "service_group"},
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
      seriatim node my-journal            run a node
      seriatim book my-journal            show its order books, live
      seriatim flow lobster FILE          send recorded order flow to a node
      seriatim journal state my-journal   replay a journal and print its hashes
      seriatim bench path                 measure throughput and latency
      seriatim sim --seeds 100            run 100 fault simulations
    """


def main(*, on_loaded: Callable[[], None] | None = None) -> None:
    """Run the command line. A known error prints its message and exits with 1; Ctrl-C exits with 130, SIGTERM with
    143. `on_loaded` is called when the chosen command has been imported.
    """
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
        sys.exit(141)  # 128 + SIGPIPE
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
