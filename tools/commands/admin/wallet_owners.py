"""The owners of wallets on the command line: users, the venue, API keys and FIX clients."""

from collections import Counter
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from difflib import get_close_matches
from functools import cached_property, partial

from seriatim._reload.apply import venue_processes
from seriatim._reload.gateway_clients import TIMEOUT_S, GatewayClient, gateway_clients
from seriatim._transport.control import local_processes
from seriatim.auth.users import check_user_name
from seriatim.client._funds import query_funds
from seriatim.client._owners import OwnerFunds, query_credentials, query_owner
from seriatim.cluster.access import ClusterAccess, cluster_file_of, open_cluster
from seriatim.cluster.peer_service.protocol import PeerError
from seriatim.config import IPC, ClientConfig
from seriatim.engine import FieldOutOfRangeError, Funds, tenant_owner
from seriatim.engine.funds import EXTERNAL_OWNER, FEES_OWNER, TENANT_PREFIX
from seriatim.engine.state.credentials import BindingStatus
from seriatim.errors import ConfigError, FollowRefused, SeriatimError
from seriatim.tools.options.connection import chosen_cluster
from seriatim.tools.options.shared import option

OWN = {"venue:operator": "", "venue:fees": FEES_OWNER}
OWN_NAMES = {owner: name for name, owner in OWN.items()} | {EXTERNAL_OWNER: "venue:external"}
OWNER_HELP = (
    "An owner is a customer or user, key:NAME for an API key, fix:COMPID for a FIX client, venue:operator or "
    "venue:fees. A key or client that has a user stands for that user."
)

unchecked_option = option("--unchecked", is_flag=True, help="Accept an owner that the venue does not know yet.")


def exact_name(owner: str) -> str:
    """The name that means this owner whatever the gateways' settings are."""
    is_ambiguous = " " not in owner and (":" in owner or owner.startswith("-"))
    return OWN_NAMES.get(owner, f"user:{owner}" if is_ambiguous else owner)


class WalletOwners:
    """Translates between the names that people use and the engine's. It sends only the queries that a name needs."""

    def __init__(self, config: ClientConfig, funds: Funds | None = None) -> None:
        self._config = config
        self._found: dict[str, OwnerFunds | None] = {}
        if funds is not None:
            self.funds = funds

    @cached_property
    def funds(self) -> Funds:
        """The venue's funds. Raises NoAnswer or FollowRefused."""
        return query_funds(self._config, all_owners=True)

    def funds_of(self, name: str) -> Funds:
        """The funds of at least this owner, with the assets and sources. Raises like `funds`."""
        return found.funds if (found := self._look_up(name)) and found.is_known else self.funds

    def funds_with_supplies(self, name: str) -> Funds:
        """Like `funds_of`, with the wallets that show each asset's supply."""
        funds = self.funds_of(name)
        if not any(each.owner == EXTERNAL_OWNER for each in funds.balances) and (
            other := self._look_up(EXTERNAL_OWNER)
        ):
            return replace(funds, balances=funds.balances + other.funds.balances)
        return funds

    def is_known(self, name: str) -> bool:
        """True if the log alone leads from this name to an owner."""
        return bool((found := self._look_up(name)) and found.is_known)

    def binding_of(self, name: str) -> BindingStatus | None:
        """The status of an owner's credential, if the log has one."""
        return found.binding if (found := self._look_up(name)) else None

    def locked(self) -> list[str]:
        """The names of all locked owners, if the user may read the credentials."""
        with suppress(FollowRefused):
            if logged := query_credentials(self._config)[1]:
                uses = Counter(alias for alias, _ in logged.aliases)
                names = {it: alias for alias, it in logged.aliases if " " in it and ":" in alias and uses[alias] == 1}
                owners = (owner for owner in logged.bindings if logged.status(owner) is BindingStatus.LOCKED)
                return sorted(names.get(owner) or self.name_of(owner) for owner in owners)
        return []

    def _look_up(self, name: str) -> OwnerFunds | None:
        """Ask the log, at a cost that does not depend on the other owners. An older recorder cannot respond."""
        if name and name not in self._found:
            self._found[name] = None
            with suppress(FollowRefused, FieldOutOfRangeError):
                self._found[name] = query_owner(self._config, name, asks_node=True)
        return self._found.get(name)

    def resolve(self, name: str, *, unchecked: bool = False) -> str:
        """The engine's name of an owner. Raises ConfigError if it is unknown or ambiguous."""
        if name in OWN:
            return OWN[name]
        found = None if unchecked else self._look_up(name)  # a retry needs no recorder
        if found and found.is_known and (found.owner != name or ":" not in name):
            return found.owner
        if name.startswith(("key:", "fix:")):
            clients = self._clients(name)
            owner, is_listed = _only(name, map(_owner_of, clients)), any(client.is_listed for client in clients)
        elif name.startswith("tenant:"):
            return _only(name, (owner for owner, label in self._labels.items() if label == name))
        elif name.startswith(TENANT_PREFIX) and len(name) == len(tenant_owner("any")):
            owner, is_listed = name, False
        else:
            owner, is_listed = name.removeprefix("user:"), False
            if not owner or (":" in name and owner == name):
                raise ConfigError(f"{name!r} is not an owner. {OWNER_HELP}")
            check_user_name(owner)
        if unchecked or is_listed or owner in self._recorded or owner in map(_owner_of, self._listed):
            return owner
        if not self.funds.assets:
            raise ConfigError("the venue has no assets; define one with `seriatim admin asset define`")
        if all(each.owner != EXTERNAL_OWNER for each in self.funds.balances):
            raise ConfigError(f"user {self._config.user} sees only its own funds; use one with the role treasury")
        names = [*OWN, *(client.name for client in self._listed), *map(self.name_of, self._recorded)]
        by_stem = {each.rpartition(":")[2].lower(): each for each in names}
        similar = get_close_matches(name.rpartition(":")[2].lower(), by_stem, n=1)
        advice = f"did you mean {by_stem[similar[0]]}?" if similar else "check the name."
        raise ConfigError(f"the venue knows no owner {name}; {advice} If it is right, add --unchecked")

    def name_of(self, owner: str) -> str:
        """The name that `resolve` takes for an owner."""
        return self._tenant_names.get(owner, owner) if owner.startswith(TENANT_PREFIX) else exact_name(owner)

    @cached_property
    def _recorded(self) -> set[str]:
        owners = {*self.funds.owners, *(each.owner for each in (*self.funds.balances, *self.funds.fees))}
        return {owner for owner in owners if owner and owner != EXTERNAL_OWNER}

    @cached_property
    def _labels(self) -> dict[str, str]:
        return {owner: f"tenant:{label}" for owner, (_, label) in self.funds.owners.items() if label}

    @cached_property
    def _tenant_names(self) -> dict[str, str]:
        names = self._labels | {_owner_of(client): client.name for client in self._listed}
        uses = Counter(names.values())
        return {owner: name for owner, name in names.items() if uses[name] == 1}

    @cached_property
    def _listed(self) -> list[GatewayClient]:
        with suppress(SeriatimError):
            return [client for client in self._clients("") if client.is_listed]
        return []

    def _clients(self, name: str) -> list[GatewayClient]:
        """Ask the venue's gateways on this machine, and those on its members' machines."""
        config = self._config
        if (cluster := chosen_cluster()) is None:
            is_local = IPC in config.ingress_channels
            return list(gateway_clients(venue_processes(config.aeron_dir) if is_local else (), name))
        file = cluster_file_of(cluster)
        clients = list(gateway_clients((each for each in local_processes() if file and each.reads(file)), name))
        access = open_cluster(cluster, config.key or None, config.user, timeout_s=config.timeout_s)
        with ThreadPoolExecutor() as pool:
            responses = pool.map(partial(_ask_member, access, name), (each.id for each in access.cluster.members))
            return [*clients, *(client for response in responses for client in response)]


def _ask_member(access: ClusterAccess, name: str, member: int) -> list[GatewayClient]:
    with suppress(PeerError), access.connect(member, TIMEOUT_S) as source:
        return [GatewayClient(*row) for row in source.call("gateway clients", client=name)["clients"]]
    return []


def _owner_of(client: GatewayClient) -> str:
    return tenant_owner(client.tenant, client.user) if client.tenant else client.user


def _only(name: str, candidates: Iterable[str]) -> str:
    owners = sorted(set(candidates))
    if len(owners) > 1:
        choices = " or ".join(repr(exact_name(owner)) for owner in owners)
        raise ConfigError(f"{name} has other wallets at each of several gateways; write {choices}")
    if not owners:
        raise ConfigError(
            f"no gateway that this command reaches has {name}; check the name, run it on the gateway's machine, or "
            "use the name that `seriatim admin funds show` prints"
        )
    return owners[0]
