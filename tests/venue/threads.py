"""A node and its recorder in this process."""

from collections.abc import Callable, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from queue import SimpleQueue
from threading import Event
from typing import Any, Self

from seriatim.config import NodeConfig, RecorderConfig
from seriatim.marketdata import PublisherConfig
from seriatim.marketdata.companion import CompanionPublisher
from seriatim.recorder import Recorder
from seriatim.sequencer.node import Node


class RecorderThread:
    """Runs a recorder during the context, with a companion `publisher` if there is one. Raises its error on exit."""

    def __init__(self, config: RecorderConfig, publisher: PublisherConfig | None = None) -> None:
        self._config, self._publisher_config, self._stopped = config, publisher, Event()
        self._actions = SimpleQueue[tuple[Callable[[], object], Future]]()

    def __enter__(self) -> Self:
        with ExitStack() as stack:
            if self._publisher_config:
                self.companion = stack.enter_context(CompanionPublisher(self._publisher_config))
                self.recorder = Recorder(self._config)
                self.companion.enter_host(stack, self.recorder, self._stopped.is_set)
            else:
                self.recorder = stack.enter_context(Recorder(self._config))
            run = stack.enter_context(ThreadPoolExecutor(1)).submit(self.recorder.run, self._should_stop)
            stack.callback(run.result)
            stack.callback(self._stopped.set)
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *exception: object) -> None:
        self._stack.__exit__(*exception)

    def between_cycles(self, action: Callable[[], object]) -> Future:
        """Have the recorder's thread run `action` between two duty cycles."""
        self._actions.put((action, done := Future()))
        return done

    def _should_stop(self) -> bool:
        while not self._actions.empty():
            action, done = self._actions.get()
            done.set_result(action())
        return self._stopped.is_set()


class ThreadedVenue:
    """A `node` on `folder`/journal and a `recorder_thread` on `folder`/log, which use the media driver in `aeron_dir`.
    Entering the context starts them. `settings` are fields of both configurations, and `node` of the node's alone.
    """

    def __init__(
        self,
        folder: Path,
        aeron_dir: str,
        *,
        is_recorded: bool = True,
        node: Mapping[str, Any] | None = None,
        **settings: Any,
    ) -> None:
        self.folder, self._is_recorded, self._node_settings = folder, is_recorded, node or {}
        self._settings = {"journal": folder / "journal", "aeron_dir": aeron_dir, **settings}

    def __enter__(self) -> Self:
        config = NodeConfig(own_driver=False, segment_bytes=2 << 20, **self._settings, **self._node_settings)
        with ExitStack() as stack:
            self.node = stack.enter_context(Node(config))
            if self._is_recorded:
                self.recorder_thread = stack.enter_context(self.new_recorder())
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *exception: object) -> None:
        self._stack.__exit__(*exception)

    def new_recorder(self, publisher: Mapping[str, Any] | None = None, **settings: Any) -> RecorderThread:
        """A recorder to start later, for a venue without `is_recorded`. With `publisher` settings it runs that too."""
        recorder = RecorderConfig(log=self.folder / "log", **self._settings | settings)
        if publisher is None:
            return RecorderThread(recorder)
        return RecorderThread(recorder, PublisherConfig(log=self.folder / "public", **self._settings, **publisher))
