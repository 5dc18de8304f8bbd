"""`seriatim admin halt`: halt and resume trading."""

import click

from seriatim.engine import SetHalt
from seriatim.tools.commands.admin.execution import sends_command
from seriatim.tools.commands.admin.instrument_names import InstrumentName
from seriatim.tools.commands.admin.targets import instrument_or_all
from seriatim.tools.options.shared import option


@click.command("halt", short_help="Halt or resume trading.")
@click.argument("instrument", type=InstrumentName(), required=False)
@option("--all", "all_instruments", is_flag=True, help="Apply to all instruments.")
@option("--resume", is_flag=True, help="Lift the halt.")
@sends_command
def command(instrument: int | None, all_instruments: bool, resume: bool) -> SetHalt:
    """Halt trading in INSTRUMENT, or with --all in every instrument.

    Resting orders stay and can be cancelled. A halt overrides the phase until --resume lifts it; the instrument then
    continues in the phase that was last set or scheduled. To reopen with an auction, set the auction phase first and
    then use --resume.

    A node with --logic-version 3 or lower rejects this command; set the phase `halt` instead.

    \b
    Examples:
      seriatim admin halt OAK
      seriatim admin halt --all
      seriatim admin instrument phase OAK opening-auction
      seriatim admin halt OAK --resume
    """
    return SetHalt(instrument_or_all(instrument, all_instruments), on=not resume)
