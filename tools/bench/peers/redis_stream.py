"""A Redis stream on a new server, which flushes its append-only file before each response."""

import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from seriatim.tools.bench.peers import RUN_S, PeerUnavailableError
from seriatim.venue.runtime.scratch import scratch_folder

OPTIONS = "--port", "0", "--appendonly", "yes", "--appendfsync", "always"
NO_BACKGROUND_WORK = "--save", "", "--auto-aof-rewrite-percentage", "0"
POLL_S = 0.01


class RedisStream:
    """A client of the stream."""

    def __init__(self, client: Any, library: str) -> None:
        self._client = client
        self.description = f"Redis {client.info('server')['redis_version']}, {library}"

    def add(self, batches: Iterable[list[bytes]]) -> None:
        """Send each batch as one pipeline. `execute_command` is faster than `xadd`."""
        pipeline = self._client.pipeline(transaction=False)
        queue = pipeline.execute_command
        for batch in batches:
            for payload in batch:
                queue("XADD", b"bench", b"*", b"p", payload)
            pipeline.execute()

    def disk_bytes(self) -> int:
        """The size of the append-only file."""
        return self._client.info("persistence")["aof_current_size"]


@contextmanager
def redis_stream(folder: Path) -> Iterator[RedisStream]:
    """Run `redis-server` on a Unix socket, with its files in `folder`. Raises PeerUnavailableError."""
    try:
        import redis.utils  # noqa: PLC0415 - optional
    except ImportError:
        raise PeerUnavailableError("it needs redis-py: pip install redis hiredis") from None
    if (program := shutil.which("redis-server")) is None:
        raise PeerUnavailableError("it needs redis-server")
    library = f"redis-py {redis.__version__} {'with' if redis.utils.HIREDIS_AVAILABLE else 'without'} hiredis"
    with ExitStack() as stack:
        data = stack.enter_context(scratch_folder("redis-", folder))
        socket = Path(stack.enter_context(tempfile.TemporaryDirectory()), "socket")  # its path must be short
        command = [program, *OPTIONS, *NO_BACKGROUND_WORK, "--dir", str(data), "--unixsocket", str(socket)]
        log = stack.enter_context((data / "log").open("w"))
        server = stack.enter_context(subprocess.Popen(command, stdout=log, stderr=log))
        stack.callback(server.kill)
        deadline_s = time.monotonic() + RUN_S
        while "ready to accept connections" not in (text := Path(log.name).read_text()).lower():
            if server.poll() is not None or time.monotonic() > deadline_s:
                raise PeerUnavailableError(f"redis-server did not start: {' '.join(text.splitlines()[-1:])}")
            time.sleep(POLL_S)
        try:
            with redis.Redis(unix_socket_path=str(socket), socket_timeout=RUN_S) as client:
                yield RedisStream(client, library)
        except redis.RedisError as error:
            raise PeerUnavailableError(f"Redis has failed: {error}") from error
