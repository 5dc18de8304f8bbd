"""Notices the changes to a cluster file. Every long-running reader of that file, member or client, uses this."""

import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, TypeVar

from seriatim._common.log import Log
from seriatim._common.text_files import read_text
from seriatim.cluster.config import ClusterConfig, MemberConfig, StandbyConfig, load_cluster
from seriatim.errors import ConfigError

T = TypeVar("T")
log = Log("seriatim.cluster")

POLL_INTERVAL_S = 0.25
"""Interval at which `current` reads the file. A file unmodified for this long counts as fully written."""


class ClusterFileWatch:
    """Tracks the newest valid version of `cluster`'s file. A version that changes the node `node_id` is ignored."""

    def __init__(self, cluster: ClusterConfig, node_id: int | None = None) -> None:
        self.cluster = cluster
        self.text = ""
        """The text of that version, once it has been read here."""
        self.allows_moves = False
        """True to accept a version that changes only the addresses of the node."""
        self._own = None if node_id is None else cluster.node(node_id)
        self._seen: bytes | str | None = None
        self._handled: bytes | str | None = None
        self._polled_at = time.monotonic()

    def current(self) -> ClusterConfig:
        """Return `cluster`, after a `poll` if one is due. Any thread may call it."""
        if time.monotonic() - self._polled_at >= POLL_INTERVAL_S:
            self._polled_at = time.monotonic()
            self.poll()
        return self.cluster

    def poll(self) -> None:
        """Read the file. Recent content applies once two calls have seen it, because a copy may be half written."""
        if (file := self.cluster.file) is None:
            return
        try:
            content, is_settled = file.read_bytes(), time.time() - file.stat().st_mtime >= POLL_INTERVAL_S
        except OSError as error:
            content, is_settled = str(error), False
        previous, self._seen = self._seen, content
        if content != self._handled and (is_settled or content == previous):
            self._handled = content
            self._load(file)

    def _is_own(self, node: MemberConfig | StandbyConfig) -> bool:
        local = ("id", "journal", "certificate", "key", "aeron_dir", "listen")
        is_moved = all(getattr(node, name, None) == getattr(self._own, name, None) for name in local)
        return node == self._own or (self.allows_moves and is_moved and type(node) is type(self._own))

    def _load(self, file: Path) -> None:
        try:
            text, cluster = read_text(file), load_cluster(file)
            if text != read_text(file):
                self._handled = None
                return
            if cluster.cluster_id != self.cluster.cluster_id:
                raise ConfigError(f"{file} names another cluster, which needs a restart")
            if self._own is not None and not any(map(self._is_own, cluster.nodes)):
                raise ConfigError(f"{file} changes or removes this node (id {self._own.id}), which needs a restart")
        except (ConfigError, OSError) as error:
            log.warning("cluster file change rejected", error=str(error))
            return
        self.text = text
        if cluster != self.cluster:
            self.cluster = cluster
            log.info("cluster file reloaded", members=[member.id for member in cluster.members])


class LiveView(Sequence[T]):
    """The items that `read` returns at each access. It keeps the last non-empty result."""

    def __init__(self, read: Callable[[], tuple[T, ...]]) -> None:
        self._read, self._items = read, read()

    def _current(self) -> tuple[T, ...]:
        self._items = self._read() or self._items
        return self._items

    def __iter__(self) -> Iterator[T]:
        return iter(self._current())

    def __len__(self) -> int:
        return len(self._current())

    def __getitem__(self, index: Any) -> Any:
        return self._current()[index]

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self._items!r})"


class ClusterView(LiveView[T]):
    """A live view of the items that `select` extracts from a cluster file."""

    def __init__(self, watch: ClusterFileWatch, select: Callable[[ClusterConfig], tuple[T, ...]]) -> None:
        self.watch, self._select = watch, select
        super().__init__(self._read_file)

    def _read_file(self) -> tuple[T, ...]:
        return self._select(self.watch.current())
