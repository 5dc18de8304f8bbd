"""Reads and edits TOML texts with thousands of API keys or FIX clients, for which `tomllib` takes seconds.

A *run* is a sequence of tables with one parent, in the plain form that the commands write. Each run is folded into one
placeholder table. `tomllib` gets the rest, and the whole text if anything is in doubt, so it reports every error.
"""

import re
import tomllib
from contextlib import suppress
from typing import Any

from seriatim._common.deltas import DerivedTable

FOLDED_LENGTH_MIN = 8_192
"""A shorter text is parsed in less time than the patterns take to compile."""
PARENTS = "key", "client", "http.key", "fix.client"
PLACEHOLDER = "folded-run-"
BARE = r"[A-Za-z0-9_-]+"
STRING = r'"[^"\\\x00-\x1f\x7f]*"'
LITERAL = rf"true|false|0|[1-9][0-9]{{0,17}}|\[[ \n]*(?:{STRING},[ \n]*)*(?:{STRING}[ \n]*)?\]"
GAP = r"(?:\n|#[^\x00-\x1f\x7f]*\n)*"
BODY = rf"(?:{BARE} = (?:{STRING}|{LITERAL})\n)+(?={GAP}(?:\[|\Z))"
"""All assignments of a table."""
RUN_TABLES_MAX = 256
"""Bounds the memory that a match needs for backtracking."""


class FoldedText:
    """A text with its runs folded. No table with the name `kept` is part of a run."""

    def __init__(self, text: str, kept: str = "") -> None:
        self.text, self.runs = text, list[tuple[str, str]]()
        """The parent and the text of each run."""
        if len(text) >= FOLDED_LENGTH_MIN and not any(
            each in text or each in kept for each in ('"' * 3, "'" * 3, PLACEHOLDER)
        ):
            table = rf"""\.(?!"?{re.escape(kept)}"?\])(?:{BARE}|{STRING})\]\n{BODY}"""
            run = rf"(?m)^\[({'|'.join(map(re.escape, PARENTS))}){table}(?:{GAP}\[\1{table}){{,{RUN_TABLES_MAX}}}"
            self.text = re.sub(run, self._fold, text)

    def unfold(self, edited: str) -> str:
        """Restore the runs in an edited copy of `text`."""
        header = rf"(?m)^\[[a-z.]+{PLACEHOLDER}([0-9]+)\]\n"
        return re.sub(header, lambda match: self.runs[int(match[1])][1], edited) if self.runs else edited

    def _fold(self, match: re.Match[str]) -> str:
        self.runs.append((match[1], match[0]))
        return f"[{match[1]}.{PLACEHOLDER}{len(self.runs) - 1}]\n"


def parse_toml(text: str) -> dict[str, Any]:
    """Like `tomllib.loads`, but the tables of a run are shared with the last call, so do not change them."""
    if (folded := FoldedText(text)).runs:
        with suppress(ValueError, LookupError, TypeError):
            return _parse_folded(folded)
    return tomllib.loads(text)


def _parse_folded(folded: FoldedText) -> dict[str, Any]:
    document, by_parent = tomllib.loads(folded.text), dict[str, dict[str, str]]()
    for number, (parent, run) in enumerate(folded.runs):
        by_parent.setdefault(parent, {})[f"{PLACEHOLDER}{number}"] = run
    for parent, runs in by_parent.items():
        outer, _, inner = parent.rpartition(".")
        holder = document[outer] if outer else document
        parsed, tables = _parsed[parent](dict.fromkeys(runs.values(), parent)), list[tuple[str, Any]]()
        for name, table in dict.items(holder[inner]):
            tables += parsed[runs[name]] if name in runs else [(name, table)]
        holder[inner] = dict(tables)
        if len(holder[inner]) < len(tables):
            raise ValueError("a table is defined twice, or extended elsewhere")
    return document


def _tables_in(run: str, parent: str) -> list[tuple[str, dict[str, Any]]]:
    tables, table, literals = list[tuple[str, dict[str, Any]]](), dict[str, Any](), dict[str, Any]()
    line = rf'(?m)^(?:\[{parent}\.(.+)\]|({BARE}) = (?:"(.*)"|({LITERAL})))\n'
    for name, key, string, literal in re.findall(line, run):
        if name:
            tables.append((name.strip('"'), table := {}))
        elif key in table:
            raise ValueError("a key is set twice")
        elif literal:
            if (value := literals.get(literal)) is None:
                value = literals[literal] = tomllib.loads(f"value = {literal}")["value"]
            table[key] = value[:] if literal[0] == "[" else value
        else:
            table[key] = string
    return tables


_parsed = {parent: DerivedTable(_tables_in) for parent in PARENTS}
