"""Gateways that get their keys and FIX clients from a cluster's log."""

import re
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from seriatim.cluster.admin.operations import transfer
from seriatim.errors import Disconnected, FixLogonRefused
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.http.keys import hash_of
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.services import GatewayProcess
from tests.command_line import output_of, run_main
from tests.gateways import deployment
from tests.gateways.http_venue import HttpClient
from tests.venue import Venue
from tests.waiting import TIMEOUT_S


def secret(word: str) -> str:
    return f"the-long-secret-of-{word}"


def key(name: str, settings: str = "") -> str:
    return f'[key.{name}]\nhash = "{hash_of(secret(name))}"\n{settings}\n'


def client(name: str) -> str:
    return f'[client.{name}]\npassword = "{secret(name)}"\n'


class CredentialVenue(Venue):
    """A cluster with recorders, whose members get `options`."""

    def __init__(self, folder: Path, *options: str) -> None:
        super().__init__(folder, members=3, node=options, recorder=())

    def admin(self, line: str, word: str = "") -> str:
        """Run a command with the secret of `word`, and return its warnings."""
        if word:
            (self.folder / word).touch(0o600)
            (self.folder / word).write_text(secret(word))
        result = run_main("admin", *line.split(), *[self.folder / word] * bool(word), "--cluster", self.cluster.file)
        assert result.returncode == 0, result.stderr
        return result.stderr

    def reload(self) -> None:
        output_of("admin", "reload", "--aeron-dir", self.aeron_dir)

    def fail_over(self) -> None:
        transfer(self.cluster.config, self.cluster.leader().id % 3 + 1, timeout_s=TIMEOUT_S)


class Gateway(GatewayProcess):
    """A gateway on a host without a member."""

    def __init__(self, venue: CredentialVenue, protocol: str, tables: str = "", *, is_cut_off: bool = False) -> None:
        self.file = venue.cluster.file.with_name(f"{uuid.uuid4()}.toml")
        self._cluster_text = venue.cluster.file.read_text()
        self.set_cut_off(is_cut_off)
        self.write(tables)
        self.market_port = free_port()
        options = "--config", str(self.file), "--market-data", f"127.0.0.1:{self.market_port}"
        super().__init__(venue.aeron_dir, *options, protocol=protocol)

    def set_cut_off(self, is_cut_off: bool) -> None:
        unreachable = re.sub(r'(?m)^peer = ".*"', lambda _: f'peer = "127.0.0.1:{free_port()}"', self._cluster_text)
        self.file.with_suffix(".cluster").write_text(unreachable if is_cut_off else self._cluster_text)

    def write(self, tables: str) -> None:
        self.file.write_text(f'[venue]\ncluster = "{self.file.stem}.cluster"\nkey-file = "operator.key"\n{tables}')

    def restart(self, tables: str) -> None:
        assert self.terminate(TIMEOUT_S)
        self.write(tables)
        self.start()

    def request(self, word: str, method: str, path: str, body: object = None) -> int:
        headers = {"Authorization": f"Bearer {secret(word)}"}
        return HttpClient(self.port).request(method, path, body, who="", headers=headers).status

    def orders(self, *words: str) -> list[int]:
        body = {"instrument": "OAK", "side": "buy", "quantity": 1, "price": "100"}
        return [self.request(word, "POST", "/orders", body) for word in words]

    @contextmanager
    def fix(self, name: str, word: str = "", port: int = 0) -> Iterator[FixClient]:
        options = {"sender": name, "target": "SERIATIM", "password": secret(word or name), "timeout_s": TIMEOUT_S}
        with FixClient("127.0.0.1", port or self.port, reset=True, **options) as firm:
            yield firm

    def trades(self, name: str, word: str = "") -> bool:
        try:
            with self.fix(name, word) as firm:
                return deployment.request(firm, "D", deployment.order(uuid.uuid4().hex, 1, 1, "100"))[150] == "0"
        except (FixLogonRefused, Disconnected):
            return False
