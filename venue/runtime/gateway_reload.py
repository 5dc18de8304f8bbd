"""Runs the HTTP or the gRPC gateway with a `Reloader`."""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import TypeVar

from seriatim._transport.control import Commands
from seriatim.cluster.settings.differences import Difference, check_applied
from seriatim.cluster.settings.planner import Value
from seriatim.gateways.grpc.settings import GrpcConfig
from seriatim.gateways.http.settings import HttpConfig
from seriatim.gateways.settings import certificate_files, cluster_file_of
from seriatim.venue.runtime.readiness import notify_serving
from seriatim.venue.runtime.reload import Reloader
from seriatim.venue.runtime.signals import stop_signals
from seriatim.venue.runtime.wakeups import StopCondition

C = TypeVar("C", HttpConfig, GrpcConfig)


def serve_reloading(
    kind: str,
    serve: Callable[..., None],
    config: C,
    reread_config: Callable[[], C],
    *,
    file: Path | None,
    parent_exited: Callable[[], bool],
    commands: Commands | None = None,
    entries: Callable[[], Mapping[str, Value]] = dict,
    differences: Callable[[], Sequence[Difference]] | None = None,
) -> None:
    """Run the gateway's `serve` until a stop signal. Reloads and `commands` wait until it has started."""
    appliers: list[Callable[[C], None]] = []

    def reload() -> None:
        nonlocal config
        appliers[0](new := reread_config())
        config = new
        check_applied(differences() if differences else ())

    def has_ended() -> bool:
        if appliers:
            reloader.poll()
        return stopped.is_set() or parent_exited()

    files = {kind: file, "cluster": cluster_file_of(config.venue)}
    reloader = Reloader(
        kind,
        config.venue.aeron_dir,
        reload,
        files=files,
        certificates=lambda: certificate_files(config.tls),
        commands=commands,
        entries=entries,
        differences=differences,
    )
    with stop_signals() as stopped, reloader:
        ended = StopCondition(has_ended, reloader.fileno)
        serve(config, ended, lambda addresses: notify_serving(**addresses), on_reloadable=appliers.append)
