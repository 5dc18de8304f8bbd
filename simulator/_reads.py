"""Queries and streams over simulated links. The production reader core runs them against the simulated recorders."""

import asyncio
from collections.abc import Callable
from contextlib import closing, suppress
from typing import Generic, NamedTuple, NoReturn, TypeVar, cast

from seriatim._common.virtual import not_simulated
from seriatim._core import client as real
from seriatim._core import simulator as core
from seriatim._transport.read_values import StateFields, StreamOutput
from seriatim._transport.recorder_query import RecorderQuery, Response
from seriatim.client._funds import funds_form, read_response
from seriatim.client._session import BaseClient, LastEvent, SessionOrders
from seriatim.client._session_orders import orders_query, read_orders
from seriatim.config import ClientConfig
from seriatim.engine import Funds
from seriatim.errors import Disconnected, SeriatimError
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.event_log.record import Events
from seriatim.recorder.follow.arguments import check_start
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.recorder.follow.recorder_list import RecorderList
from seriatim.recorder.follow.remote import RemoteSource

T = TypeVar("T")
POLL_S = 0.001
"""The interval at which a task polls its query."""
INGRESS = "aeron:udp?endpoint=simulated:1"


class ReaderLink:
    """A link without sessions. It stands in for a `RecorderConnectionPool` and a `RecorderList`."""

    def __init__(self, venue: core.Venue, on_alarm: Callable[[], None], timeout_s: float, reconnect_s: float) -> None:
        self.core = core.Link(venue, venue.add_reader(timeout_s, reconnect_s), on_alarm)
        self.config = ClientConfig(ingress=INGRESS, timeout_s=timeout_s, reconnect_s=reconnect_s)
        self.core.open()

    @property
    def link(self) -> real.Link:
        """The native link, which has the methods that reads use."""
        return cast("real.Link", self.core)

    def link_for(self, config: ClientConfig) -> real.Link:  # noqa: ARG002
        return self.link

    def follow_settings(self) -> None:
        """Do nothing: they never change."""

    def close(self) -> None:
        with suppress(SeriatimError):  # the venue has ended
            self.core.close()

    def ask_for_seq(self) -> "real.Read[StateFields]":
        """Begin to ask the node or the leader for the end of the log."""
        return self.core.READ.state(self.link, 'the end of the log, for the start "now"', "", self.config.timeout_s)


class SessionLink(NamedTuple):
    """The link of a client that is logged on, as the `LinkSource` of its queries."""

    link: real.Link

    def link_for(self, config: ClientConfig) -> real.Link:  # noqa: ARG002
        return self.link


class Query(Generic[T]):
    """A query that begins when its result is needed, and the decoder of its response."""

    def __init__(self, query: RecorderQuery, decode: Callable[[Response], T]) -> None:
        self._query, self._decode = query, decode

    def result(self) -> T:
        """Let virtual time pass until the response is complete."""
        return self._decode(self._query.result())

    async def wait(self) -> T:
        """Like `result`, while other tasks run."""
        with closing(self._query):
            while (response := self._query.poll()) is None:
                await asyncio.sleep(POLL_S)
        return self._decode(response)


def query_orders(client: BaseClient, other_link: Callable[[], ReaderLink]) -> Query[SessionOrders]:
    """The query of `Client.orders`. A closed client uses the `other_link`."""
    config, pool = _route(client, other_link)
    return Query(orders_query(config, client.session, LastEvent(*client._session.last_known_event), pool), read_orders)


def query_funds(client: BaseClient, other_link: Callable[[], ReaderLink], *, all_owners: bool) -> Query[Funds]:
    """The query of `Client.funds`. A closed client uses the `other_link`."""
    if not client.session:
        raise Disconnected("this client has no session yet; call connect() first")
    config, pool = _route(client, other_link)
    form = funds_form("", session=client.session, tenant=client._claim.tenant, all_owners=all_owners)
    query = RecorderQuery(config, "the funds", [form], pool, asks_node=client._asks_node())
    return Query(query, lambda response: read_response(bytes(response.payload)))


def _route(client: BaseClient, other_link: Callable[[], ReaderLink]) -> tuple[ClientConfig, ReaderLink | SessionLink]:
    config = ClientConfig(ingress=INGRESS, timeout_s=client.config.timeout_s)
    return config, other_link() if client._session.is_closed else SessionLink(client._link.core)


class SimulatedSource(RemoteSource):
    """A stream from the simulated recorders. Its creator waits for the opening."""

    @property
    def read(self) -> "real.Read[StreamOutput]":
        """The native stream."""
        return self._read

    def _await_opening(self) -> None:
        pass

    def open(self) -> None:
        """Let virtual time pass until a recorder has accepted the start."""
        super()._await_opening()

    def has_opened(self) -> bool:
        """Poll for that, without waiting. The first output of a stream is its opening."""
        return self._read.poll() is True

    def fileno(self) -> NoReturn:
        raise not_simulated("wait for a follower's descriptor", "use follow_async")


class StreamReader:
    """A `BusReader` that never waits."""

    def __init__(self, source: SimulatedSource) -> None:
        self.source, self.close = source, source.close

    @classmethod
    def start(cls, link: ReaderLink, from_seq: int, after: LogPosition | None, wanted: BusRequest) -> "StreamReader":
        """Begin a subscriber's stream, which does not own its `link`."""
        start = check_start(from_seq if after is None else 1, 0, None, after, "events")
        return cls(SimulatedSource.subscribing(link.config, start, wanted, cast("RecorderList", link)))

    @property
    def journal_id(self) -> str:
        return self.source.origin[0]

    @property
    def read_position(self) -> LogPosition | None:
        return self.source.read_position

    def wait(self, timeout_s: float) -> Events | None:  # noqa: ARG002
        while (batch := self.source.poll()) is not None and not len(batch):
            pass
        return cast("Events | None", batch)

    def stop(self) -> None:
        """Do nothing: it has no wait to end."""
