"""An operator who changes credentials while the gateways run (docs/operations/reloading.md). No order is affected."""

from dataclasses import replace

from tests.command_line import run_main
from tests.gateways.http_venue import HttpClient
from tests.gateways.model.fix_client import ModelFixClient
from tests.gateways.model.history import History, Mismatch
from tests.gateways.model.http_client import ModelHttpClient
from tests.gateways.model.http_endpoint import Endpoint
from tests.gateways.model.http_model import Request
from tests.gateways.model.processes import Processes
from tests.waiting import TIMEOUT_S, wait_for

NO_OP = Request("DELETE", filters={"client_order_id": "unused"})
"""A request that needs the right to trade, and changes nothing."""


class Reloads:
    """Edits the settings files, and reloads all processes."""

    def __init__(self, processes: Processes, history: History) -> None:
        self._processes, self._settings, self._history = processes, processes.settings, history

    def replace_key(self, trader: ModelHttpClient) -> None:
        """Rotate a trader's key, and then rename it. The old secret is refused, and the account stays."""
        self._rotate_and_rename(trader)
        trader.check_account()
        self._history.checked["reload of a key"] += 1

    def replace_disabled_key(self, trader: ModelHttpClient) -> None:
        """Rotate and rename the key of a disabled trader, in one reload and then in two. The trader stays disabled."""
        trader.check_account()
        self._switch("disable", trader)
        names, secrets, name = self._settings.key_names, self._settings.secrets, f"new{self._history.step}"
        original = names[trader.name], secrets[trader.name]
        names[trader.name], secrets[trader.name] = name, f"srt_{name}"
        self._reload(f"{trader.name}'s key is rotated and renamed at once")
        self._expect_everywhere(secrets[trader.name], 403)
        names[trader.name], secrets[trader.name] = original
        self._reload(f"{trader.name}'s key is restored")
        self._rotate_and_rename(trader)
        self._expect_everywhere(trader.endpoint.secret, 403)
        self._switch("enable", trader)
        for port in sorted(self._processes.http_ports, key=lambda port: port == trader.endpoint.port):
            wait_for(lambda port=port: replace(trader.endpoint, port=port).retry(NO_OP)[0] == 200)
        trader.check_account()
        self._history.checked["reload of a disabled key"] += 1

    def assign_key_user(self, trader: ModelHttpClient) -> None:
        """Give a tenant's key with live orders a `user` for a while. It can still query and change them."""
        trader.rest_order()
        self._settings.users[trader.name] = "carol"
        self._reload(f"{trader.name}'s key gets a user")
        trader.check_account()
        trader.trade()
        self._settings.users.clear()
        self._reload(f"{trader.name}'s key loses its user")
        self._history.checked["reload of a key's user"] += 1

    def revoke_client(self, trader: ModelFixClient) -> None:
        """Remove a FIX client that has a drop copy, and add it again."""
        trader.trade()
        self._admin("fix-client", "remove", trader.sender)
        trader.check_revoked()
        self._reload(f"{trader.sender} is removed and added again")
        trader.check_live_orders()
        self._history.checked["reload without a FIX client"] += 1

    def assign_client_user(self, trader: ModelFixClient) -> None:
        """Give a FIX client with live orders a `user` for a while. It can still query and change them."""
        while not trader.has_live_orders:
            trader.trade()
        trader.check_live_orders()
        self._settings.users[trader.sender] = "carol"
        self._reload(f"{trader.sender} gets a user")
        trader.reset_at_next_logon()
        trader.check_live_orders()
        trader.trade()
        self._settings.users.clear()
        self._reload(f"{trader.sender} loses its user")
        self._history.checked["reload of a FIX user"] += 1

    def _rotate_and_rename(self, trader: ModelHttpClient) -> None:
        old, name = trader.endpoint, f"{trader.name}{self._history.step}"
        self._settings.secrets[trader.name] = secret = f"srt_{name}"
        trader.endpoint = replace(old, secret=secret)
        self._reload(f"{trader.name}'s key is rotated")
        self._expect_everywhere(old.secret, 401)
        self._settings.key_names[trader.name] = name
        self._reload(f"{trader.name}'s key is renamed")

    def _expect_everywhere(self, secret: str, status: int) -> None:
        for port in self._processes.http_ports:
            if (response := Endpoint(port, secret).retry(NO_OP))[0] != status:
                raise Mismatch(f"the key {secret} should get {status} on port {port}, and got {response}")

    def _switch(self, action: str, trader: ModelHttpClient) -> None:
        self._history.add_context(f"the operator {action}s {trader.name}")
        client, body = (
            HttpClient(trader.endpoint.port, timeout_s=TIMEOUT_S),
            {"key": self._settings.key_names[trader.name]},
        )
        wait_for(lambda: client.request("POST", f"/admin/{action}", body, who="admin").status == 200)

    def _reload(self, change: str) -> None:
        self._history.add_context(change)
        self._settings.write()
        self._admin("reload")

    def _admin(self, *arguments: str) -> None:
        result = run_main("admin", *arguments, "--aeron-dir", self._processes.node.aeron_dir)
        if result.returncode:
            raise Mismatch(f"`admin {' '.join(arguments)}` failed: {result.stdout}{result.stderr}")
