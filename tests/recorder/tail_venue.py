"""A written journal, and recorders that lose their tail."""

import shutil
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from seriatim.config import RecorderConfig
from seriatim.engine import NewOrder, Side
from seriatim.recorder import Recorder
from tests.dataset.written_venue import INSTRUMENTS, OPERATOR, WrittenVenue
from tests.waiting import wait_for


class LosingRecorder(Recorder):
    """Commits only in `catch_up`. Closing it leaves the event log as a kill would."""

    commit_interval_s = 1e9


class TailVenue(WrittenVenue):
    """A venue with a first epoch, which the first recorder commits, and a plain copy of its journal."""

    def __init__(self, folder: Path, aeron_dir: str = "") -> None:
        super().__init__(folder / "journal")
        self.log, self._copy = folder / "log", folder / "copy"
        self.config = RecorderConfig(journal=self.folder, log=self.log, aeron_dir=aeron_dir or str(folder / "none"))
        with self.epoch():
            self.send(OPERATOR, INSTRUMENTS[0])
            self.trade(2)
        shutil.copytree(self.folder, self._copy)
        self.stored_seq, self._stored_numbers = self.seq, self._numbers.copy()

    @contextmanager
    def epoch(self, *, skip_to: int = 0) -> Iterator[None]:
        with super().epoch(skip_to=skip_to):
            self.log_on(OPERATOR, name="desk")
            yield

    def trade(self, count: int, recorder: Recorder | None = None) -> None:
        """Write orders, one per block. Every second one trades. `recorder` executes each by itself."""
        for _ in range(count):
            side = Side.BUY if self._numbers[OPERATOR] % 2 else Side.SELL
            self.send(OPERATOR, NewOrder(self.time_ns, 1, side, quantity=1, price=100))
            self.end_block()
            if recorder is not None:
                self.execute(recorder)

    def execute(self, recorder: Recorder) -> None:
        """Let the recorder reach the end of the journal."""
        wait_for(lambda: (recorder.do_work(), recorder.state.seq == self.seq)[1])

    @contextmanager
    def recorder(self) -> Iterator[Recorder]:
        with closing(LosingRecorder(self.config)) as recorder:
            recorder.start()
            if self.seq == self.stored_seq:
                recorder.catch_up()
            yield recorder

    def restore(self) -> None:
        """Return to the copy. Seqs and epochs then repeat."""
        shutil.rmtree(self.folder)
        shutil.copytree(self._copy, self.folder)
        self.seq, self._epoch, self._numbers = self.stored_seq, 1, self._stored_numbers.copy()
        self._logons[OPERATOR] = 1
