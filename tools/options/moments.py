"""`--at`, `--since` and `--until`, and the range of a journal that they select."""

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import tzinfo
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from seriatim.auth.keys import read_key
from seriatim.dataset.times import Moment, PartialTime, parse_moment
from seriatim.errors import InvalidMoment
from seriatim.tools.options.shared import option, stacked
from seriatim.tools.output import progress

if TYPE_CHECKING:
    from seriatim.dataset.source import JournalRange

FORMS = "a seq, or a time such as 10:15 (UTC), '10:15 New York' or 2026-01-05T10:15"


class SeqOrTime(click.ParamType):
    """A point in a journal, given as a seq or a time."""

    name = "moment"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Moment:
        try:
            return parse_moment(value)
        except InvalidMoment as error:
            self.fail(f"{error}.", param, ctx)


at_option = option("--at", type=SeqOrTime(), help=f"Show the state at this moment: {FORMS}.")
range_options = stacked(
    option("--since", type=SeqOrTime(), help=f"Start at this moment: {FORMS}."),
    option("--until", type=SeqOrTime(), help="End at this moment, inclusive."),
)


def typed_zone(*moments: Moment | None) -> tzinfo | None:
    """The first time zone that these options name."""
    return next((each.zone for each in moments if isinstance(each, PartialTime) and each.zone), None)


@contextmanager
def journal_range(
    folder: Path,
    key_file: Path | None,
    since: Moment | None = None,
    until: Moment | None = None,
    *,
    allow_gaps: bool = False,
) -> Iterator["JournalRange"]:
    """Open a range of a journal. Its reads show a progress bar on a terminal, until the `with` block ends."""
    from seriatim.dataset.source import JournalRange  # noqa: PLC0415 - loads the engine

    source = JournalRange(folder, since, until, key=read_key(key_file), allow_gaps=allow_gaps)
    with progress("reading the journal", 1) as advance_to:
        source.on_progress = lambda seq, last_seq: advance_to(seq / max(last_seq, 1))
        yield source
        source.on_progress = None
