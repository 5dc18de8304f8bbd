"""The replay service: streams commands and events to local and remote followers over Aeron.

A follower sends `Connect`, and replies to the `Challenge` with a `FollowRequest`. It then gets its own publication and
reads at its own pace, so a slow follower never affects another. Once it has caught up, the thread that executes the log
sends to it. A session that waits is left alone until it is woken, or its heartbeat is due.

Without a key, anyone who can reach the driver may follow. That is acceptable only for a venue without users, and only
the log shows whether it has any. A service without a key therefore sends only blocks that its replica has already
executed, and ends all sessions once the first user appears.

A client may send a query instead of a `FollowRequest`. `EventsRequest`, `OrdersRequest` and `CheckpointRequest` return
a session's events, live orders or checkpoint to anyone who may log on to it. `InstrumentsRequest` returns the
instruments to any user, and `NamedSessionsRequest` the user's own named sessions. `FixSessionsRequest` returns
the FIX sessions that the user may log on to, `GatewaySessionsRequest` a selection of those and the HTTP sessions,
and `FundsRequest`, `StatementRequest` and `OwnersRequest` the funds that it may see. `RepliesRequest` returns the
replies to the requests of sessions that the user may log on to, and `ServicesRequest` the services that it may see.
A disabled user is refused.
"""

import contextlib
import os
import time
from collections.abc import Callable
from functools import cache, partial

from seriatim._common.closeable import Closeable
from seriatim._common.limits import FOLLOWER_TERM_BYTES
from seriatim._common.log import Log
from seriatim._common.throttled_log import ThrottledLog
from seriatim._core import tls
from seriatim._transport.tunnel import TunnelBroken, TunnelEnd
from seriatim.aeron import Aeron, AeronError, Header, StorageSpaceError
from seriatim.auth._follow_proof import NO_CLUSTER, PROTOCOL_VERSION, has_valid_proof
from seriatim.auth.users import accepted_keys, key_of
from seriatim.client._instruments import LINKS_TRAILER
from seriatim.client._named_sessions import GATEWAYS_TRAILER, checksum_of, watch_trailer
from seriatim.config import FOLLOW_STREAM, IPC, RecorderConfig
from seriatim.journal import JournalError
from seriatim.journal.storage.bounds import journal_end
from seriatim.recorder.event_log.attribution import MARK
from seriatim.recorder.event_log.uncommitted import LogWithUncommitted
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.recorder.replay.access import REQUESTER_ROLES, may_follow
from seriatim.recorder.replay.bus_source import Subscriber
from seriatim.recorder.replay.checkpoint_source import CheckpointSource
from seriatim.recorder.replay.context import RecorderContext
from seriatim.recorder.replay.funds_source import FundsSource
from seriatim.recorder.replay.orders_source import OrdersSource
from seriatim.recorder.replay.owners_source import OwnersSource
from seriatim.recorder.replay.replies_source import RepliesSource
from seriatim.recorder.replay.response import Response
from seriatim.recorder.replay.services_source import ServicesSource
from seriatim.recorder.replay.session import SWEEP_INTERVAL_S, ReplaySession
from seriatim.recorder.replay.session_source import SessionSource
from seriatim.recorder.replay.statement_source import StatementSource
from seriatim.recorder.replay.table_source import ReadBarrier, TableSource, split_seq
from seriatim.recorder.replay.waits import Progress, Waits
from seriatim.schemas import (
    Boolean,
    Challenge,
    CheckpointRequest,
    CodecError,
    Connect,
    EventsRequest,
    FixSessionsRequest,
    FollowEnd,
    FollowRequest,
    FundsRequest,
    GatewaySessionsRequest,
    Instruments,
    InstrumentsOptions,
    InstrumentsRequest,
    NamedSessions,
    NamedSessionsRequest,
    OrdersRequest,
    OwnersRequest,
    RepliesRequest,
    Roles,
    ServicesRequest,
    StatementRequest,
    decode,
)
from seriatim.sequencer.service.admission import has_slot_for
from seriatim.sequencer.service.request_streams import LingeringStreams, subscribe_to_requests, trust
from seriatim.sequencer.service.response_channel import channel_to_peer

log = Log("seriatim.recorder")

REQUESTS_PER_CYCLE = 16
CHARGE_BYTES = FOLLOWER_TERM_BYTES // 2
"""Response streams are large, so a port admits only 32 streams that have not authenticated."""
LINGERING_MAX = 16
NO_SPACE = (
    "the recorder's media driver has no space in its directory for another follower. Stop an unneeded follower, or "
    "give the directory more memory (in a container: --shm-size)"
)
Query = (
    EventsRequest
    | OrdersRequest
    | OwnersRequest
    | InstrumentsRequest
    | NamedSessionsRequest
    | CheckpointRequest
    | FixSessionsRequest
    | StatementRequest
    | GatewaySessionsRequest
    | FundsRequest
    | RepliesRequest
    | ServicesRequest
)
RESPONSES_MAX_S = 0.25
"""Maximum time per duty cycle for query responses. Up to this limit, their budget equals the time that the rest of the
cycle took. With fixed time slices a busy recorder would starve the responses, and so delay logons.
"""
END_REFRESH_S = 1.0
"""While the recorder lags, the end of the journal is refreshed at this interval, and for each request."""
USERS_CHECK_INTERVAL_S = 1.0
"""Interval at which the idle sessions of disabled users are ended. Any other is checked whenever it gets data."""


def _wants_minimums(trailer: bytes) -> bool:
    try:
        return isinstance(options := decode(trailer), InstrumentsOptions) and options.minimums is Boolean.TRUE
    except CodecError:
        return False


class ReplayService(Closeable):
    """Serves commands and events to followers. A context manager; `do_work` does all the work and never blocks on a
    follower.
    """

    def __init__(
        self,
        aeron: Aeron,
        config: RecorderConfig,
        cluster_id: bytes,
        context: RecorderContext,
        *,
        certificate: tls.ServerCertificate | None,
    ) -> None:
        self._certificate = certificate
        self._context, self._replica, self._may_be_stale = context, context.replica, context.may_be_stale
        self._session_count = 0
        self._refuses_all = False
        """True if all followers are refused, because the venue has users and the recorder has no key."""
        self._aeron = aeron
        self._config = config
        self._cluster_id = cluster_id
        self._throttled_log = ThrottledLog("seriatim.recorder")
        self._event_log = LogWithUncommitted(config.log, context.committer.uncommitted)
        self._subscriptions = [subscribe_to_requests(aeron, each, FOLLOW_STREAM, CHARGE_BYTES) for each in config.serve]
        self._lingering = LingeringStreams(LINGERING_MAX)
        self._requests: list[tuple[int, bytes, bool]] = []
        self._followers: dict[int, ReplaySession] = {}
        self._active: dict[int, ReplaySession] = {}
        """The sessions that the next duty cycle serves."""
        self._waits = Waits(context.output, context.replica.release())
        self._journal_end = cache(partial(journal_end, config.journal))
        """Read at most once per duty cycle."""
        self.set_users(config)
        self._served_at = time.monotonic()
        self._sweep_at = self._users_check_at = 0.0
        self._end_seq, self._end_refresh_at = 0, 0.0

    @property
    def count(self) -> int:
        """Number of connected followers."""
        return len(self._followers)

    @property
    def has_unsent(self) -> bool:
        """True if messages wait for a follower's connection, quota or window."""
        return any(follower.has_unsent for follower in self._active.values())

    def set_users(self, config: RecorderConfig) -> None:
        """Accept the keys in `config`, and end the sessions that have lost their key, a role or a topic."""
        self._config = config
        self._roles_by_key: dict[str, dict[bytes, Roles]] = {}
        self._roles: dict[str, Roles] = {}
        self._read_topics = {user.name: user.read_topics for user in config.users}
        for name, key, roles in accepted_keys(config.users, config.key, config.retiring_key):
            self._roles_by_key.setdefault(name, {})[key] = self._roles[name] = roles
        for session_id, follower in self._followers.items():
            if follower.key is None or not follower.is_following or follower.is_ending:
                continue  # each further request is authenticated
            roles = self._roles_by_key.get(follower.user, {}).get(follower.key)
            if roles is None or not (follower.is_responding or self._may_follow(follower, follower.user)):
                log.warning("follower disconnected: its key, role or topic was revoked", user=follower.user)
                follower.end(FollowEnd.DENIED if roles is None else FollowEnd.NOT_ALLOWED)
                self._active[session_id] = follower

    def close_removed_segments(self) -> None:
        """Free the disk space of truncated segments that an earlier follower has read."""
        self._event_log.close_removed_segments()

    def do_work(self) -> bool:
        """Process requests and send to followers within their quotas. Return True if any work was done."""
        for subscription in self._subscriptions:
            subscription.poll(partial(self._enqueue, subscription.channel.startswith(IPC)), REQUESTS_PER_CYCLE)
        requests, self._requests = self._requests, []
        if not requests and not self._followers:
            return False
        self._journal_end.cache_clear()
        if requests:
            self._refuse_all_if_keyless()
        for session_id, data, is_ipc in requests:
            self._on_received(session_id, data, is_ipc=is_ipc)
            if session_id in self._followers:
                self._active[session_id] = self._followers[session_id]
        sent = self._serve(is_requested=bool(requests))
        self._served_at = time.monotonic()
        self._waits.arm()
        return bool(requests) or sent

    def _refresh_end(self, recorded_seq: int, *, is_requested: bool) -> None:
        if self._context.follower.is_caught_up:
            self._end_seq = max(self._end_seq, recorded_seq)
        elif is_requested or time.monotonic() >= self._end_refresh_at:
            self._read_journal_end()

    def _read_journal_end(self) -> None:
        self._end_refresh_at = time.monotonic() + END_REFRESH_S
        with contextlib.suppress(JournalError, OSError):  # a follower that reaches the damage gets the error
            self._end_seq = self._journal_end()

    def _serve(self, *, is_requested: bool) -> bool:
        """Serve the sessions that are active or woken, and all of them if a sweep is due."""
        context, now = self._context, time.monotonic()
        reached, has_detached = self._waits.take_woken()
        is_sweep = has_detached or now >= self._sweep_at
        if not (self._active or reached or is_sweep):
            return False
        state = self._replica.release().state()
        self._refresh_end(state.seq, is_requested=is_requested)
        self._refuse_all_if_keyless()
        woken = {session_id: self._followers[session_id] for session_id in reached}
        for session in woken.values():
            session.wake(is_reached=True)
        if is_sweep:
            woken |= self._sweep(Progress(state.epoch, state.time_ns, self._end_seq, not context.follower.is_caught_up))
        if any(each.follows_events for each in woken.values()):  # only then, because it ends a record early
            context.committer.collect()
        sessions, self._active = self._followers.copy() if is_sweep else self._active | woken, {}
        return self._send(sessions, None if self._config.key else state.index)

    def _sweep(self, progress: Progress) -> dict[int, ReplaySession]:
        """Check the live streams, the users and the other conditions of the waits. Return the sessions that it woke."""
        now, is_stalled, woken = time.monotonic(), self._is_stalled, {}
        self._sweep_at = now + SWEEP_INTERVAL_S
        if now >= self._users_check_at:
            self._users_check_at, is_disabled = now + USERS_CHECK_INTERVAL_S, cache(self._replica.is_disabled)
            for session in self._followers.values():
                _end_if_disabled(session, is_disabled)
        for session_id, session in self._followers.items():
            session.check_live(is_stalled=is_stalled)
            if session.wait is not None and session.wait.or_else(progress):
                session.wake(is_reached=False)
                woken[session_id] = session
        return woken

    @property
    def _is_stalled(self) -> bool:
        """True if execution has stopped, because the event log cannot be written."""
        return self._context.committer.is_blocked and self._context.committer.backlog.is_full()

    def _send(self, sessions: dict[int, ReplaySession], last_index: int | None) -> bool:
        """Serve these sessions, and then leave each one active, waiting, live or removed."""
        context, is_stale, is_stalled, sent = self._context, self._may_be_stale(), self._is_stalled, False
        responses = sum(each.is_responding and each.wait is None for each in sessions.values())
        share_s = min(time.monotonic() - self._served_at, RESPONSES_MAX_S) / max(responses, 1)
        for session_id, session in sessions.items():
            sent |= session.do_work(self._end_seq, last_index, is_stale=is_stale, response_s=share_s)
            # A recorder that catches up outruns a live stream, unless that selects only some messages.
            if context.follower.is_caught_up or (session.has_selection and not is_stalled):
                session.go_live(context, has_key=bool(self._config.key))
            self._waits.update(session_id, None if session.ended else session.wait)
            if session.ended:
                self._remove(session_id)
            elif session.has_unsent:
                self._active[session_id] = session
        return sent

    def _authorise(self, follower: ReplaySession) -> None:
        _end_if_disabled(follower, self._replica.is_disabled)
        self._refuse_all_if_keyless()

    def _refuse_all_if_keyless(self) -> None:
        """Without a key, end all sessions once the venue has users."""
        if self._config.key or self._refuses_all:
            return
        if (session_count := self._replica.release().state().sessions) != self._session_count:
            self._refuses_all = self._replica.release().has_users(self._session_count)
            self._session_count = session_count  # each new user has a new session
            if self._refuses_all:
                log.warning("followers are not served: the venue has users, and this recorder has no key (--key-file)")
                for follower in self._followers.values():
                    follower.end(FollowEnd.DENIED)
                self._active |= self._followers

    def _enqueue(self, is_ipc: bool, data: memoryview, header: Header) -> None:
        self._requests.append((header.session_id, bytes(data), is_ipc))

    def _on_received(self, session_id: int, data: bytes, *, is_ipc: bool) -> None:
        """Decrypt and dispatch a message. A follower's first message decides whether its connection uses TLS."""
        follower = self._followers.get(session_id)
        if follower is not None and follower.tunnel is not None:
            try:
                for request in follower.tunnel.decrypt(data):
                    self._on_request(session_id, request)
            except TunnelBroken:
                follower.ended = True
                self._refuse_tls(session_id, tls.BROKEN)
        elif follower is None and tls.is_packet(data):
            self._on_hello(session_id, data)
        elif self._config.require_tls and not is_ipc:
            self._refuse_tls(session_id, tls.REQUIRED)
        else:
            self._on_request(session_id, data)

    def _on_hello(self, session_id: int, hello: bytes) -> None:
        if self._certificate is None:
            self._refuse_tls(session_id, tls.NOT_OFFERED)
            return
        try:
            tunnel = tls.Tunnel.accept(self._certificate, hello)
        except ValueError:
            self._refuse_tls(session_id, tls.BROKEN)
        else:
            self._open(session_id, *tunnel.response_stream(), tunnel)

    def _refuse_tls(self, session_id: int, reason: str) -> None:
        self._throttled_log.warning("a follower was refused: its encryption is missing or invalid", reason=reason)
        self._reject(session_id, reason)

    def _on_request(self, session_id: int, data: bytes) -> None:
        try:
            message = decode(data)
            message.as_dict()  # fields decode lazily: force all of them here, where malformed input is caught
        except CodecError:
            return
        follower = self._followers.get(session_id)
        if isinstance(message, Connect):
            self._on_connect(session_id, message)
        elif follower is None or follower.is_following or not follower.nonce:
            return
        elif isinstance(message, FollowRequest):
            self._on_follow(follower, message, data[len(message.encode()) :])
        elif isinstance(message, Query) and self._admit(follower, message):
            response = self._response(message, *split_seq(data[len(message.encode()) :]))
            follower.respond(response, message.user or "", self._cluster_id)
        if follower is not None and follower.key is not None:
            trust(self._subscriptions, session_id)

    def _on_follow(self, follower: ReplaySession, request: FollowRequest, trailer: bytes) -> None:
        try:
            wanted, user = BusRequest.decode(trailer), request.user or ""
        except ValueError:
            follower.end(FollowEnd.UNSUPPORTED_VERSION)
            return
        may_log_on = partial(self._replica.may_log_on, user, is_gateway=self._is_gateway(user))
        follower.subscriber = None if wanted is None else Subscriber(wanted, may_log_on, user, self._replica)
        if self._admit(follower, request):
            self._start_stream(follower, request, attributed=trailer == MARK)

    def _is_gateway(self, user: str) -> bool:
        credentials = key_of(self._config.users, self._config.key, user)
        return credentials is not None and Roles.GATEWAY in credentials[1]

    def _response(self, request: Query, seq: int, trailer: bytes) -> Response:
        replica = self._replica
        barrier = ReadBarrier(self._journal_end, replica, self._may_be_stale, seq)
        if isinstance(request, RepliesRequest):
            name = request.user or ""
            may_log_on = partial(replica.may_log_on, name, is_gateway=self._is_gateway(name))
            collect = self._context.committer.collect
            return RepliesSource(
                self._event_log, collect, barrier, request, may_log_on, has_reservations=replica.has_reservations
            )
        if isinstance(request, OwnersRequest):
            return OwnersSource(replica, barrier, request, self._roles[request.user or ""])
        if isinstance(request, StatementRequest):
            return StatementSource(self._event_log, self._context, barrier, request, self._roles)
        if isinstance(request, FundsRequest):
            return FundsSource(replica, barrier, request, self._roles)
        if isinstance(request, OrdersRequest | CheckpointRequest | EventsRequest):
            return self._session_response(request, seq)
        return self._table_response(request, barrier, trailer)

    def _table_response(self, request: Query, barrier: ReadBarrier, trailer: bytes) -> Response:
        replica, table = self._replica, partial(TableSource, self._replica, barrier)
        if isinstance(request, ServicesRequest):
            return ServicesSource(replica, barrier, request.user or "", self._roles[request.user or ""])
        if isinstance(request, InstrumentsRequest):
            if _wants_minimums(trailer):
                return table(replica.listings_with_minimums, Instruments)
            return table(replica.linked_listings if trailer == LINKS_TRAILER else replica.listings, Instruments)
        name = request.user or ""
        if isinstance(request, NamedSessionsRequest):
            return table(partial(replica.named_sessions, name), NamedSessions)
        if isinstance(request, GatewaySessionsRequest):
            read = partial(replica.gateway_sessions, name, bytes(request.prefixes), is_gateway=self._is_gateway(name))
            has_rows = (
                (lambda rows: request.crc == checksum_of(rows)) if request.awaits_change is Boolean.TRUE else None
            )
            return table(read, NamedSessions, has_rows=has_rows)
        sessions = replica.gateway_sessions if trailer.startswith(GATEWAYS_TRAILER) else replica.fix_sessions
        read, is_watch = (
            partial(sessions, name, is_gateway=self._is_gateway(name)),
            len(trailer) > len(GATEWAYS_TRAILER),
        )
        has_rows = (lambda rows: trailer == watch_trailer(checksum_of(rows))) if is_watch else None
        return table(read, NamedSessions, has_rows=has_rows)

    def _session_response(self, request: OrdersRequest | CheckpointRequest | EventsRequest, seq: int) -> Response:
        name = request.user or ""
        is_allowed = partial(self._replica.may_log_on, name, request.session, is_gateway=self._is_gateway(name))
        if isinstance(request, OrdersRequest):
            return OrdersSource(self._context, request, is_allowed, seq)
        if isinstance(request, CheckpointRequest):
            return CheckpointSource(self._event_log, self._context, request, is_allowed)
        return SessionSource(self._event_log, self._replica, self._context.committer.collect, request, is_allowed)

    def _open(self, session_id: int, uri: str, stream_id: int, tunnel: tls.Tunnel | None) -> None:
        if self._config.require_tls and tunnel is None and not uri.startswith(IPC):
            self._refuse_tls(session_id, tls.REQUIRED)
            return
        if len(self._followers) >= 2 * self._config.followers_max or self._lingering.is_full:
            return  # slots free up as unauthenticated peers time out
        try:
            beyond_loopback = self._config.listen_beyond_loopback
            channel = channel_to_peer(
                self._subscriptions, session_id, uri, FOLLOWER_TERM_BYTES, beyond_loopback=beyond_loopback
            )
            publication = self._aeron.add_exclusive_publication(channel, stream_id)
        except AeronError as error:
            event = "a follower's channel cannot be opened"
            self._throttled_log.warning(event, channel=uri, error=str(error))
            if isinstance(error, StorageSpaceError):
                self._reject(session_id, NO_SPACE)
            return
        end = None if tunnel is None else TunnelEnd(tunnel, publication)
        self._followers[session_id] = ReplaySession(
            publication, end, self._config.follower_bytes_per_s, self._authorise
        )

    def _on_connect(self, session_id: int, connect: Connect) -> None:
        if session_id not in self._followers:
            self._open(session_id, connect.response_channel, connect.response_stream, None)
        follower = self._followers.get(session_id)
        if follower is None or follower.nonce:
            return
        follower.correlation_id, follower.nonce = connect.correlation_id, os.urandom(32)
        if connect.protocol_version != PROTOCOL_VERSION:
            follower.end(FollowEnd.UNSUPPORTED_VERSION)
        else:
            follower.send(Challenge(correlation_id=connect.correlation_id, nonce=follower.nonce).encode())

    def _reject(self, session_id: int, reason: str) -> None:
        """Report an error to a peer that has no response channel, by rejecting its image."""
        for subscription in self._subscriptions:
            if (image := subscription.image(session_id)) is not None:
                image.reject(reason)
                image.close()

    def _admit(self, follower: ReplaySession, request: FollowRequest | Query) -> bool:
        """True if the peer is authenticated, authorised and within the quota. Otherwise ends its session with the
        reason.
        """
        roles_by_key = self._roles_by_key.get(request.user or "", {})
        follower.is_query = not isinstance(request, FollowRequest)
        follower.key = next((key for key in roles_by_key if has_valid_proof(request, follower.nonce, key)), None)
        if self._refuses_all:
            follower.end(FollowEnd.DENIED)
        elif follower.key is None:
            self._throttled_log.warning("a follower was refused: wrong key for its user", user=request.user)
            follower.end(FollowEnd.DENIED)
        elif self._replica.is_disabled(request.user or ""):
            self._throttled_log.warning("a follower was refused: its user is disabled", user=request.user)
            follower.end(FollowEnd.NOT_ALLOWED)
        elif isinstance(request, FollowRequest) and not self._may_follow(follower, request.user or ""):
            self._throttled_log.warning("a follower was refused: it lacks the role `observe`", user=request.user)
            follower.end(FollowEnd.NOT_ALLOWED)
        elif isinstance(request, RepliesRequest) and not roles_by_key[follower.key] & REQUESTER_ROLES:
            self._throttled_log.warning("a follower was refused: it lacks the role `publish`", user=request.user)
            follower.end(FollowEnd.NOT_ALLOWED)
        elif not self._has_slot_for(request.user or "", is_query=follower.is_query):
            follower.end(FollowEnd.TOO_MANY)
        else:
            return True
        return False

    def _may_follow(self, follower: ReplaySession, user: str) -> bool:
        wanted = None if follower.subscriber is None else follower.subscriber.wanted
        return may_follow(wanted, self._roles[user], self._read_topics.get(user, ()))

    def _start_stream(self, follower: ReplaySession, request: FollowRequest, *, attributed: bool) -> None:
        if (request.cluster or NO_CLUSTER) not in (NO_CLUSTER, self._cluster_id):
            follower.end(FollowEnd.OTHER_JOURNAL)
        else:
            self._read_journal_end()
            self._context.committer.collect()
            follower.begin(request, self._config.journal, self._event_log, self._cluster_id, attributed=attributed)

    def _has_slot_for(self, user: str, *, is_query: bool) -> bool:
        """Queries have their own slots. Streams never end, and so would keep sessions from their missed events."""
        active_users = [it.user for it in self._followers.values() if it.is_following and it.is_query == is_query]
        return has_slot_for(user, active_users, self._config.followers_max)

    def _remove(self, session_id: int) -> None:
        follower = self._followers.pop(session_id)
        self._active.pop(session_id, None)
        if follower.is_evicted:
            log.warning("slow follower disconnected", next_seq=follower.next_seq)
        if follower.key is None:
            self._lingering.add()
        follower.close()

    def close(self) -> None:
        """Notify all followers that the service is stopping, and close."""
        for follower in self._followers.values():
            follower.end(FollowEnd.STOPPING, follower.next_seq)
            follower.do_work(self._end_seq)
            follower.close()
        self._followers.clear()
        self._active.clear()
        self._event_log.close()


def _end_if_disabled(follower: ReplaySession, is_disabled: Callable[[str], bool]) -> None:
    if follower.user and not follower.is_ending and is_disabled(follower.user):
        log.warning("follower disconnected: its user is disabled", user=follower.user)
        follower.end(FollowEnd.NOT_ALLOWED)
