"""The blocking client."""

from collections.abc import Callable, Iterable, Iterator
from contextlib import closing
from typing import Self

import numpy as np

from seriatim.client._commands import AnyCommand, check_rows
from seriatim.client._messages import Payload, SequencedMessage
from seriatim.client._outcome import Outcome
from seriatim.client._publishing import (
    acknowledge_request,
    acknowledged_seq,
    check_payloads,
    encode_message,
    open_batch,
    publish_all,
    take_reply,
)
from seriatim.client._session import (
    EVENTS_MAX,
    NO_EVENTS,
    BaseClient,
    LastEvent,
    SessionOrders,
    events_of,
    raise_or_attach,
)
from seriatim.client._session_orders import live_orders
from seriatim.config import check_time
from seriatim.engine import Balance, Customer, EventArray, Funds
from seriatim.errors import OutcomeUnknown


class Client(BaseClient):
    """One session on a venue: it sends commands and receives events. As a context manager it connects and closes.

    It numbers its commands and resends the unanswered ones after a reconnect, so that each is executed exactly once.
    Events missed while disconnected are fetched from a recorder and delivered first; if no recorder has them, a row of
    kind `EVENTS_MISSED` gives their count. A background thread keeps the logon alive and sends the commands while the
    program does something else.

    Any thread or signal handler may use it, and an interrupted call loses no event. A forked child gets UsedAfterFork.

    Args:
        config: The venue and the user; by default a node on this machine.
        session: The id of a session to resume, or 0 for a new one.
        instance: 64 bits that identify this client. With the session and instance of an earlier client it resumes that
            client's logon, and is refused (LogonRefused) if another client has logged on since.
        last_event: The `last_event` of the session's previous client. Without it only new events arrive.
        name: Finds the user's session of this name, or creates it.
        on_behalf_of: The user who owns the session; needs the role `gateway`.
        yields: Be refused (LogonRefused) while another client is logged on to the session, instead of taking it over.
        tenant: A gateway's label for a client without a user. The session belongs to that tenant permanently.
        client_tag: 16 bytes that the venue stores with the session, for a gateway to recognise its client by.
    """

    def __enter__(self) -> Self:
        self.connect()
        return self

    def __exit__(
        self,
        _type: type[BaseException] | None = None,
        pending: BaseException | None = None,
        *_: object,
    ) -> None:
        try:
            self.close()
        except OutcomeUnknown as error:
            raise_or_attach(error, pending)

    def connect(self) -> None:
        """Connect and log on. After `close`, this logs on to the same session again.

        Raises NoAnswer if no node responds in time, Disconnected without a media driver, LogonRefused, and ConfigError
        if it is connected already.
        """
        request = self._log_on()
        try:
            request.finish()
        except BaseException:
            self._link.close()
            raise

    def close(self) -> None:
        """Wait until the node has all commands, and disconnect. The session and its orders remain, and `poll` still
        returns the events that have arrived.

        Raises OutcomeUnknown, after disconnecting, if some are unconfirmed after `timeout_s` and no earlier error has
        reported them. If it is interrupted, it disconnects and logs them, and the next `close` raises that error. In a
        forked child it does nothing.
        """
        self._close_blocking()

    def send(self, commands: np.ndarray) -> int:
        """Send rows of a COMMAND array until the window is full or the venue throttles this session, and return how
        many. Poll to make room for the rest:

            sent = 0
            while sent < len(commands):
                sent += client.send(commands[sent:])
                events = client.poll()

        Row i gets number `next_number` + i. The `session` column is ignored. It waits only for a reconnect. Raises
        TypeError for another kind of array, and ValueError for a row that is not a trader's command.
        """
        check_rows(commands)
        rows = np.require(commands, requirements=["C", "A"])
        while (count := self._session.send(rows)) is None:
            self._session.logged_on().finish()
        return count

    def submit(
        self,
        message: AnyCommand,
        *,
        key: str | bytes | None = None,
        key_life_s: float | None = None,
        next_in: int | None = None,
    ) -> int:
        """Send one command and return its number. It waits only for a reconnect, or while the window is full or the
        session is throttled; then it raises NoAnswer after `timeout_s`.

        The venue remembers `key` for `key_life_s`; by default for a day, or as its operator has set. The same command
        with the same key is not executed again, but gets a row of kind `OUTCOME`; another command with that key is
        rejected (`KEY_REUSED`). `next_in` is the sequence number that a gateway expects next from its own client.
        """
        request = self._session.command(message, key, key_life_s, next_in, False)
        request.finish()
        return request.number

    def call(
        self,
        message: AnyCommand,
        *,
        key: str | bytes | None = None,
        key_life_s: float | None = None,
        next_in: int | None = None,
    ) -> EventArray:
        """Send one command like `submit`, wait for its response, and return its events or its outcome. Raises
        OutcomeUnknown, with this command's number, after `timeout_s` without an event.

        Other events are kept for `poll`, as are the command's own events if the call is interrupted.
        """
        return events_of(self._session.command(message, key, key_life_s, next_in, True))

    def publish(
        self, topic: str, payload: Payload, *, key: str | bytes | None = None, key_life_s: float | None = None
    ) -> int:
        """Publish a message, wait for its ack, and return its seq. It needs the role `publish`.

        A message that this session has already published under `key` is not published again, and returns its first
        seq. To repeat one after a restart of the program, give the client a `name`.

        Raises ValueError for a topic above 64 bytes or a payload above 16,000, CommandRejected, and the errors of
        `call`.
        """
        return acknowledged_seq(self.call(encode_message(topic, payload), key=key, key_life_s=key_life_s))

    def publish_many(
        self,
        topic: str,
        payloads: Iterable[Payload],
        *,
        key: str | bytes | None = None,
        key_life_s: float | None = None,
    ) -> int:
        """Publish messages in order without waiting for each ack, then wait for all. Return the last seq, or 0 if
        there are no payloads. Other events are kept for `poll`.

        Each payload is sent when the iterable yields it, with at most 8 MiB unacknowledged. A batch is not atomic: an
        error on the way becomes a PublishIncomplete with the counts, and a KeyboardInterrupt gets them as a note.

        Repeated with the same `key` and payloads, a batch publishes only the messages that the log lacks. Each message
        then takes one key of the user's quota for `key_life_s`. A failover needs no key.
        """
        check_payloads(payloads, Iterable)
        with open_batch(self._session, topic, key, key_life_s) as batch:
            return publish_all(batch, payloads)

    def request(
        self, topic: str, payload: Payload, *, timeout_s: float | None = None, key: str | bytes | None = None
    ) -> SequencedMessage:
        """Publish a message like `publish`, and return the first reply to it.

        Raises NoAnswer if there is none `timeout_s` after the ack; by default `config.timeout_s`. Repeated with the
        same `key` in the same session, it publishes nothing and returns the reply to the first request.
        """
        check_time("timeout_s", timeout_s := self._timeout(timeout_s))
        message = encode_message(topic, payload)
        if self._virtual is not None and self._virtual.is_backtest:
            return self._virtual.reads.blocking_reply(self, topic, self.publish(topic, payload, key=key), timeout_s)
        with closing(self._session.expect_reply(topic)) as reply:
            acknowledge_request(reply, self.call(message, key=key))
            reply.wait(timeout_s)
            return take_reply(reply, topic, timeout_s)

    def wait(self, timeout_s: float) -> bool:
        """Wait up to `timeout_s` for events, and return True if `poll` has some. The wait also ends when a throttled
        session may send again. Raises the same errors as `poll`.
        """
        return self._session.events(EVENTS_MAX, timeout_s, False).wait()

    def events(
        self, until: Callable[[EventArray], bool] | None = None, timeout_s: float | None = None
    ) -> Iterator[EventArray]:
        """Yield batches of events until `until(batch)` is true, or none has come for `timeout_s` while logged on."""
        while (batch := events_of(self._session.events(EVENTS_MAX, self._timeout(timeout_s), True))) is not NO_EVENTS:
            yield batch
            if until is not None and until(batch):
                return

    def wait_all(self) -> EventArray:
        """Wait until every command has its response, and return the events received. Raises OutcomeUnknown."""
        return events_of(self._session.all_responses())

    def outcome(self, number: int, timeout_s: float | None = None) -> Outcome:
        """Ask the log for the outcome of a command that got no response (OutcomeUnknown). The result is final: a
        command that is not executed by then never will be.

        Other events are kept for `poll`; after a reconnect the outcome may be among them once more. Raises ValueError
        for an unused number, OutcomeForgotten if the response was acknowledged and no error had named the command, and
        OutcomeUnknown after `timeout_s`.
        """
        return self._outcome_of(events_of(self._query_outcome(number, timeout_s)))

    def orders(self) -> SessionOrders:
        """Return the session's live orders from a recorder, as of this client's last event or a later one.

        Raises NoRecorder if there is no recorder, and NoAnswer if the recorder does not reach that event in time.
        """
        if self._virtual is not None:
            return self._virtual.reads.blocking_orders(self)
        last_known = LastEvent(*self._session.last_known_event)
        return live_orders(self._link.config, self.session, last_known, self._link)

    def balances(self) -> tuple[Balance, ...]:
        """Return the wallets of the session's owner from a recorder, after all that the venue has acknowledged.

        Raises NoRecorder or NoAnswer like `orders`, and FollowRefused if the recorder is too old.
        """
        return self._funds(all_owners=False).balances

    def funds(self, owner: str | None = None) -> Funds:
        """Like `balances`, with the assets, funded instruments, fees and pending withdrawals. The operator and the
        roles `treasury`, `administer` and `observe` get those of all owners, and the sources of transfers. They can
        also ask for one `owner`, spelled as in a `Deposit`, which raises ConfigError if that is unknown.
        """
        return self._funds(all_owners=True) if owner is None else self._funds_of(owner)

    def customers(self, name: str | None = None) -> tuple[Customer, ...]:
        """Return all customers by name, or only the one with this name if it exists. Roles and errors are as for the
        `funds` of all owners.
        """
        return self._customers(name)

    def _funds(self, *, all_owners: bool) -> Funds:
        if self._virtual is not None:
            return self._virtual.reads.blocking_funds(self, all_owners)
        return self._funds_query(all_owners=all_owners)()
