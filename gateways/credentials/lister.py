"""Lists a gateway's API keys or FIX clients in the log.

Commands can then name an owner as `key:bob` or `fix:DESK`, and the engine locks an owner whose name has passed to
another secret. A gateway must not serve a changed client until it is listed.
"""

import hashlib
import socket
import threading
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from seriatim._common.log import Log
from seriatim._common.throttled_log import ThrottledLog
from seriatim.auth._credentials import secret_digest
from seriatim.client._admin import call_many, rejection_of
from seriatim.client._operator_session import operator_client
from seriatim.client._owners import CUSTOMERS_LOGIC_VERSION, query_credentials
from seriatim.config import ClientConfig
from seriatim.engine import EventKind, FieldOutOfRangeError, tenant_owner
from seriatim.engine.customers import ListClient
from seriatim.engine.state.credentials import NO_SECRET, UNCLAIMED, Binding, BindingStatus, Credentials
from seriatim.engine.values import owner_name
from seriatim.errors import Disconnected, FollowRefused, SeriatimError
from seriatim.schemas import FollowEnd

log = Log("seriatim.gateway")

TIMEOUT_S, RETRY_S = 3.0, 0.5
"""The timeout of one attempt, which can delay a shutdown, and the pause after it."""
UPGRADE_CHECK_S = 5.0
"""Interval between attempts while the log's logic version has no aliases."""


class ClientOwner(NamedTuple):
    """The owner of a client's orders: a user, or else a tenant that is bound to `secret`."""

    user: str
    tenant: str = ""
    secret: str = ""
    salt: str = ""
    reuses: int = 0
    """How often its cluster has added the name after a removal, which this gateway may have missed."""


class ClientLister:
    """Sends the changes from a thread. `prefix` is `key:` or `fix:`."""

    def __init__(self, prefix: str, config: Callable[[], ClientConfig]) -> None:
        self._prefix, self._config, self._id = prefix, config, 0
        self._wanted: Mapping[str, ClientOwner] = {}
        self._listed = self._wanted
        self._must_compare, self._is_closed = True, False
        self._removed: set[tuple[str, ClientOwner]] = set()
        """The clients whose removal is unsent. It is sent even if the name is back, or that would be a rotation."""
        self._departed: set[str] = set()
        """The `UNCLAIMED` tenants that a single node's FIX gateway lacks. It has no record of earlier removals."""
        self.listed = Future[None]()
        """Done once the log has the last `update`."""
        self._changed, self._failures = threading.Condition(), ThrottledLog("seriatim.gateway")
        self._thread = threading.Thread(target=self._run, name="seriatim-lister", daemon=True)

    def identify(self, file: Path | None) -> None:
        """Recognise the clients that this machine has listed from `file` in earlier runs, and remove those that the
        first `update` lacks. Pass None if that update may be incomplete.
        """
        if file is not None:
            place = f"{self._prefix}\0{self._config().user}\0{socket.gethostname()}\0{file.absolute()}"
            self._id = int.from_bytes(hashlib.sha256(place.encode(errors="replace")).digest()[:8])

    def update(self, clients: Mapping[str, ClientOwner]) -> None:
        """Make these the gateway's clients, by name."""
        with self._changed:
            self._removed |= {(name, self._wanted[name]) for name in self._wanted.keys() - clients.keys()}
            self._wanted = clients
            if self.listed.done():
                self.listed = Future()
            self._changed.notify_all()
            if self._thread.ident is None:
                self._thread.start()

    def compare(self) -> None:
        """Compare all clients with the log again, which may have been restored or upgraded."""
        with self._changed:
            self._must_compare = True
            self._changed.notify_all()

    def is_pending(self, name: str) -> bool:
        """True if a change of this client has not reached the log yet."""
        return self._wanted.get(name) != self._listed.get(name)

    def close(self) -> None:
        """End the thread."""
        with self._changed:
            self._is_closed = True
            self._changed.notify_all()
        if self._thread.ident is not None:
            self._thread.join()

    def _run(self) -> None:
        pause_s = None
        while True:
            with self._changed:
                self._changed.wait_for(self._has_work, pause_s)
                if self._is_closed:
                    return
                wanted, removed, must_compare = self._wanted, set(self._removed), self._must_compare or bool(pause_s)
                self._must_compare = False
            try:
                pause_s = None if self._list(wanted, removed, must_compare) else UPGRADE_CHECK_S
            except (SeriatimError, OSError) as error:
                with self._changed:
                    self._must_compare = True
                    if not self._changed.wait_for(lambda: self._is_closed, RETRY_S):
                        self._failures.warning("changed clients wait until the venue responds", error=str(error))
                continue
            with self._changed:
                self._listed, self._removed = wanted, self._removed - removed
                if wanted is self._wanted and not self.listed.done():
                    self.listed.set_result(None)

    def _has_work(self) -> bool:
        return self._is_closed or self._must_compare or self._listed is not self._wanted

    def _list(self, wanted: Mapping[str, ClientOwner], removed: set[tuple[str, ClientOwner]], compares: bool) -> bool:
        """Send the differences. Return False if the venue is too old for them."""
        if not (wanted or self._listed or self._id):
            return True
        config, logged = replace(self._config(), timeout_s=TIMEOUT_S, reconnect_s=TIMEOUT_S), Credentials()
        try:
            if (found := query_credentials(config, check=self._check_open) if compares else logged) is None:
                return False
            logged = found
        except FollowRefused as refusal:
            if refusal.reason in (FollowEnd.UNSUPPORTED_VERSION, FollowEnd.NOT_ALLOWED):
                return refusal.reason == FollowEnd.NOT_ALLOWED  # without the role `gateway`, it lists nobody
        except SeriatimError:
            self._check_open()  # without a recorder, all clients are listed again
        changed = wanted.items() - (set() if compares else self._listed.items() - removed)
        removals, additions = self._commands(removed, listed=False), self._commands(changed, listed=True)
        replaced = self._commands(self._listed.items() - wanted.items(), listed=False)
        kept = {(each.alias, each.owner) for each in additions}
        dropped = {pair for pair, gateway in logged.aliases.items() if gateway == self._id != 0}
        dropped = (dropped | {(each.alias, each.owner) for each in replaced.keys() - removals}) - kept
        commands = removals | {ListClient(*pair, NO_SECRET, self._id, listed=False): "" for pair in sorted(dropped)}
        if self._id and not self._listed:  # the file may have moved, so a start claims its clients
            logged.aliases = {pair: gateway for pair, gateway in logged.aliases.items() if gateway == self._id}
        commands |= {each: name for each, name in additions.items() if removals or not _has(logged, each)}
        if commands and not self._send(config, commands):
            return False
        if self._id and self._prefix == "fix:":  # an API key's session has the digest of its secret
            self._departed |= {owner for owner, binding in logged.bindings.items() if binding == UNCLAIMED}
            self._departed -= {each.owner for each in additions}
        return True

    def _commands(self, clients: set[tuple[str, ClientOwner]], *, listed: bool) -> dict[ListClient, str]:
        commands: dict[ListClient, str] = {}
        for name, (user, tenant, secret, salt, reuses) in sorted(clients):
            try:
                owner = user or tenant_owner(tenant, self._config().user)
                alias = owner_name("name", self._prefix + name).decode()
            except FieldOutOfRangeError:
                continue  # such a client cannot log on either
            count = reuses or int(not salt and owner in self._departed)
            digest = secret_digest(salt, owner, secret.encode(), count) if listed and not user else NO_SECRET
            commands[ListClient(alias, owner, digest, self._id, listed)] = self._prefix + name
        return commands

    def _send(self, config: ClientConfig, commands: dict[ListClient, str]) -> bool:
        with operator_client(config) as client:
            if client.logic_version < CUSTOMERS_LOGIC_VERSION:
                return False
            for command, events in call_many(client, commands):
                name = commands[command]
                if rejection := rejection_of(command, events):
                    self._failures.warning("a client cannot be listed", client=name, error=str(rejection))
                elif command.listed and events[events["kind"] == EventKind.ADMINISTERED]["account"].any():
                    log.warning(
                        "a client is locked, because its name has another secret's funds or orders. If it is the same "
                        f"person, run `seriatim admin user enable {name}`; otherwise give it another name",
                    )
        return True

    def _check_open(self) -> None:
        if self._is_closed:
            raise Disconnected("the gateway is stopping")


def _has(logged: Credentials, client: ListClient) -> bool:
    is_bound = logged.bindings.get(client.owner) == Binding(BindingStatus.LISTED, client.secret, client.secret)
    return (client.alias, client.owner) in logged.aliases and (is_bound or client.secret == NO_SECRET)
