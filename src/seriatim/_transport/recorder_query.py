"""A question to a recorder, put again whenever the line to it breaks."""

import time
from collections.abc import Iterator
from typing import Any

import numpy as np

from seriatim._common.limits import NODE_SILENCE_S
from seriatim._core.crc import crc32c
from seriatim._transport.recorder_choice import RecorderChoice
from seriatim._transport.recorder_connection import LOOK_FOR_S, MakeRequest, RecorderLine, RecorderLines
from seriatim.aeron import AeronError
from seriatim.auth._follow_proof import Request
from seriatim.config import ClientConfig
from seriatim.errors import Disconnected, FollowRefused, NoAnswer, NoRecorder
from seriatim.schemas import CodecError, FollowEnd, FollowEnded, FollowPosition, decode

RETRY_PAUSE_S = 0.05
PAUSE_S = 0.0005
FINAL = {FollowEnd.DENIED, FollowEnd.NOT_ALLOWED, FollowEnd.UNSUPPORTED_VERSION, FollowEnd.FAILED}
"""A recorder that says so says it again."""


class Question:
    """Asks for `what`. `request` makes the question for each new line, and may ask for less than before.

    A recorder must answer within `patience_s`; if the client was told of none, one is looked for during `LOOK_FOR_S`.
    With `lines` it takes one of them, and gives it back when all is answered.

    Of several recorders it asks the next when one is gone, lacks the data, or lags because its member is down.
    """

    def __init__(
        self,
        config: ClientConfig,
        what: str,
        request: MakeRequest,
        patience_s: float,
        lines: RecorderLines | None = None,
    ) -> None:
        self._lines = lines
        self._config, self._what, self._request, self._patience_s = config, what, request, patience_s
        self._answers: list[tuple[Any, memoryview]] = []
        self._line: RecorderLine | None = None
        self._steps: Iterator[str] | None = None
        self._why = "none was looked for yet"
        self._step_at = self._heard_at = 0.0
        self._choice = RecorderChoice(config)
        self.begin()

    def begin(self) -> None:
        """Its patience begins now."""
        self._begun_at = time.monotonic()
        is_configured = self._config.recorder or self._config.recorders
        self._give_up_at = self._begun_at + (self._patience_s if is_configured else LOOK_FOR_S)

    def ask_by(self, config: ClientConfig) -> None:
        """Goes on another way, if it is another one."""
        if config is not self._config:
            self._config, self._choice = config, RecorderChoice(config)
            self.lose("it was asked another way")

    @property
    def is_asked(self) -> bool:
        """Whether a recorder has the question, and has not said that this was all."""
        return self._line is not None and self._steps is None

    @property
    def schema_version(self) -> int:
        """The schema version of the connected recorder; 0 without one."""
        return 0 if self._line is None else self._line.schema_version

    def poll(self) -> list[tuple[Any, memoryview]]:
        """Takes one step and never waits; gives the answers that have come, each with what stands behind it. Behind a
        FollowEnded there is none, and the next step asks anew. Raises NoRecorder."""
        now = time.monotonic()
        if now < self._step_at:
            return []
        try:
            if self._line is None or self._steps is not None:
                self._connect(now)
            elif self._line.poll():
                self._heard_at = now
            elif now - self._heard_at > NODE_SILENCE_S or not self._line.is_connected:
                self.lose("it is gone")
            if self._line is not None and self._choice.is_overdue(now, is_reached=self._line.is_reached):
                self.lose(f"the one on {self._line.channel} lags" if self.is_asked else self._why)
        except (AeronError, Disconnected) as error:
            self.lose(str(error))
        if now > self._give_up_at and not self.is_asked:
            raise self.given_up()
        answers, self._answers = self._answers, []
        return answers

    def _connect(self, now: float) -> None:
        if self._steps is None:
            channel = self._choice.channel
            if not channel:
                setting = (
                    "`recorder` of each member in the cluster file" if self._config.members else "ClientConfig.recorder"
                )
                self._why = f"this client has none ({setting})"
                raise self.given_up()
            self._line = self._lines.take() if self._lines is not None else None
            if self._line is not None:
                self._line.on_message = self._take
            else:
                self._line = RecorderLine.of_client(self._config, channel, self._take)
            self._steps = self._line.connecting(self._config.key, self._request)
        waits_for = next(self._steps, None)
        if waits_for is None:
            self._steps, self._heard_at = None, now
            self._give_up_at = max(self._give_up_at, self._begun_at + self._patience_s)
        else:
            self._why = waits_for

    def _take(self, data: memoryview) -> None:
        if self._line is None:
            return  # lost by what came before
        data = memoryview(bytes(data))  # it is valid during this call alone
        try:
            message: Any = decode(data)
        except CodecError:
            return
        self._give_up_at = time.monotonic() + self._patience_s  # it is there, and perhaps behind
        if isinstance(message, FollowPosition):
            return
        is_lacking = isinstance(message, FollowEnded) and message.reason in (FollowEnd.GONE, FollowEnd.FAILED)
        if is_lacking and self._choice.should_ask_others(self._line.channel):
            self.lose(f"the one on {self._line.channel} does not have them")
            return
        self._choice.on_response(self._line.channel)
        behind = data[message.encoded_length :]
        if isinstance(message, FollowEnded):
            is_complete = message.reason is FollowEnd.COMPLETE
            self._free() if is_complete else self.lose(f"it has said {message.reason.name.lower()}")
        elif crc32c(behind) != message.crc:
            self.lose("what it sent was damaged")
            return
        self._answers.append((message, behind))

    def _free(self) -> None:
        """All was answered."""
        if self._lines is not None and self._line is not None:
            self._lines.give(self._line)
            self._line = None
        self.close()

    def lose(self, why: str) -> None:
        """Nothing more comes over this line: the next step begins anew, in a moment."""
        if self._line is not None:
            self._choice.on_failure(self._line.channel)
        self.close()
        self._why = why
        self._step_at = time.monotonic() + RETRY_PAUSE_S

    def given_up(self) -> NoAnswer:
        """What to raise when there is no more time."""
        if self.is_asked:
            return NoAnswer(f"the recorder has not come so far yet as to tell {self._what}")
        self.close()
        return NoRecorder(f"a recorder tells {self._what}, and {self._why}. Start one: seriatim recorder")

    def refused(self, reason: FollowEnd) -> FollowRefused:
        """What to raise when a recorder gives such a reason."""
        return FollowRefused(f"a recorder does not tell {self._what}: {reason.name.lower()}", reason)

    def close(self) -> None:
        """Lets go of the recorder; `poll` goes on over another line."""
        self._steps = None
        if self._line is not None:
            self._line.close()
            self._line = None


def ask_for_rows(config: ClientConfig, what: str, request: MakeRequest, row: np.dtype) -> tuple[Any, np.ndarray]:
    """Waits for an answer in pieces; gives the head of the last one, and all rows. Raises FollowRefused, and
    NoRecorder or NoAnswer after `config.timeout_s`."""
    pieces: list[np.ndarray] = []

    def begin(correlation_id: int, proof: bytes) -> Request:
        pieces.clear()  # over a new line all of them come again
        return request(correlation_id, proof)

    question, until = Question(config, what, begin, config.timeout_s), time.monotonic() + config.timeout_s
    try:
        while True:
            for head, data in question.poll():
                if isinstance(head, FollowEnded):
                    if head.reason is not FollowEnd.STOPPING:
                        raise question.refused(head.reason)
                elif head.row_bytes != row.itemsize:
                    question.lose("it speaks another version")
                else:
                    pieces.append(np.frombuffer(data, row))
                    if not head.rows_left:
                        return head, np.concatenate(pieces)
            if time.monotonic() > until:
                raise question.given_up()
            time.sleep(PAUSE_S)
    finally:
        question.close()
