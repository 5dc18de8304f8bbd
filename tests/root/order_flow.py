"""A client that sends orders throughout a procedure, and compares their acknowledgements with the journal."""

from collections import Counter
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from threading import Event
from typing import NamedTuple

from seriatim import Client, ClientConfig
from seriatim.engine import EventKind, event_values
from seriatim.errors import SeriatimError
from seriatim.journal.storage.bounds import journal_end, journal_start
from seriatim.schemas import OutcomeKind
from seriatim.tools.traders.base import BARRIER, TIMEOUT_S
from seriatim.tools.traders.python import new_order
from tests.bus.bus_help import stamped
from tests.waiting import wait_for

ACCOUNT = 7
INTERVAL_S = 0.01
IN_FLIGHT_MAX = 200


class Ack(NamedTuple):
    """An accepted order. Its client order id is its command number."""

    seq: int
    session: int
    number: int


class OrderFlow:
    """Sends 100 orders a second from a thread. They neither trade nor rest, so the drill's checks do not see them."""

    def __init__(self) -> None:
        self.acks: list[Ack] = []
        self._client: Client | None = None
        self._sending: Future[None] = Future()
        self._finishing, self._abandoned = Event(), Event()

    def start(self, config: ClientConfig) -> None:
        """Begin in a new session, and wait for its first acknowledgement."""
        assert self._client is None
        self._finishing.clear()
        self._abandoned.clear()
        self._client = Client(config)
        self._client.connect()
        pool = ThreadPoolExecutor(1)
        self._sending = pool.submit(self._send, self._client)
        pool.shutdown(wait=False)
        self._await_ack()

    def finish(self) -> None:
        """Wait for one more acknowledgement, then stop sending and wait for all orders in flight."""
        self._await_ack()
        self._finishing.set()
        self._sending.result(TIMEOUT_S)
        self.abandon()

    def abandon(self) -> None:
        """Stop sending and close the client, without waiting for the orders in flight."""
        client, self._client = self._client, None
        if client is not None:
            self._abandoned.set()
            wait([self._sending], 1)  # the thread may be waiting for a reconnect, which `close` ends
            client.config = replace(client.config, timeout_s=INTERVAL_S)  # shortens the wait in `close`
            with suppress(SeriatimError):
                client.close()
            with suppress(SeriatimError):
                self._sending.result(TIMEOUT_S)

    def forget_after(self, seq: int) -> int:
        """Drop the acks after `seq`, which a recovery has reported as lost, and return their count."""
        count, self.acks = len(self.acks), [ack for ack in self.acks if ack.seq <= seq]
        return count - len(self.acks)

    def check(self, journal: Path) -> None:
        """The journal must have each acknowledged order at its seq, and no order twice."""
        wait_for(lambda: journal_end(journal) >= max(self.acks).seq)
        first_seq, sessions = journal_start(journal), {ack.session for ack in self.acks}
        logged = [Ack(*command[:3]) for command in stamped(journal) if command.session in sessions and command.number]
        assert {ack for ack in self.acks if ack.seq >= first_seq} - set(logged) == set()
        assert max(Counter((each.session, each.number) for each in logged).values()) == 1

    def _await_ack(self) -> None:
        count = len(self.acks)
        wait_for(lambda: len(self.acks) > count or (self._sending.done() and self._sending.result()))

    def _send(self, client: Client) -> None:
        """Send orders and record their acks. A resent order may get an OUTCOME, plus its events if a recorder runs."""
        session, seqs, accepted = client.session, dict[int, int](), set[int]()
        while not self._abandoned.wait(INTERVAL_S):
            in_flight = client.next_number - 1 - len(seqs)
            if self._finishing.is_set():
                if not in_flight:
                    return
            elif in_flight < IN_FLIGHT_MAX:
                client.submit(new_order(client.next_number, BARRIER, ACCOUNT))
            for event in event_values(client.poll()):
                if event.kind in (EventKind.CANCELLED, EventKind.EVENTS_MISSED):
                    continue
                if event.kind == EventKind.ACCEPTED:
                    assert event.cl_ord_id not in accepted, event
                    accepted.add(number := event.cl_ord_id)
                else:
                    assert (event.kind, event.outcome) == (EventKind.OUTCOME, OutcomeKind.ACCEPTED), event
                    number = event.number
                if number not in seqs:
                    self.acks.append(Ack(event.seq, session, number))
                assert seqs.setdefault(number, event.seq) == event.seq, event
