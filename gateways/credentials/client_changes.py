"""Works out the commands that bring the log in line with a gateway's API keys or FIX clients."""

import hashlib
import socket
from collections.abc import Collection, Mapping
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from seriatim._common.deltas import DerivedTable, changes_between
from seriatim.auth._holders import Holders, Secret, holder_id, with_reuses_of
from seriatim.engine import FieldOutOfRangeError, tenant_owner
from seriatim.engine.customers import ListClient
from seriatim.engine.state.credentials import NO_SECRET, UNCLAIMED, Binding, BindingStatus, Credentials
from seriatim.engine.values import owner_name
from seriatim.gateways.credentials.notes import state_anchor


class ClientOwner(NamedTuple):
    """The owner of a client's orders: a user, or else a tenant that is bound to `secret`."""

    user: str
    tenant: str = ""
    secret: Secret = Secret("")


class ClientChanges:
    """The clients of the gateway with this `user` and `file`. `prefix` is `key:` or `fix:`. If its first `update`
    `is_complete`, the clients of earlier runs that it lacks are removed.
    """

    def __init__(self, prefix: str, user: str, file: Path | None, *, is_complete: bool) -> None:
        self._prefix, self._user, self._is_complete, self.id = prefix, user, is_complete, 0
        if file and is_complete:
            place = f"{prefix}\0{user}\0{socket.gethostname()}\0{file.absolute()}"
            self.id = int.from_bytes(hashlib.sha256(place.encode(errors="replace")).digest()[:8])
        self.holders = Holders(file and state_anchor(file))
        self.clients: Mapping[str, ClientOwner] = {}
        self._owners = DerivedTable[str, ClientOwner, str](self._owner_of)
        self._wanted: dict[str, ListClient] = {}
        self._sent: dict[str, ListClient] = {}
        self._returned: set[str] = set()

    @property
    def needs_log(self) -> bool:
        """True if a removed client is back with its secret, which the log may have under another salt."""
        return bool(self._returned)

    def update(self, clients: Mapping[str, ClientOwner], proven: Collection[str] = ()) -> None:
        """Make these the clients, by name. The sessions of the `proven` tenants show their present secrets."""
        owners, changes = self._owners(clients), changes_between(self.clients, clients)
        for name, client in changes.items():
            if client and client.tenant in proven:
                self.holders.forget_departed(owners[name])
            if client and self.holders.would_return(owners[name], client.secret):
                self._returned.add(name)
        secrets = {owners[name]: each.secret for name, each in clients.items() if owners[name] and not each.user}
        self.holders.update(secrets, is_complete=self._is_complete)
        self.holders.save()
        for name, client in changes.items():
            self._wanted.pop(name, None)
            if client and (owner := owners[name]):
                digest = NO_SECRET if client.user else self.holders.digest(owner)
                self._wanted[name] = ListClient(self._alias(name), owner, digest, self.id)
        self.clients = clients

    def commands(
        self, logged: Credentials | None, outdated: Collection[str] = (), revoked: Collection[str] = ()
    ) -> dict[ListClient, str]:
        """The differences from the log, or else from the last `confirm`. A listing comes with its client's name.

        The removal of an `outdated` client waits, because it would lock the new secret of another gateway. A `revoked`
        one is not listed, because the log would take its secret for a rotation, and then lock the present one.
        """
        changes = changes_between(self._sent, self._wanted)
        if logged is None:
            added = {name: each for name, each in changes.items() if each}
        else:
            added = {
                it: each for it, each in self._wanted.items() if it in self._returned or not self._has(logged, each)
            }
        gone = {(it.alias, it.owner): it.secret for it in filter(None, map(self._sent.get, changes))}
        if logged and self.id:
            ids = {self.id, self.holders.gateway} - {0}  # the host's name or the file's path may have changed
            gone |= {pair: NO_SECRET for pair, gateway in logged.aliases.items() if gateway in ids}
        kept = {(each.alias, each.owner) for each in (added if logged is None else self._wanted).values()}
        waiting = {self._alias(name) for name in outdated if name not in self._wanted}
        kept |= {pair for pair in gone if pair[0] in waiting}
        commands = {ListClient(*pair, gone[pair], self.id, listed=False): "" for pair in sorted(gone.keys() - kept)}
        for name, each in sorted(item for item in added.items() if item[0] not in revoked):
            # If the log has missed the removal of another holder, it would take this listing for a rotation.
            bound = logged.bindings.get(each.owner, UNCLAIMED).listed if logged else self._sent.get(name, each).secret
            others = () if self.clients[name].user else self.holders.digests_of_others(each.owner, bound)
            commands |= {ListClient(each.alias, each.owner, other, self.id, listed=False): "" for other in others}
            if name in self._returned and holder_id(bound) == holder_id(each.secret):
                commands[replace(each, secret=with_reuses_of(each.secret, bound))] = name
            commands[each] = name
        return commands

    def confirm(
        self, logged: Credentials | None, outdated: Collection[str] = (), revoked: Collection[str] = ()
    ) -> None:
        """Note that the `commands` for these arguments have been executed."""
        sent = {name: self._sent[name] for name in (*outdated, *revoked) if name in self._sent}
        self._sent = sent | {name: each for name, each in self._wanted.items() if name not in revoked}
        self._returned.intersection_update(revoked)
        if logged is not None and self.id:
            self.holders.add_departed(owner for owner, each in logged.bindings.items() if each == UNCLAIMED)
            if logged or not self.holders.gateway:  # without a recorder, the former id's clients are still unknown
                self.holders.set_gateway(self.id)
        self.holders.save()

    def successors(self, names: Collection[str]) -> dict[str, str]:
        """The owner of each of these clients whose name another secret has had."""
        owners = self._owners(self.clients)
        return {name: owners[name] for name in names if self.holders.is_successor(owners.get(name, ""))}

    def reused(self) -> set[str]:
        """The names that an older copy of the log may have bound to another holder."""
        return {*self.successors(self.clients), *(name for name, each in self.clients.items() if each.secret.reuses)}

    def _has(self, logged: Credentials, client: ListClient) -> bool:
        gateway = logged.aliases.get((client.alias, client.owner))
        if gateway is None or (self.id and not self._sent and gateway != self.id):  # a start claims its clients
            return False
        bound = Binding(BindingStatus.LISTED, client.secret, client.secret)
        return client.secret == NO_SECRET or logged.bindings.get(client.owner) == bound

    def _owner_of(self, name: str, client: ClientOwner) -> str:
        try:
            return self._alias(name) and (client.user or tenant_owner(client.tenant, self._user))
        except FieldOutOfRangeError:
            return ""  # such a client cannot log on either

    def _alias(self, name: str) -> str:
        return owner_name("name", self._prefix + name).decode()
