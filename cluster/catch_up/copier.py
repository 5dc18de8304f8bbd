"""Copies the committed blocks that a member has missed."""

import threading
import time
from collections.abc import Callable
from contextlib import AbstractContextManager, ExitStack, closing, nullcontext, suppress

from seriatim.cluster.catch_up.install import (
    NewSegments,
    copy_snapshot,
    log,
    start_journal_at,
    store_skips,
    usable_blocks,
)
from seriatim.cluster.catch_up.sources import RETRY_S, CopyProgress, Sources
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.peer_service.source import Source, Stopped
from seriatim.config import NodeConfig
from seriatim.journal import JournalDamaged, JournalWriter, Meta, OutOfOrder
from seriatim.journal.format.position import Position
from seriatim.journal.storage.claims import readers, replace_service_claims
from seriatim.journal.storage.lock import WriterLock, preventing_truncation
from seriatim.recorder.truncation.truncate import is_nearly_full
from seriatim.sequencer.node.conductor import open_writer

TRUNCATION_TIMEOUT_S = 15.0
"""Time for which a copy waits for a truncation while none of the journal's readers advances."""


def catch_up(
    cluster: Callable[[], ClusterConfig],
    member_id: int,
    config: NodeConfig,
    through_index: int,
    stop: threading.Event,
    *,
    on_progress: Callable[[int], object] = lambda _: None,
    _report: Callable[[CopyProgress], object] | None = None,
) -> None:
    """Append blocks from the other members to this member's journal, whose writer must be closed.

    Returns once the segments reach block `through_index` and are nearly level with a source, once the others may need
    this member's vote, or once `stop` is set. `on_progress` gets the last block's index several times a second.
    After a crash the journal is either valid or can be fixed by `repair`.

    Raises the errors of `JournalWriter`, OSError, MemberUnfit if the journal has another history, and ConfigError if
    the certificate cannot be used.
    """
    started_at = time.monotonic()
    report = _report or (lambda progress: on_progress(progress.next_index - 1))
    with (
        Sources("catch up", cluster, member_id, stop, report) as sources,
        closing(Copier(config, lambda: through_index, sources.pause)) as copier,
        suppress(Stopped),
    ):
        first_index = copier.position.index + 1
        if not sources.copy(copier):
            log.warning("no member supplies the next block; rejoining to ask again", index=copier.position.index + 1)
            return
        seconds = round(time.monotonic() - started_at, 3)
        log.info("blocks copied", first_index=first_index, last_index=copier.position.index, seconds=seconds)


class Copier:
    """A `CopyTarget` that appends to a journal. It holds the journal's writer, and the context `with_writer`, until
    `close`. `pause` is `Sources.pause`.
    """

    def __init__(
        self,
        config: NodeConfig,
        through_index: Callable[[], int],
        pause: Callable[[float], None],
        with_writer: Callable[[JournalWriter], AbstractContextManager[object]] = nullcontext,
    ) -> None:
        self._config, self._through_index, self._pause, self._with_writer = config, through_index, pause, with_writer
        self._expects_truncation = not config.retention.keeps_all
        self._stack = ExitStack()
        self._open()

    def _open(self) -> None:
        with preventing_truncation(self._config.journal):
            self._writer = self._stack.enter_context(open_writer(self._config))
        self._writer.is_repairable = True
        self._stack.enter_context(self._with_writer(self._writer))

    @property
    def position(self) -> Position:
        """The end of the journal's segments."""
        return self._writer.position

    def missing(self) -> tuple[int, int]:
        return self.position.index + 1, self._through_index()

    def copy_blocks(self, source: Source) -> list[bytes]:
        position, meta, segments = self.position, self._writer.meta, self._writer.counters.segments
        values = source.blocks(position.index + 1, unchecked=True)
        # No journal may have a block without its origin and its skip, so they are stored first. They are requested
        # last, because the source may still be copying them itself.
        self._adopt_origin(source)
        if values and position.index == 0:  # the recorder learns of a service only after the blocks that it needs
            replace_service_claims(self._config.journal, source.service_claims())
        if (skips := source.inventory().skips).keys() - meta.skips().keys():
            values = usable_blocks(values, position.index + 1, position)
            end = Position.after_stored(values[-1]) if values else position
            store_skips(meta, skips, self._config.key, end.next_seq)
        try:
            self._writer.append_stored(values)
        except (JournalDamaged, OutOfOrder):  # nothing was appended
            self._writer.append_stored(values := usable_blocks(values, position.index + 1, position))
        if self._writer.counters.segments > segments and self.position.index < self._through_index():
            self._await_truncation()
        return values

    def _await_truncation(self) -> None:
        """Pause while the disk is nearly full. A copy outruns the recorder, whose snapshots allow a truncation, and
        which could not store them on a full disk.
        """
        folder, claimed, deadline = self._config.journal, None, 0.0
        while self._expects_truncation:
            with preventing_truncation(folder):
                if not is_nearly_full(folder):
                    return
            if (latest := [min(reader.claimed.index, self.position.index) for reader in readers(folder)]) != claimed:
                claimed, deadline = latest, time.monotonic() + TRUNCATION_TIMEOUT_S
            self._expects_truncation = time.monotonic() < deadline
            self._pause(RETRY_S)

    def _adopt_origin(self, source: Source) -> None:
        if self.position.index == 0:
            self._writer.meta.adopt_origin(*source.origin())

    def use_snapshot(self, source: Source | None) -> None:
        assert source is not None, "a journal has no snapshot beyond its end"
        folder = self._config.journal
        self._adopt_origin(source)
        with preventing_truncation(folder):
            _, first_index, values = copy_snapshot(source, self._writer.meta, self._config.key, self.position.index + 1)
            self.close()
            with closing(WriterLock(folder)), Meta(folder) as meta, NewSegments(meta, first_index) as segments:
                segments.append(values)
                segments.install()
                start_journal_at(meta, first_index)
        self._open()

    def close(self) -> None:
        self._stack.close()
