"""An asyncio event loop in virtual time, on which an unchanged program trades on a simulated venue or in a backtest."""

from seriatim.simulator.loop.runner import VirtualLoop as VirtualLoop  # internal, so no `__all__`
