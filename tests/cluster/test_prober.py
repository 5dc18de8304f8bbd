"""The failure detector's probes, on a loopback connection."""

import socket
from contextlib import suppress

from seriatim._core.member import Prober


def test_a_prober_reports_unacknowledged_bytes_and_the_end_of_its_connection():
    with socket.create_server(("127.0.0.1", 0)) as listener, socket.create_connection(listener.getsockname()) as own:
        with listener.accept()[0] as peer:
            assert Prober().probe(own.fileno(), 2, 100) in (0, 1)
            assert set(peer.recv(100)) == {0}
            with suppress(BlockingIOError):
                while True:  # closes the peer's window, after which its kernel acknowledges no more
                    own.send(bytes(1 << 16), socket.MSG_DONTWAIT)
            assert (Prober().probe(own.fileno(), 2, 1) or 0) > 100
        assert Prober().probe(own.fileno(), 2, 100) is None
