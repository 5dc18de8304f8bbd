"""The fees of a venue file, through restarts and reloads of `seriatim up`."""

from pathlib import Path

import pytest

from tests.cluster.hosts import Hosts, request
from tests.command_line import output_of, run_main
from tests.waiting import wait_for

pytestmark = pytest.mark.system

VENUE = """
asset = {{ B.decimals = 0, Q.decimals = 0 }}
instrument.BQ = {{ tick-size = 1, lot-size = 1, base = "B", quote = "Q", maker-fee = "{0}", taker-fee = "{1}" }}
"""


@pytest.mark.parametrize("is_host", [False, True])
def test_a_cap_that_a_start_cannot_raise_is_left_to_the_next_reload(tmp_path: Path, is_host: bool):
    def admin(*arguments: str) -> str:
        return host.run("admin", *arguments) if is_host else output_of("admin", *arguments, *local)

    def rates() -> list[tuple[str, str]]:
        return [(each["maker_fee"], each["taker_fee"]) for each in request(port, "/fees", key)[1]]

    with Hosts(tmp_path) as hosts:
        host = hosts.create(start=False) if is_host else hosts.add()
        file, port, local = host.folder / "venue.toml", host.ports["http"], ("--aeron-dir", host.aeron_dir)
        host.folder.mkdir(exist_ok=True)
        file.write_text(VENUE.format("1%", "2%"))
        host.start()
        key = hosts.api_key or (host.folder / "http.key").read_text().strip()
        wait_for(rates)
        admin("funds", "deposit", "key:admin" if is_host else "key:first", "1", "B")
        assert request(port, "/orders", key, {"instrument": "BQ", "side": "sell", "quantity": 1, "price": 9})[0] == 201
        admin("fees", "set", "BQ", "--maker-fee=0.5%", "--taker-fee=2%")
        host.stop()
        file.write_text(VENUE.format("1%", "3%"))
        host.start()
        assert "cancel the orders first" in " ".join(run_main("admin", "reload", *local).stdout.split())
        assert rates() == [("0.005", "0.02")]
        admin("funds", "deposit", "key:admin" if is_host else "key:first", "10", "Q")
        assert request(port, "/orders", key, {"instrument": "BQ", "side": "buy", "quantity": 1, "price": 9})[0] == 201
        output_of("admin", "reload", *local)
        assert rates() == [("0.005" if is_host else "0.01", "0.03")]
