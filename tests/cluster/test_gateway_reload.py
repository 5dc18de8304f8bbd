"""Gateways keep trading while their cluster commits the edits of their files."""

import json
import signal
import socket
from pathlib import Path

import pytest

from seriatim.cluster.config import load_cluster
from tests.cluster.credential_gateways import CredentialVenue, Gateway, client, key, secret
from tests.gateways.market_venue import open_socket
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


def test_a_reload_spares_a_user_s_other_keys_and_waits_for_members_in_the_background(tmp_path: Path):
    kept, gone = (key(name, 'user = "desk"') for name in ("kept", "gone"))
    with CredentialVenue(tmp_path) as venue, Gateway(venue, "http", kept + gone) as gateway:
        assert gateway.orders("kept", "gone") == [201, 201]
        with open_socket(gateway.port, "/trade?cancel_on_disconnect=0", secret("kept")) as trader:
            assert json.loads(trader.recv(TIMEOUT_S)) == {"ready": True}
            gateway.write(kept + key("last"))
            venue.reload()
            assert gateway.orders("kept", "gone") == [201, 401]
            assert trader.ping().wait(TIMEOUT_S)

        gateway.set_cut_off(True)
        with socket.create_server(load_cluster(gateway.file.with_suffix(".cluster")).member(3).address) as silent:
            silent.settimeout(TIMEOUT_S)
            wait_for(lambda: "cluster file reloaded" in str(gateway.timed_log()))
            gateway.write(kept)
            gateway.process.send_signal(signal.SIGHUP)
            with silent.accept()[0]:
                assert gateway.orders("kept") == [201]
                assert "has not confirmed" not in str(gateway.timed_log())
        wait_for(lambda: gateway.orders("last") == [401])


@pytest.mark.timeout(400)
def test_a_rotation_in_one_of_two_files_locks_nobody(tmp_path: Path):
    words = {"PLAIN": "PLAIN", "PINNED": "PINNED"}

    def tables() -> str:
        return "".join(client(name).replace(secret(name), secret(word)) for name, word in words.items())

    with (
        CredentialVenue(tmp_path) as venue,
        Gateway(venue, "fix", tables()) as first,
        Gateway(venue, "fix", tables()) as second,
    ):
        venue.admin("fix-client rotate PINNED", "commanded")
        words["PINNED"] = "commanded"
        first.write(tables())
        venue.reload()
        assert all(first.trades(*each) for each in words.items())
        words = {name: f"new-{name}" for name in words}
        for gateway in first, second:
            gateway.restart(tables())
            assert [gateway.trades(*each) for each in words.items()] == [True, True]
