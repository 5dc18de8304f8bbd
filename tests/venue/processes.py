"""A venue whose parts are child processes."""

import json
import signal
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Self

from seriatim._common.limits import CLIENT_LIVENESS_NS
from seriatim.auth.keys import read_key, write_key
from seriatim.client import Client
from seriatim.cluster.clients import client_config
from seriatim.config import ClientConfig
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember
from seriatim.venue.supervisor.helpers import freeze
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.services import PublisherProcess
from seriatim.venue.supervisor.venue import Stage, SupervisedVenue
from tests.bus.bus_help import SMALL_SEGMENTS, instrument, popen
from tests.cluster.cluster_help import new_cluster
from tests.waiting import TIMEOUT_S

Options = Sequence[str | Path]
OAK = (instrument(),)


class Venue(SupervisedVenue):
    """A node with small files in `folder`, and the parts that are named. Entering the context starts them:

        with Venue(folder, recorder=(), fix=("--config", file)) as venue, venue.client() as client:
            venue.recorder.kill()
            venue.start()

    `node`, `recorder`, `publisher`, `fix`, `http` and `grpc` are the options of a part's command, and then the
    attribute that holds its process. Until the start, a test may edit a process's `command`, or `add` others.

    - `members` makes it a cluster, with `cluster_settings` for `new_cluster`; `cluster` is one that exists. Each member
      has its entry in `recorders` and `publishers`. With `one_recorder`, only the first member's recorder runs.
    - Gateways listen on a free port of `gateway_host`. If that is None, their settings choose the address.
    - `users` maps names to roles. They go into `users.toml`, with a key NAME.key for each and `operator.key`.
    - `listing` holds the commands that define instruments and funds. They precede the start of the other parts.
    - A node embeds the media driver, unless one runs in `aeron_dir` or `separate_driver` is set: that one outlives a
      crash of the node, which it notices after `liveness_s`. A cluster always has one for its clients and gateways.
    """

    def __init__(
        self,
        folder: Path,
        *,
        node: Options = (),
        recorder: Options | None = None,
        publisher: Options | None = None,
        publisher_in_recorder: bool = False,
        one_recorder: bool = False,
        fix: Options | None = None,
        http: Options | None = None,
        grpc: Options | None = None,
        gateway_host: str | None = "127.0.0.1",
        users: Mapping[str, Sequence[str]] | None = None,
        listing: Iterable[Any] = OAK,
        aeron_dir: str = "",
        separate_driver: bool = False,
        liveness_s: float = CLIENT_LIVENESS_NS / 1e9,
        members: int = 0,
        cluster: SupervisedCluster | None = None,
        **cluster_settings: Any,
    ) -> None:
        assert members or not cluster_settings, f"unknown options of a single node: {cluster_settings}"
        assert not (one_recorder and publisher is not None), "`one_recorder` starts no publisher"
        super().__init__(folder, aeron_dir)
        folder.mkdir(parents=True, exist_ok=True)
        self._listing, self._users_option = listing, self._write_users(users)
        if separate_driver or members or cluster:
            self.driver = self.add_driver(liveness_s=liveness_s)
        if members:
            channels = {"with_recorders": recorder is not None, "with_publishers": publisher is not None}
            cluster = new_cluster(folder, members, (*words(node), *self._users_option), **channels | cluster_settings)
        if cluster:
            self.key_file = self.add_cluster(cluster).key_file
        else:
            self._add_single_node(words(node))
        self.recorders: list[SupervisedProcess] = []
        self.publishers: list[SupervisedProcess] = []
        if one_recorder:
            self.recorders = [self.add("recorder 1", self.cluster.recorders(*words(recorder), *self._users_option)[1])]
        else:
            self._add_followers(recorder, publisher, publisher_in_recorder)
        self.fix, self.http, self.grpc = (
            None if options is None else self.add_gateway(protocol, *words(options), host=gateway_host)
            for protocol, options in {"fix": fix, "http": http, "grpc": grpc}.items()
        )

    def __enter__(self) -> Self:
        try:
            self.start(Stage.NODES)
            if self.cluster:
                self.cluster.leader()
            if self._listing:
                self.administer(*self._listing)
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    @property
    def recorder(self) -> SupervisedProcess:
        [recorder] = self.recorders
        return recorder

    @property
    def publisher(self) -> SupervisedProcess:
        [publisher] = self.publishers
        return publisher

    def client_config(self, user: str = "", **settings: Any) -> ClientConfig:
        """The settings of a client that logs on as `user`, by default as the operator. `settings` override them."""
        defaults = {"aeron_dir": self.aeron_dir, "user": user, "timeout_s": TIMEOUT_S}
        if not settings.keys() & {"key", "key_file"}:
            defaults["key_file"] = self.folder / f"{user}.key" if user else self.key_file
        settings = defaults | settings
        return client_config(self.cluster.config, **settings) if self.cluster else ClientConfig(**settings)

    def client(self, user: str = "", **options: Any) -> Client:
        """A client with `client_config`, not connected yet. `options` are those of `Client`."""
        return Client(self.client_config(user), **options)

    def start_added_member(self, node: Options, recorder: Options, publisher: Options) -> SupervisedMember:
        """Start the newest member of the cluster file, and its recorder with the publisher in it."""
        grown = SupervisedCluster(self.cluster.file, (*SMALL_SEGMENTS, *words(node)))
        self.cluster.config, new = grown.config, grown.members[-1]
        self.cluster.members.append(self.add(f"member {new.id}", new))
        new.start()
        recorders = self.cluster.recorders(*words(recorder), marketdata=words(publisher))
        self.add(f"recorder {new.id}", recorders[new.id]).start()
        return new

    def launch_with(self, launcher: Sequence[str]) -> Self:
        """Prefix every command, for example to run the venue in a network namespace."""
        for process in self.processes.values():
            process.command[:0] = launcher
        return self

    def pause_node(self) -> None:
        """Freeze the single node. After `liveness_s` its media driver drops it."""
        freeze(popen(self.node))

    def resume_node(self) -> None:
        popen(self.node).send_signal(signal.SIGCONT)

    def _write_users(self, users: Mapping[str, Sequence[str]] | None) -> tuple[str, ...]:
        if users is None:
            return ()
        for name in users:
            write_key(self.folder / f"{name}.key")
        return "--users", str(list_users(self.folder, users))

    def _add_single_node(self, options: tuple[str, ...]) -> None:
        if self._users_option:
            write_key(key_file := self.folder / "operator.key")
            self.node = self.add_node(*SMALL_SEGMENTS, *options, "--key-file", str(key_file), *self._users_option)
            self.node.key_file, self.node.key = key_file, read_key(key_file)
        else:
            self.node = self.add_node(*SMALL_SEGMENTS, *options)  # which creates a key for a UDP ingress
        self.key_file = self.node.key_file

    def _add_followers(self, recorder: Options | None, publisher: Options | None, in_recorder: bool) -> None:
        key = ("--key-file", str(self.key_file)) if self.key_file and not self.cluster else ()
        if recorder is not None:
            companion = words(publisher or ()) if in_recorder else None
            self.recorders = self.add_recorders(*words(recorder), *key, *self._users_option, marketdata=companion)
        if publisher is None or in_recorder:
            return
        if self.cluster:
            self.publishers = self.add_publishers(*words(publisher))
        else:
            process = PublisherProcess(self.journal, self.folder / "public", self.aeron_dir, *words(publisher), *key)
            self.publishers = [self.add("market data", process)]


def list_users(folder: Path, users: Mapping[str, Sequence[str]]) -> Path:
    """Write `users.toml` with these users and their roles, and return its path."""
    tables = (f'[{name}]\nkey-file = "{name}.key"\nroles = {json.dumps(roles)}\n' for name, roles in users.items())
    (file := folder / "users.toml").write_text("# Users\n" + "".join(tables))
    return file


def words(options: Options) -> tuple[str, ...]:
    return tuple(map(str, options))
