"""`seriatim bench path --transport`: the order path over loopback UDP, plain or encrypted.

Node and client each have a media driver, as they do on two machines.
"""

from pathlib import Path
from typing import Any

from seriatim.tools.bench.cluster_path import TIMEOUT_S, ClusterPathSettings, measure_client
from seriatim.tools.bench.load import wait_prepared
from seriatim.tools.bench.machine import machine
from seriatim.tools.keygen import write_tls_files
from seriatim.tools.output import progress
from seriatim.tools.supervisor.driver import supervised_driver
from seriatim.tools.supervisor.helpers import free_port
from seriatim.tools.supervisor.node import UDP_INGRESS, SupervisedNode


def measure_udp(settings: ClusterPathSettings, transport: str, durability: str, folder: Path) -> dict[str, Any]:
    """Run the benchmark over `udp` or `udp-tls`, with its journal in `folder`."""
    tls = write_tls_files(folder / "tls") if transport == "udp-tls" else None
    node = SupervisedNode(
        folder / "journal",
        durability=durability,
        ingress=UDP_INGRESS.format(port=free_port()),
        low_latency=settings.idle_mode == "hot",
        options=(*tls.server_options, "--require-tls") if tls else (),
    )
    with progress("measuring", 1), node, supervised_driver() as aeron_dir:
        wait_prepared(node.journal)
        config = node.client_config(aeron_dir=aeron_dir, timeout_s=TIMEOUT_S, tls_ca_file=tls.ca if tls else None)
        measured = measure_client(settings, config)
    return {**settings.summary(transport), "durability": durability, **measured, "machine": machine()}
