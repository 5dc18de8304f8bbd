"""The recorder: a separate process that replays the journal through a second engine and writes the event log."""

from typing import TYPE_CHECKING

from seriatim._common.deferred import lazy_exports
from seriatim.sequencer.service.lag import Lag

if TYPE_CHECKING:
    from seriatim.recorder.recorder import Recorder

__all__ = ["Lag", "Recorder"]


__getattr__, __dir__ = lazy_exports(globals(), {"Recorder": "seriatim.recorder.recorder"})
