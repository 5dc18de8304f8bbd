"""A venue with users and both gateways."""

from pathlib import Path

from seriatim.client._named_sessions import GatewaySession, gateway_sessions
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.http.keys import hash_of
from seriatim.tools.testing.node_process import LIVENESS_S
from seriatim.venue.supervisor.services import SMALL_LOG
from tests.bus.bus_help import has_logged, run_command
from tests.command_line import output_of
from tests.gateways.http_venue import KEYS, HttpClient
from tests.venue import Venue
from tests.venue.processes import Options
from tests.waiting import TIMEOUT_S, wait_for

ROLES = {
    "gateway": ["gateway", "trade", "administer"],
    "firm": ["trade", "observe"],
    "gone": ["trade"],
    "supervisor": ["administer"],
}
GATEWAY_VENUE = '[venue]\nuser = "gateway"\nkey-file = "gateway.key"\n'
FIX_CLIENTS = '[client.FIRM]\nuser = "firm"\n[client.GONE]\nuser = "gone"\n[client.ANN]\n[client.BOB]\n'


def key(name: str, who: str, user: str = "") -> str:
    """Return the configuration table of the HTTP key `name`, whose secret is that of the test client `who`."""
    return f'[key.{name}]\nhash = "{hash_of(KEYS[who])}"\n' + (f'user = "{user}"\n' if user else "")


class Exchange(Venue):
    """The users of `ROLES`, the firms of `FIX_CLIENTS`, and the HTTP `keys`."""

    def __init__(self, folder: Path, *keys: str, node_options: Options = ()) -> None:
        (folder / "fix.toml").write_text(GATEWAY_VENUE + FIX_CLIENTS)
        (folder / "http.toml").write_text(GATEWAY_VENUE + "".join(keys))
        parts = {kind: ("--config", folder / f"{kind}.toml") for kind in ("fix", "http")}
        parts |= {"node": node_options, "recorder": SMALL_LOG}
        super().__init__(folder, users=ROLES, separate_driver=True, liveness_s=LIVENESS_S, **parts)
        self.web = HttpClient(self.http.port)

    def firm(self, sender: str, desk: str = "") -> FixClient:
        settings = {"version": "FIXT.1.1", "header": {50: desk} if desk else {}, "logon": {1137: "9"}}
        return FixClient("127.0.0.1", self.fix.port, sender=sender, target="SERIATIM", **settings)

    def admin(self, *arguments: str) -> str:
        target = (str(self.journal),) if arguments[0] == "show" else ("--aeron-dir", self.aeron_dir)
        return run_command("admin", *arguments, *target, "--key-file", self.key_file)

    def reload(self) -> None:
        run_command("admin", "reload", "--aeron-dir", self.aeron_dir)

    def restart_http(self, *keys: str) -> None:
        (self.folder / "http.toml").write_text(GATEWAY_VENUE + "".join(keys))
        self.http.start()

    def restart_node(self, *options: str) -> None:
        self.node.stop()
        self.node.command += options
        self.http.log.clear()
        self.node.start()
        wait_for(lambda: has_logged(self.http, "venue connection restored"))


def admin(exchange: Exchange, *arguments: str) -> None:
    output_of("admin", *arguments, "--aeron-dir", exchange.aeron_dir)


def configure(exchange: Exchange, kind: str, tables: str, *, restarts: bool = False) -> None:
    (exchange.folder / f"{kind}.toml").write_text(GATEWAY_VENUE + tables)
    if restarts:
        (gateway := exchange.processes[kind]).terminate(TIMEOUT_S)
        gateway.start()
    else:
        admin(exchange, "reload")


def sessions(exchange: Exchange) -> list[GatewaySession]:
    return gateway_sessions(exchange.client_config())
