"""Finds the state from which a store continues if it cannot simply resume: after a truncation, or after a restore."""

from bisect import bisect_left

from seriatim.engine import instrument_of
from seriatim.engine.order_state import order_states
from seriatim.engine.terms import retirements
from seriatim.errors import PositionGone
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.venue_state import VenueState, venue_state
from seriatim.sinks.proof import Mark, Proof
from seriatim.sinks.store import START, Baseline, Checkpoint, LiveOrder


def oldest_baseline(log: EventLog) -> Baseline:
    """Return the earliest state that the log has. Raises PositionGone if it has none."""
    return _baseline_of(venue_state(log), Proof())


def oldest_mark(log: EventLog) -> Mark:
    """Return the mark of the last command that `oldest_baseline` includes."""
    return _mark_of(venue_state(log))


def common_baseline(log: EventLog, checkpoint: Checkpoint) -> Baseline | None:
    """Return the last state that the log provably shares with a diverged store; None if that state predates the log."""
    proof = Proof.decode(checkpoint.epochs)
    seq = _first_divergent_seq(log, proof) if proof.spans else START.seq
    if seq > START.seq and seq > proof.first.seq:
        try:
            state = venue_state(log, at_seq=seq - 1)
        except PositionGone:
            return None
        return _baseline_of(state, proof) if proof.admits(_mark_of(state)) else None
    return Baseline(START, [], [], {}) if log.first_seq == START.seq else None


def _first_divergent_seq(log: EventLog, proof: Proof) -> int:
    """Return the seq after the last event that log and store share. Events older than the proof count as shared."""

    def is_divergent(seq: int) -> bool:
        mark = first_event(log, seq)
        return mark is None or (mark.seq >= proof.first.seq and not proof.covers(mark))

    seqs = range(log.first_seq, proof.last.seq + 1)
    return seqs.start + bisect_left(seqs, True, key=is_divergent)


def first_event(log: EventLog, seq: int) -> Mark | None:
    """Return the mark of the first command from `seq` on that has an event; None if the log has none."""
    while (record := log.at(seq)) is not None:
        rows = record.events.rows
        for row in rows[rows["seq"] >= seq][:1]:
            return Mark(int(row["seq"]), record.epoch, int(row["time_ns"]))
        seq = record.next_seq
    return None


def _mark_of(state: VenueState) -> Mark:
    return Mark(state.seq, state.epoch, state.time_ns)


def _baseline_of(state: VenueState, proof: Proof) -> Baseline:
    accepted = state.orders[list(LiveOrder._fields[1:])].tolist()
    states = order_states(state.orders["state"])
    return Baseline(
        Checkpoint(state.seq + 1, 0, proof.ending_with(_mark_of(state)).encode()),
        list(map(instrument_of, state.terms)),
        [LiveOrder(order, *fields) for order, fields in zip(states, accepted, strict=True)],
        None if state.is_partial else state.positions,
        retirements(state.terms),
        state.trade_accounts,
    )
