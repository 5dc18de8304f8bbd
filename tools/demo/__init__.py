"""`seriatim demo`: a node or a cluster with simulated traders, a live table, and a replay that verifies the result."""

from seriatim._common.deferred import lazy_exports

# Imported on demand, so that a trader process does not load the rest of the demo.
__getattr__, __dir__ = lazy_exports(globals(), {"command": "seriatim.tools.demo.cli"})
