"""Follows a venue's commands or events from any position into the live stream, locally or remotely."""

from collections.abc import Callable, Sequence
from functools import partial
from inspect import signature
from pathlib import Path
from typing import Literal, ParamSpec

from seriatim._aliases import add_aliases
from seriatim._common.limits import CLIENT_TIMEOUT_S
from seriatim._common.virtual import VIRTUAL
from seriatim.auth._tls import resolve_ca
from seriatim.auth.keys import resolve_key
from seriatim.errors import ConfigError
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.event_log.reader import CommittedLog
from seriatim.recorder.follow.arguments import (
    SEQ_MAX,
    check_channels,
    check_connection,
    check_integer,
    check_sources,
    check_start,
)
from seriatim.recorder.follow.async_follower import AsyncFollower
from seriatim.recorder.follow.async_subscription import AsyncSubscription
from seriatim.recorder.follow.commands import COMMAND_ROW, Commands, SequencedCommand
from seriatim.recorder.follow.follower import Follower
from seriatim.recorder.follow.recorder_list import RecorderList
from seriatim.recorder.follow.remote import RemoteSource
from seriatim.recorder.follow.sources import FollowedSource, JournalSource, LogSource, ReplicaSource
from seriatim.recorder.follow.subscription import Subscription

__all__ = [
    "COMMAND_ROW",
    "AsyncFollower",
    "AsyncSubscription",
    "Commands",
    "Follower",
    "LogPosition",
    "SequencedCommand",
    "Subscription",
    "follow",
    "follow_async",
]

P = ParamSpec("P")


def follow(
    from_seq: int = 1,
    content: Literal["order", "events"] = "order",
    *,
    journal: Path | str | None = None,
    log: Path | str | None = None,
    channel: str | Sequence[str] | None = None,
    after: LogPosition | None = None,
    from_index: int = 0,
    epoch: int | None = None,
    behind_max: int | None = None,
    aeron_dir: str | None = None,
    response_channel: str | None = None,
    key: bytes = b"",
    key_file: Path | str | None = None,
    user: str = "",
    timeout_s: float = CLIENT_TIMEOUT_S,
    reconnect_s: float = 30.0,
    tls_ca_file: Path | str | None = None,
) -> Follower:
    """Stream the log's commands (`Commands`, `content="order"`) or their events (`Events`) from `from_seq` on, and then
    live.

    On the node's host pass its `journal`, a recorder's event `log`, or both. Commands are read from the journal. Events
    are read from the event log if given, and otherwise computed by a private engine. On other hosts pass the `channel`
    of a recorder's replay service, or those of a cluster's recorders: it fails over if one is unreachable, makes no
    progress or lacks the position. `recorders_of` in `seriatim.cluster.clients` keeps them in step with a cluster file.
    The stream arrives on `response_channel`, by default on the flow of the request, also through NAT.

    `key_file` (or `key`, as bytes) holds the operator's key, or the key of a `user` with the role `observe`. The replay
    service requires it, and a journal's overrides are authenticated with the operator's key. `tls_ca_file` holds the
    venue's certificate authority, and encrypts a UDP `channel`.

    `after`, in place of `from_seq`, is the `position` of an earlier follower. If a restore or the crash of a `relaxed`
    node has removed it from the history, LogRewound is raised, at once or as soon as the log shows it. A position from
    another journal raises FollowRefused.

    `from_index` is a position among the events of `from_seq`. `epoch` is the epoch in which the follower saw the
    previous seq; if the crash of a `relaxed` node has rolled that seq back, LogRewound is raised. `behind_max` is the
    lag in seqs above which FollowerBehind is raised.

    Raises ConfigError, PositionGone, LogRewound, NoAnswer, FollowRefused, and the errors of the journal and the event
    log. Iterating also raises FollowerBehind and Disconnected.
    """
    if content not in ("order", "events"):
        raise ConfigError(f"content is {content!r}; it must be 'order' or 'events'")
    from_seq, _, to_verify = position = check_start(from_seq, from_index, epoch, after, content)
    behind_max = None if behind_max is None else check_integer("behind_max", behind_max, 0, SEQ_MAX)
    check_sources(journal, log, channel)
    key, tls_ca = resolve_key(key, key_file), resolve_ca(None, tls_ca_file)
    timeouts = {"timeout_s": timeout_s, "reconnect_s": reconnect_s}
    check_connection({"response_channel": response_channel, "aeron_dir": aeron_dir, "user": user, **timeouts})
    source: FollowedSource
    if VIRTUAL.venue is not None:
        source = VIRTUAL.venue.reads.source(content, position, timeout_s, reconnect_s)
    elif channel is not None:
        settings = {"aeron_dir": aeron_dir, "egress": response_channel, "tls_ca": tls_ca, "user": user, "key": key}
        recorders = RecorderList.of_channels(check_channels(channel), reconnect_s, **settings)
        source = RemoteSource.following(recorders, content, position, timeout_s)
    elif content == "order":
        if journal is None:
            raise ConfigError("specify the journal to follow it on this host, or a recorder's channel")
        source = JournalSource(Path(journal), from_seq, to_verify, reconnect_s=reconnect_s)
    elif log is not None:
        source = LogSource(CommittedLog(Path(log)), *position, owned=True)
    elif journal is not None:
        source = ReplicaSource(Path(journal), *position, key=key, reconnect_s=reconnect_s)
    else:
        raise ConfigError("specify an event log or a journal to follow events locally, or a recorder's channel")
    return Follower(source, behind_max, after)


def _deferred(open_follower: Callable[P, Follower]) -> Callable[P, AsyncFollower]:
    def follow_async(*args: P.args, **kwargs: P.kwargs) -> AsyncFollower:
        """`follow` for asyncio, with the same arguments. Entering the result with `async with`, or iterating over it,
        opens the source and raises the errors of `follow`.
        """
        return AsyncFollower(partial(open_follower, *args, **kwargs))

    follow_async.__qualname__ = follow_async.__name__
    vars(follow_async)["__signature__"] = signature(open_follower).replace(return_annotation=AsyncFollower)
    return follow_async


follow_async = _deferred(follow)

add_aliases(globals())
