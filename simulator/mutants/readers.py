"""Mutants of the client's reader core, which the seeds with production clients must detect."""

from seriatim.simulator.mutants import Edit, Mutant


def _mutant(name: str, file: str, original: str, mutated: str) -> Mutant:
    return Mutant(name, (Edit(f"client/src/{file}", original, mutated),))


READER_MUTANTS = (
    _mutant(
        "resume a stream with the pieces of an unfinished record",
        "reader/stream.rs",
        "(self.partial, self.target_seq, self.caught_up_seq) = Default::default();",
        "let rows = std::mem::take(&mut self.partial.rows);\n"
        "        (self.partial, self.target_seq, self.caught_up_seq) = Default::default();\n"
        "        self.partial.rows = if PLANTED { rows } else { Vec::new() };",
    ),
    _mutant(
        "do not have a stream's start verified",
        "reader/stream.rs",
        ".from_index(next_index).epoch(epoch)",
        ".from_index(next_index).epoch(if PLANTED { 0 } else { epoch })",
    ),
    _mutant(
        "query a recorder without the leader's seq",
        "reader/query.rs",
        "if waits_for_seq && self.seq != 0 {",
        "if waits_for_seq && self.seq != 0 && !PLANTED {",
    ),
    _mutant(
        "take a repeated request for a new one",
        "reader/replies.rs",
        "if is_new && period != 0",
        "if (is_new || PLANTED) && period != 0",
    ),
    _mutant(
        "do not look up the replies that a failover has missed",
        "reader/replies.rs",
        "self.set_period(slot, true, State::Missed);",
        "self.set_period(slot, true, if PLANTED { State::Covered } else { State::Missed });",
    ),
)
