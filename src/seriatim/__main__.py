"""Entry point of `seriatim` and `python -m seriatim`. It imports little, so that Ctrl-C is handled from the start."""

import gc
import os

from seriatim.venue.runtime.signals import exit_on_interrupt


def main() -> None:
    """The entry point. Imports create little garbage, so the collector is off until the command is loaded."""
    gc.disable()
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # NumPy would start a spinning thread per core, and none is used
    with exit_on_interrupt():
        from seriatim.tools.main import main as run  # noqa: PLC0415
    run(on_loaded=resume_collection)


def resume_collection() -> None:
    """Enable the garbage collector. Objects that exist by now are frozen, which speeds up collections and exit."""
    gc.freeze()
    gc.enable()


if __name__ == "__main__":
    main()
