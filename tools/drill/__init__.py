"""`seriatim drill`: fault injection against real processes, with a check of the outcome."""

from seriatim._common.deferred import lazy_exports

# Imported on demand, so that the drills' child processes do not load every drill.
__getattr__, __dir__ = lazy_exports(globals(), {"command": "seriatim.tools.drill.cli"})
