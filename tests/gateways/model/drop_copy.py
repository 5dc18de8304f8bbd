"""A drop copy of all FIX traders. The copies are compared with the traders' reports, which the model has checked."""

import time
from collections.abc import Sequence
from contextlib import suppress

from seriatim.errors import Disconnected, NoAnswer
from seriatim.gateways.fix.message import Message
from tests.gateways.deployment import log_on
from tests.gateways.model.choices import Choices
from tests.gateways.model.fix_client import ENVELOPE, ModelFixClient, PipeliningClient
from tests.gateways.model.fix_firm import MIFID_ROLE
from tests.gateways.model.history import History, Mismatch
from tests.waiting import TIMEOUT_S

COMMON_TAGS = 1, 6, 11, 14, 17, 31, 32, 37, 38, 41, 44, 54, 55, 60, 128, 151
"""The fields that are the same in every FIX version."""
NO_PARTIES = dict.fromkeys((447, 448, 452, 453), "")


class DropCopy:
    """A FIX 4.4 session that is often disconnected."""

    def __init__(self, port: int, traders: Sequence[ModelFixClient], choices: Choices, history: History) -> None:
        self._port, self._traders, self._choices, self._history = port, traders, choices, history
        self._copies: dict[str, Message] = {}
        self._client = self._new_client(reset=True)
        log_on(self._client)

    def act(self) -> None:
        """Catch up. Then sometimes disconnect, with or without a sequence reset at the next logon."""
        self._catch_up()
        if self._choices.uses("absences", 0.5):
            self._client.disconnect()
            if self._choices.uses("resets", 0.5):
                self._client = self._new_client(reset=True)

    def end_day(self) -> None:
        """Disconnect. The next logon has MsgSeqNum (34) 1 and no ResetSeqNumFlag (141)."""
        self._client.disconnect()
        self._client = self._new_client(reset=False)

    def finish(self) -> None:
        """Check that the copies are exactly the traders' reports, in the order of each session."""
        self._catch_up()
        for message in self._client.log_out(TIMEOUT_S):
            self._add(message)
        for trader in self._traders:
            copies = [self._copies.pop(exec_id) for exec_id in list(self._copies) if exec_id in trader.reports]
            for report, copy in zip(trader.reports.values(), copies, strict=True):
                tags = {tag for tag, _ in report.fields} - ENVELOPE if report[8] == copy[8] else COMMON_TAGS
                wanted = {tag: report.get(tag) for tag in tags} | {115: trader.sender, 797: "Y"}
                wanted |= NO_PARTIES if report.get(452) == MIFID_ROLE else {}
                if any(copy.get(tag) != value for tag, value in wanted.items()):
                    raise Mismatch(f"expected a copy of {report}\nand received {copy}")
                self._history.checked["FIX drop copy"] += 1
        if self._copies:
            raise Mismatch(f"no trader has received the originals of {list(self._copies)}")

    def _catch_up(self) -> None:
        missing = {exec_id for trader in self._traders for exec_id in trader.reports} - self._copies.keys()
        deadline = time.monotonic() + TIMEOUT_S
        while missing:
            if time.monotonic() > deadline:
                raise Mismatch(f"the drop copy lacks {sorted(missing)}")
            try:
                with suppress(NoAnswer):
                    missing.discard(self._add(self._client.receive(TIMEOUT_S)))
            except Disconnected:
                log_on(self._client)

    def _add(self, message: Message) -> str:
        if message.kind != "8" or (message[17] in self._copies and message.get(97) != "Y"):
            raise Mismatch(f"the drop copy received a duplicate, or no report: {message}")
        self._copies.setdefault(message[17], message)
        return message[17]

    def _new_client(self, reset: bool) -> PipeliningClient:
        settings = {"heartbeat_s": 0, "timeout_s": TIMEOUT_S, "reset": reset}
        return PipeliningClient("127.0.0.1", self._port, sender="AUDIT", target="SERIATIM", **settings)
