"""Lists a gateway's API keys or FIX clients in the log.

Commands can then name an owner as `key:bob` or `fix:DESK`, and the engine locks an owner whose name has passed to
another secret. A gateway must not serve a changed client until it is listed.
"""

import threading
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import replace

from seriatim._common.log import Log
from seriatim._common.throttled_log import ThrottledLog
from seriatim._transport.discovery import with_learned_members
from seriatim.auth._credentials import CREDENTIALS_MAX, credential, issued_fingerprint
from seriatim.client import Client, Link
from seriatim.client._admin import call_many, rejection_of
from seriatim.client._operator_session import operator_client
from seriatim.client._owners import CUSTOMERS_LOGIC_VERSION, query_credentials
from seriatim.cluster.settings.store import SettingsStore, is_generated, venue_store
from seriatim.config import ClientConfig
from seriatim.engine import EventKind
from seriatim.engine.customers import ListClient
from seriatim.engine.state.credentials import Credentials
from seriatim.errors import Disconnected, FollowRefused, LogonRefused, SeriatimError
from seriatim.gateways.credentials.client_changes import ClientChanges, ClientOwner
from seriatim.gateways.credentials.follower import CredentialFollower
from seriatim.gateways.credentials.node_check import revoked_among
from seriatim.gateways.tenant_funds import tenant_funds
from seriatim.schemas import FollowEnd

log = Log("seriatim.gateway")

TIMEOUT_S, RETRY_S = 3.0, 0.5
"""The timeout of one attempt, which can delay a shutdown, and the pause after it."""
UPGRADE_CHECK_S = 5.0
"""Interval between attempts while the log's logic version has no aliases."""


class ClientLister:
    """Sends the changes from a thread. `prefix` is `key:` or `fix:`."""

    def __init__(self, prefix: str, config: Callable[[], ClientConfig]) -> None:
        self._prefix, self._config = prefix, config
        self._wanted: Mapping[str, ClientOwner] = {}
        self._listed = self._wanted
        self._updates: list[tuple[Mapping[str, ClientOwner], Collection[str]]] = []
        """None is skipped, or a removal and an addition would look like a rotation."""
        self._must_compare, self._is_closed = True, False
        self._generation, self._may_be_restored = 0, False
        """The generation of the log that has the clients; 0 if none has."""
        self._barred: set[str] = set()
        self._unchecked: Collection[str] = ()
        self.listed = Future[None]()
        """Done when the waiting clients are released. It is replaced first if some must wait longer."""
        self._changed, self._failures = threading.Condition(), ThrottledLog("seriatim.gateway")
        self._thread = threading.Thread(target=self._run, name="seriatim-lister", daemon=True)
        self._changes = ClientChanges(prefix, config().user, None, is_complete=False)
        self._follower: CredentialFollower | None = None
        self._node_store: SettingsStore | None = None

    def identify(self, follower: CredentialFollower) -> None:
        """Start the `ClientChanges` of the gateway's file. Call it before the first `update`."""
        self._follower, file = follower, follower.file
        self._changes = ClientChanges(self._prefix, self._config().user, file, is_complete=follower.is_complete)
        self._node_store = venue_store(file.parent) if file and is_generated(file) else None

    def update(self, clients: Mapping[str, ClientOwner], proven: Collection[str] = ()) -> None:
        """See `ClientChanges.update`."""
        counted = self._with_reuses(clients)
        with self._changed:
            self._wanted = clients
            self._updates.append((counted, proven))
            self._wake()
            if self._thread.ident is None:
                self._thread.start()

    def compare(self) -> None:
        """Compare all clients with the log again, which may have been restored or upgraded."""
        with self._changed:
            self._must_compare = True
            self._may_be_restored = bool(self._generation) and any(each.tenant for each in self._wanted.values())
            self._wake()

    def is_pending(self, name: str) -> bool:
        """True if the log may not have this client as it is now."""
        wanted = self._wanted.get(name)
        is_unsure = bool(self._may_be_restored and wanted and wanted.tenant) or name in self._unchecked
        return wanted != self._listed.get(name) or is_unsure or name in self._barred

    def close(self) -> None:
        """End the thread."""
        with self._changed:
            self._is_closed = True
            self._changed.notify_all()
        if self._thread.ident is not None:
            self._thread.join()

    def _wake(self) -> None:
        if self.listed.done() and (self._updates or self._may_be_restored):
            self.listed = Future()
        self._changed.notify_all()

    def _run(self) -> None:
        pause_s = None
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._is_closed or self._must_compare or self._updates, pause_s)
                wanted, updates, compares = self._wanted, self._updates, self._must_compare or bool(pause_s)
                self._updates, self._must_compare, is_last = [], False, self._is_closed
            for clients, proven in updates:
                self._changes.update(clients, proven)
            if is_last:
                return
            config = replace(self._config(), timeout_s=TIMEOUT_S, reconnect_s=TIMEOUT_S)
            try:
                revoked = self._list(config, compares or self._changes.needs_log)
            except (SeriatimError, OSError) as error:
                with self._changed:
                    self._must_compare = True
                    if not self._changed.wait_for(lambda: self._is_closed, RETRY_S):
                        self._failures.warning("changed clients wait until the venue responds", error=str(error))
            else:
                pause_s = UPGRADE_CHECK_S if revoked is None else RETRY_S if revoked else None
                self._release(wanted, revoked or ())

    def _with_reuses(self, clients: Mapping[str, ClientOwner]) -> Mapping[str, ClientOwner]:
        """A single node's venue file can change twice while its gateway is down. A cluster's view has these counts."""
        if not (self._node_store and self._follower):
            return clients
        counts, kind = self._node_store.read().section("reuses"), self._follower.view.kind
        counted = {
            name: client._replace(secret=client.secret._replace(reuses=max(count, client.secret.reuses)))
            for entry, count in counts.items()
            if (client := clients.get(name := entry.removeprefix(f"{kind}/")))
        }
        return {**clients, **counted} if counted else clients

    def _release(self, listed: Mapping[str, ClientOwner], unchecked: Collection[str] = ()) -> None:
        with self._changed:
            self._listed, self._unchecked = listed, unchecked
            self._may_be_restored &= self._must_compare
            if listed is self._wanted and not (self._may_be_restored or self.listed.done()):
                released, self.listed = self.listed, Future() if unchecked else self.listed
                released.set_result(None)

    def _list(self, config: ClientConfig, compares: bool) -> set[str] | None:
        """Send the differences, and return the clients that are left out because their secrets are revoked. Return
        None if the venue is too old for the differences.
        """
        changes, logged, generation = self._changes, None, 0
        if not (changes.clients or self._listed or changes.id):
            return set()
        if self._may_be_restored:
            generation = self._release_unless_restored(config)
        try:
            if compares:
                generation, logged = self._query(config, generation)
        except FollowRefused:  # without the role `gateway`, it lists nobody
            self._bar_successors(config, changes.clients)
            return set()
        if compares and logged is None:
            return None
        outdated = self._follower.view.outdated() if self._follower else ()
        commands, rejected = changes.commands(logged, outdated), set[str]()
        credentials = self._credentials(commands.values())
        if revoked := _revoked_names(config, credentials):
            commands = changes.commands(logged, outdated, revoked)
        for batch, named in _logons(commands, credentials):
            with operator_client(with_learned_members(config), named) as client:
                if client.logic_version < CUSTOMERS_LOGIC_VERSION:
                    return None
                rejected |= self._send(client, batch)
                generation = client.generation if compares else 0
        if commands:
            self._bar_successors(config, rejected | (self._barred - {*commands.values()}))
        changes.confirm(logged, outdated, revoked)
        self._generation = generation or self._generation
        return revoked

    def _release_unless_restored(self, config: ClientConfig) -> int:
        """Return the log's generation, or 0 if the logon is refused."""
        generation = 0
        with suppress(LogonRefused), operator_client(with_learned_members(config)) as client:
            if (generation := client.generation) == self._generation:
                # A failover must not make all wait for a recorder, but a journal copied by hand looks the same.
                self._release(self._listed, {*self._unchecked, *self._changes.reused()})
        return generation

    def _query(self, config: ClientConfig, generation: int) -> tuple[int, Credentials | None]:
        """Without a recorder that has reached this generation, the result is empty, so all clients are listed again."""
        try:
            if (found := query_credentials(config, check=self._check_open))[0] >= generation:
                return found
        except FollowRefused as refusal:
            if refusal.reason == FollowEnd.NOT_ALLOWED:
                raise
            if refusal.reason == FollowEnd.UNSUPPORTED_VERSION:
                return generation, None
        except SeriatimError:
            self._check_open()
        return generation, Credentials()

    def _credentials(self, names: Iterable[str]) -> dict[str, bytes]:
        """Those of these clients' secrets that a cluster can revoke, by name."""
        if not (self._follower and self._follower.is_cluster):
            return {}
        kind, clients = self._follower.view.kind, self._changes.clients
        secrets = {name: clients[name].secret.text for name in names if name and clients[name].tenant}
        return {name: credential(kind, name, issued_fingerprint(kind, each)) for name, each in secrets.items()}

    def _send(self, client: Client, commands: dict[ListClient, str]) -> set[str]:
        """Return the names that the log has rejected."""
        rejected = set[str]()
        for command, events in call_many(client, commands):
            name = self._prefix + commands[command]
            if rejection := rejection_of(command, events):
                rejected.add(commands[command])
                self._failures.warning("a client cannot be listed", client=name, error=str(rejection))
            elif command.listed and events[events["kind"] == EventKind.ADMINISTERED]["account"].any():
                log.warning(
                    "a client is locked, because its name has another secret's funds or orders. If it is the same "
                    f"person, run `seriatim admin user enable {name}`; otherwise give it another name",
                )
        return rejected

    def _bar_successors(self, config: ClientConfig, unlisted: Collection[str]) -> None:
        """The engine cannot lock a client that is not listed, so the gateway keeps it from another holder's wallets."""
        clients, owners = self._changes.clients, self._changes.successors(unlisted)
        funded = tenant_funds(config, [clients[name].tenant for name in owners], self._check_open)
        self._barred = {name for name in owners if clients[name].tenant in funded}
        for name, owner in owners.items():
            if name in self._barred:
                log.warning(
                    "a client is not served, because its name has another secret's funds. Give it another name, or "
                    "restore the former secret and then rotate it",
                    client=self._prefix + name,
                )
            else:
                self._changes.holders.forget_predecessors(owner)
        self._changes.holders.save()

    def _check_open(self) -> None:
        if self._is_closed:
            raise Disconnected("the gateway is stopping")


def _revoked_names(config: ClientConfig, credentials: Mapping[str, bytes]) -> set[str]:
    """Ask the leader, because a gateway that has been away may reach it before it has the cluster's changes."""
    if not credentials:
        return set()
    with Link(with_learned_members(config)) as link:
        revoked = set(revoked_among(link, list(credentials.values())))
    return {name for name, each in credentials.items() if each in revoked}


def _logons(
    commands: dict[ListClient, str], credentials: Mapping[str, bytes]
) -> Iterator[tuple[dict[ListClient, str], set[bytes]]]:
    """Split the commands so that each logon names the credentials that it lists. The leader then accepts no listing
    after its secret's revocation, however long this gateway pauses.
    """
    batch, named = dict[ListClient, str](), set[bytes]()
    for command, name in commands.items():
        if name in credentials:
            if len(named) == CREDENTIALS_MAX:
                yield batch, named
                batch, named = {}, set()
            named.add(credentials[name])
        batch[command] = name
    if batch:
        yield batch, named
