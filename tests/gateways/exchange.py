"""A venue with users and both gateways."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from seriatim.auth.keys import write_key
from seriatim.client import Client, administer
from seriatim.client._named_sessions import GatewaySession, gateway_sessions
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.http.keys import hash_of
from seriatim.tools.testing import NodeProcess
from seriatim.venue.supervisor.services import SMALL_LOG, GatewayProcess
from seriatim.venue.supervisor.venue import SupervisedVenue
from tests.bus.bus_help import SMALL_SEGMENTS, has_logged, instrument, run_command
from tests.command_line import output_of
from tests.gateways.http_venue import KEYS, HttpClient
from tests.waiting import TIMEOUT_S, wait_for

ROLES = {
    "gateway": '["gateway", "trade", "administer"]',
    "firm": '["trade", "observe"]',
    "gone": '["trade"]',
    "supervisor": '["administer"]',
}
GATEWAY_VENUE = '[venue]\nuser = "gateway"\nkey-file = "gateway.key"\n'
FIX_CLIENTS = '[client.FIRM]\nuser = "firm"\n[client.GONE]\nuser = "gone"\n[client.ANN]\n[client.BOB]\n'


def key(name: str, who: str, user: str = "") -> str:
    """Return the configuration table of the HTTP key `name`, whose secret is that of the test client `who`."""
    return f'[key.{name}]\nhash = "{hash_of(KEYS[who])}"\n' + (f'user = "{user}"\n' if user else "")


@dataclass
class Exchange:
    """A node with users, its recorder and both gateways."""

    folder: Path
    node: NodeProcess
    fix_gateway: GatewayProcess
    http_gateway: GatewayProcess

    @property
    def web(self) -> HttpClient:
        return HttpClient(self.http_gateway.port)

    def client(self, user: str = "", **settings: Any) -> Client:
        return self.node.client(
            user=user, key_file=self.folder / f"{user or 'venue'}.key", timeout_s=TIMEOUT_S, **settings
        )

    def fix(self, sender: str, desk: str = "") -> FixClient:
        settings = {"version": "FIXT.1.1", "header": {50: desk} if desk else {}, "logon": {1137: "9"}}
        return FixClient("127.0.0.1", self.fix_gateway.port, sender=sender, target="SERIATIM", **settings)

    def execute(self, command: object) -> None:
        with self.client() as operator:
            administer(operator, command)

    def admin(self, *arguments: str) -> str:
        assert self.node.venue is not None
        target = (str(self.node.journal),) if arguments[0] == "show" else ("--aeron-dir", self.node.venue.aeron_dir)
        return run_command("admin", *arguments, *target, "--key-file", self.folder / "venue.key")

    def reload(self) -> None:
        assert self.node.venue is not None
        run_command("admin", "reload", "--aeron-dir", self.node.venue.aeron_dir)

    def restart_http(self, *keys: str) -> None:
        (self.folder / "http.toml").write_text(GATEWAY_VENUE + "".join(keys))
        self.http_gateway.start()

    def restart_node(self, *options: str) -> None:
        assert self.node.venue is not None
        self.node.stop()
        self.node.venue.command += options
        self.http_gateway.log.clear()
        self.node.start()
        wait_for(lambda: has_logged(self.http_gateway, "venue connection restored"))


def list_users(folder: Path, *names: str) -> None:
    tables = (f'[{name}]\nkey-file = "{name}.key"\nroles = {ROLES[name]}\n' for name in names)
    (folder / "users.toml").write_text("".join(tables))


@contextmanager
def running_exchange(folder: Path, *keys: str, node_options: tuple[str, ...] = ()) -> Iterator[Exchange]:
    for name in ("venue", *ROLES):
        write_key(folder / f"{name}.key")
    list_users(folder, *ROLES)
    (folder / "fix.toml").write_text(GATEWAY_VENUE + FIX_CLIENTS)
    (folder / "http.toml").write_text(GATEWAY_VENUE + "".join(keys))
    auth_options = ("--key-file", str(folder / "venue.key"), "--users", str(folder / "users.toml"))
    with ExitStack() as stack:
        node = stack.enter_context(NodeProcess(folder, options=(*SMALL_SEGMENTS, *auth_options, *node_options)))
        assert node.venue is not None
        services = stack.enter_context(SupervisedVenue(folder, node.venue.aeron_dir))
        services.add_recorders(*SMALL_LOG, *auth_options)
        fix, http = (services.add_gateway(kind, "--config", str(folder / f"{kind}.toml")) for kind in ("fix", "http"))
        with node.client(key_file=folder / "venue.key") as operator:
            administer(operator, instrument())
        services.start()
        yield Exchange(folder, node, fix, http)


def admin(exchange: Exchange, *arguments: str) -> None:
    output_of("admin", *arguments, "--aeron-dir", exchange.client().config.aeron_dir)


def configure(exchange: Exchange, kind: str, tables: str, *, restarts: bool = False) -> None:
    (exchange.folder / f"{kind}.toml").write_text(GATEWAY_VENUE + tables)
    if restarts:
        (gateway := getattr(exchange, f"{kind}_gateway")).terminate(TIMEOUT_S)
        gateway.start()
    else:
        admin(exchange, "reload")


def sessions(exchange: Exchange) -> list[GatewaySession]:
    return gateway_sessions(exchange.client().config)
