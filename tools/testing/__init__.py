"""Support for testing gateways and strategies: the pytest plugin and the objects that its fixtures return.

Every pytest run in an environment with Seriatim loads the plugin and this package, so names are imported lazily.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from seriatim.tools.testing.cluster_processes import ClusterProcesses
    from seriatim.tools.testing.node_process import NodeProcess

__all__ = ["ClusterProcesses", "NodeProcess"]

_MODULES = {"ClusterProcesses": "cluster_processes", "NodeProcess": "node_process"}


def __getattr__(name: str) -> Any:
    if name not in _MODULES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"{__name__}.{_MODULES[name]}"), name)
