"""A service's stop condition is readable exactly when its loop has something to do."""

import select
import signal
import socket
from pathlib import Path

from seriatim._transport.control import local_processes
from seriatim.venue.runtime.reload import Reloader
from seriatim.venue.runtime.signals import stop_signals
from tests.waiting import TIMEOUT_S, wait_for


def test_requests_and_signals_wake_the_loop_and_polling_clears_them(tmp_path: Path):
    reloads = []
    with stop_signals() as stopped, Reloader("fix", str(tmp_path), lambda: reloads.append(1), files={}) as reloader:
        ended, poller = reloader.polling(stopped.is_set), select.poll()
        poller.register(ended, select.POLLIN)

        def has_ended_when_woken() -> bool:
            assert poller.poll(TIMEOUT_S * 1e3)
            return ended()

        def settle() -> None:
            """Another test's process may probe the socket at any time."""
            wait_for(lambda: not ended() and not poller.poll(0))

        [address] = [each.address for each in local_processes() if each.aeron_dir == str(tmp_path)]
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as operator:
            settle()
            operator.connect(address)
            assert not has_ended_when_woken()
            settle()
            operator.send(b'["reload", {}]')
            assert (has_ended_when_woken(), len(reloads)) == (False, 1)
        settle()
        signal.raise_signal(signal.SIGHUP)
        assert (has_ended_when_woken(), len(reloads)) == (False, 2)
        settle()
        signal.raise_signal(signal.SIGTERM)
        wait_for(has_ended_when_woken)
